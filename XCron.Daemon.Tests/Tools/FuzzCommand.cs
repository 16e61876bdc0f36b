using System.Globalization;
using XCron.Daemon.Tests.Fuzzing;

namespace XCron.Daemon.Tests.Tools;

/// <summary>Fuzzes the parsers with one seed after another, until the time is over or each has failed.</summary>
internal sealed record FuzzCommand(int Seconds, int From, string? Only)
{
    public static readonly string Usage =
        $"usage: fuzz [--seconds N] [--from SEED] [--only {string.Join('|', Fuzzer.All.Keys)}]";

    public static FuzzCommand? Parse(string[] options) => options switch
    {
        [] => new FuzzCommand(Seconds: 60, From: 1, Only: null),
        [.. var rest, var name, var value] when Parse(rest) is { } command => (name, NumberIn(value)) switch
        {
            ("--seconds", { } seconds) => command with { Seconds = seconds },
            ("--from", { } seed) => command with { From = seed },
            ("--only", _) when Fuzzer.All.ContainsKey(value) => command with { Only = value },
            _ => null,
        },
        _ => null,
    };

    /// <returns>The exit code of the process.</returns>
    public async Task<int> RunAsync()
    {
        var began = TimeProvider.System.GetTimestamp();
        List<string> parsers = [.. Fuzzer.All.Keys.Where(name => Only is null || name == Only)];
        var (seed, failures) = (From, 0);
        do
        {
            foreach (var parser in parsers.ToArray())
            {
                try
                {
                    await Fuzzer.All[parser]().RunAsync(seed);
                }
                catch (InvalidOperationException failure)
                {
                    await Console.Error.WriteLineAsync($"{parser} failed: {failure}");
                    parsers.Remove(parser);
                    failures++;
                }
            }

            seed++;
        }
        while (parsers.Count > 0 && TimeProvider.System.GetElapsedTime(began).TotalSeconds < Seconds);

        await Console.Out.WriteLineAsync(
            $"seeds {From} to {seed - 1}, each with {Fuzzer.InputsPerSeed} inputs for each parser: {failures} failed");
        return failures == 0 ? 0 : 1;
    }

    private static int? NumberIn(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
