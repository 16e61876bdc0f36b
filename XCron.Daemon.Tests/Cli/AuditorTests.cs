using System.Globalization;
using System.Net;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

/// <summary>Types the commands that the manual has for an auditor.</summary>
[Category("EndToEnd")]
internal sealed class AuditorTests : CommandFixture
{
    [Test]
    public async Task The_exports_show_a_night_that_has_failed_six_times()
    {
        var calls = 0;
        Receiver.Answer = _ => Interlocked.Increment(ref calls) <= 6 ? HttpStatusCode.BadGateway : HttpStatusCode.OK;
        await PostAsync("createTask", $$"""
            {"name": "pay/settle", "format": "@manual", "callback": {"url": "{{Receiver.Url}}/settle?key=secret"},
             "retry": {"max_attempts": 7, "min_backoff": 0.1, "max_backoff": 0.1} }
            """);
        await Pipe.RunAsync("run", "pay/settle", "--wait");

        var (week, note) = await ExportAsync("xcron history", "status", "attempt", "error");
        var (runs, _) = await ExportAsync("xcron runs", "status", "attempt", "url");

        using var _ = Assert.EnterMultipleScope();
        var failures = Enumerable.Range(1, 6).Reverse().Select(static attempt => $"attempt_failed {attempt} HTTP 502");
        Assert.That(week, Is.EqualTo(failures.Prepend("ok 7 ")));
        Assert.That(note, Does.Contain("Dates are days in the zone of this machine, Asia/Shanghai."));
        Assert.That(runs, Is.EqualTo([$"ok 7 {Receiver.Url}/settle"]));
    }

    /// <summary>Returns some columns of each row, and what the command has told the user.</summary>
    private async Task<(List<string> Rows, string Notes)> ExportAsync(string command, params string[] columns)
    {
        var now = TimeProvider.System.GetUtcNow();
        var words = DocumentedCodeTests.Blocks("docs/operate/history.md", "bash")
            .Single(block => block.Contains(command) && block.Contains("--csv"))
            .Replace("2026-12-21", now.AddDays(-2).ToString("yyyy-MM-dd", CultureInfo.InvariantCulture))
            .Replace("2026-12-27", now.AddDays(2).ToString("yyyy-MM-dd", CultureInfo.InvariantCulture))
            .Trim().Split(' ');
        var shell = Terminal with { Variables = new(Pipe.Variables) };
        if (words[0].Split('=') is [var name, var value])
            shell.Variables[name] = value;
        var file = Path.GetTempFileName();

        var outcome = await shell.RunAsync([.. words[(Array.IndexOf(words, "xcron") + 1)..^1], file]);

        var table = Array.ConvertAll(await File.ReadAllLinesAsync(file), static line => line.Split(','));
        File.Delete(file);
        var rows = table[1..].Select(row => string.Join(' ', columns.Select(one => row[Array.IndexOf(table[0], one)])));
        return ([.. rows], outcome.Errors);
    }
}
