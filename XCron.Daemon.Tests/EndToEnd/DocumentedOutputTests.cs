using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.Cli;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Commands print what the manual shows below them, apart from ids, times and ports.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Smoke")]
[Platform(Exclude = "Win", Reason = "The documents use bash.")]
internal sealed partial class DocumentedOutputTests : DaemonFixture
{
    // The run ids of the document, each with the one that this test has got in its place.
    private readonly Dictionary<string, string> _runIds = [];

    private string _url = "";

    [TestCase("docs/start/quick-start.md", 7)]
    [TestCase("docs/guides/calls.md", 13)]
    public async Task Each_command_prints_what_is_shown(string document, int outputs)
    {
        _url = (await Daemons.StartOneAsync(["--default_timezone", "UTC"])).HttpAddress;
        Receiver.Answer = static call => call.Path == "/fail" ? HttpStatusCode.ServiceUnavailable : HttpStatusCode.OK;
        var text = await File.ReadAllTextAsync(Path.Combine(Repository.Root, document));
        var steps = Step().Matches(text.ReplaceLineEndings("\n"));

        foreach (Match step in steps)
            await CheckAsync(step.Groups["command"].Value, step.Groups["shown"].Value);

        Assert.That(steps.Count(static step => step.Groups["shown"].Success), Is.EqualTo(outputs));
    }

    private static string Masked(string text) => Spaces().Replace(Varying().Replace(text, "#"), " ").Trim();

    /// <summary>A line "…" stands for any lines.</summary>
    private static bool Matches(string printed, string shown) => shown.StartsWith('{')
        ? Masked(JsonNode.Parse(printed)!.ToString()) == Masked(JsonNode.Parse(shown)!.ToString())
        : Regex.IsMatch(
            Masked(printed), $"^{string.Join(".*", shown.Split('…').Select(Masked).Select(Regex.Escape))}$");

    private async Task CheckAsync(string command, string shown)
    {
        var printed = await TypeAsync(command);
        if (shown == "")
            return;

        // A reader takes a while before the next command, so a question may be repeated.
        if (command.StartsWith("curl 'http", StringComparison.Ordinal) || command == "xcron status")
            await Eventually.HoldsAsync(async () => Matches(printed = await TypeAsync(command), shown), () => printed);

        Assert.That(Matches(printed, shown), $"{command}\nprints\n{printed}");
        foreach (var (theirs, ours) in RunId().Matches(shown).Zip(RunId().Matches(printed)))
            _runIds[theirs.Value] = ours.Value;
    }

    private async Task<string> TypeAsync(string command)
    {
        var line = RunId().Replace(command, id => _runIds[id.Value])
            .Replace("http://localhost:8000", _url).Replace("http://localhost:9001", Receiver.Url);
        if (line.Split(' ') is ["xcron", .. var arguments])
        {
            var terminal = new FakeShell(_url) { Width = 120, Input = "y\n", HasOneScreen = true };
            var screen = (await terminal.RunAsync(arguments)).Output;
            return Overwritten().Replace(screen, "").Replace("[y/N] ", "[y/N] y\n");
        }

        var start = new ProcessStartInfo("bash", ["-c", $"{line} --silent"]) { RedirectStandardOutput = true };
        using var curl = Process.Start(start)!;
        return await curl.StandardOutput.ReadToEndAsync();
    }

    [GeneratedRegex(
        "^```bash\n(?<command>(curl|xcron) [^`]*)\n```(\n\n```(json|text)\n(?<shown>[^`]*)```)?",
        RegexOptions.Multiline)]
    private static partial Regex Step();

    [GeneratedRegex(@"\d{17,}-\d+")]
    private static partial Regex RunId();

    [GeneratedRegex("""
        [0-9a-f]{8}-[0-9a-f-]{27}           # a UUID
        | "r[0-9a-f]{8,}"                   # a revision
        | \d{10,} ([.-]\d+)?                # an id, or Unix seconds
        | \d{4}-\d\d-\d\d | \d\d:\d\d:\d\d
        | (in\ )? \b[\d.]+m?s\b             # how long something takes
        | (localhost | 127\.0\.0\.1) :\d+
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Varying();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    /// <summary>A line of progress, which the terminal has erased.</summary>
    [GeneratedRegex("[^\n]*\e\\[K")]
    private static partial Regex Overwritten();
}
