using System.Diagnostics;
using System.Text.RegularExpressions;
using bench.Harness;

namespace bench.Compare;

/// <summary>Runs each benchmark with this build and the previous release in turns, and prints what is worse.</summary>
internal static class CompareProfile
{
    private const string Usage = "usage: compare [--only REGEX] [--turns N] [--server PATH] [--against PATH]";
    private const string PreviousRelease = "0.12";
    private const string Folder = "artifacts/compare";

    /// <summary>Each has one turn of its own, and most are shorter than by default.</summary>
    private static readonly string[] Benchmarks =
    [
        "creates --turns 1 --tasks 200000",
        "burst --turns 1",
        "bullmq --turns 1",
        "steady --seconds 20",
        "bystanders plain --turns 1",
        "bystanders jobs --turns 1",
        "bystanders hanging --turns 1",
        "bystanders followers --turns 1",
        "bystanders two --turns 1",
        "breadth --percent 10 --turns 3 --postgres 0",
        "small --turns 1 --seconds 20",
        "scale --part pending",
        "scale --part second --tasks 100000",
        "queues --tasks 100000",
        "failover --times 3",
        "backup --seconds 15",
        "history --case 1 --turns 1",
        "history --case 2 --turns 1",
        "jobs --seconds 30",
        "debts --turns 1",
        "order --seconds 10 --attempts 1000",
        "limits",
        "outage --turns 1 --seconds 60",
        "prices --turns 1",
        "gateway --turns 1",
        "outbox --turns 1",
        "checkouts",
    ];

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, ["--turns"], ["--only"]) is not { } options)
            return 2;
        var chosen = Array.FindAll(Benchmarks, one => Regex.IsMatch(one, options.Text("--only") ?? ""));
        var turns = options.Number("--turns", 3);
        if (options.Server is null || !Directory.Exists("bench/Compare") || chosen is [] || turns < 1)
        {
            await Console.Error.WriteLineAsync(
                $"{Usage}\nRun it in the root of the repository, after bash build.sh. The benchmarks are:\n  "
                + string.Join("\n  ", Benchmarks));
            return 2;
        }

        if ((options.Against ?? await BuildPreviousAsync()) is not { } previous)
            return 2;
        Directory.CreateDirectory(Folder);
        Console.WriteLine($"before: {previous}\nnow: {options.Server}\nAll output and figures go to {Folder}.");
        var isAllWell = true;
        foreach (var benchmark in chosen)
            isAllWell &= await CompareAsync(benchmark, [previous, options.Server], turns);
        return isAllWell ? 0 : 1;
    }

    private static async Task<string?> BuildPreviousAsync()
    {
        var start = new ProcessStartInfo("bash", [".ci/released-server", PreviousRelease, "--native"])
        {
            RedirectStandardOutput = true,
        };
        using var build = Process.Start(start)!;
        var path = await build.StandardOutput.ReadToEndAsync();
        await build.WaitForExitAsync();
        return build.ExitCode == 0 ? path.Trim() : null;
    }

    /// <summary>Returns false if a figure is worse or missing, or if the benchmark fails with this build.</summary>
    /// <param name="builds">The previous build, and this one.</param>
    private static async Task<bool> CompareAsync(string benchmark, string[] builds, int turns)
    {
        var log = $"{Folder}/{benchmark.Replace(" --", "_").Replace(' ', '-')}.txt";
        File.Delete(log);
        List<(int Build, string Name, Unit Unit, double Value)> figures = [];
        var failures = new int[builds.Length];
        for (var run = 0; run < 2 * turns; run++)
        {
            // Each build goes first in every second turn.
            var build = run % 4 is 0 or 3 ? 0 : 1;
            var file = Path.GetTempFileName();
            failures[build] += await TryRunAsync(benchmark, builds[build], file, log) ? 0 : 1;
            figures.AddRange(Figures.Read(file).Select(one => (build, one.Name, one.Unit, one.Value)));
            File.Delete(file);
        }

        var all = figures.GroupBy(static one => (one.Name, one.Unit)).Select(same => new Comparison(
            same.Key.Name,
            same.Key.Unit,
            [.. from one in same where one.Build == 0 select one.Value],
            [.. from one in same where one.Build == 1 select one.Value])).ToArray();
        var both = all.Where(static one => one is { Before: not [], Now: not [] })
            .OrderByDescending(static one => one.Ratio).ToArray();
        await File.AppendAllLinesAsync(log, both.Select(LineOf));

        string[] problems =
        [
            .. from one in both where one.IsWorse select $"WORSE {LineOf(one)}",
            .. from one in all where one.Now is [] select $"MISSING {one.Name}",
        ];
        Console.WriteLine(
            $"{benchmark}: {both.Count(static one => one.IsWorse)} worse and {both.Count(static one => one.IsBetter)} "
            + $"better of {both.Length} figures"
            + (failures.Sum() == 0 ? "" : $". FAILED in {failures[0]} turns before and {failures[1]} now, see {log}"));
        Array.ForEach(problems, static problem => Console.WriteLine($"  {problem}"));
        return problems is [] && failures[1] == 0 && both.Length > 0;
    }

    private static string LineOf(Comparison one) => FormattableString.Invariant(
        $"{one.Ratio:0.00} times: {one.Name}: {one.Before.Median():G4} to {one.Now.Median():G4} ({one.Unit})");

    /// <summary>A process of its own starts equally cold for both builds.</summary>
    private static async Task<bool> TryRunAsync(string benchmark, string server, string figures, string log)
    {
        string[] arguments = [typeof(CompareProfile).Assembly.Location, .. benchmark.Split(' '), "--server", server];
        var start = new ProcessStartInfo("dotnet", arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { [Figures.FileVariable] = figures },
        };
        using var run = Process.Start(start)!;
        var output = await Task.WhenAll(run.StandardOutput.ReadToEndAsync(), run.StandardError.ReadToEndAsync());
        await run.WaitForExitAsync();
        await File.AppendAllLinesAsync(log, [$"== {server}", .. output]);
        return run.ExitCode == 0;
    }
}
