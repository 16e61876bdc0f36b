namespace XCron.Daemon.Tests.Fuzzing;

/// <summary>One seed for each parser. <c>FuzzCommand</c> runs more.</summary>
[Category("Slow")]
internal sealed class FuzzTests
{
    private static IEnumerable<string> Parsers => Fuzzer.All.Keys;

    [TestCaseSource(nameof(Parsers))]
    public async Task No_input_crashes_or_hangs_a_parser(string parser)
    {
        var fuzzer = Fuzzer.All[parser]();

        var outcomes = await fuzzer.RunAsync(seed: 1);

        Assert.That(outcomes, Is.SupersetOf(fuzzer.Reaches), "what the inputs reached");
    }
}
