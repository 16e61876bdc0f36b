using System.CommandLine;
using System.Text.RegularExpressions;
using XCron.Daemon.Cli;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Cli;

internal sealed class WordsTests
{
    private static readonly string[] Statuses =
        ["ok", "failed", "skipped", "cancelled", "dismissed", "running", "retrying", "due"];

    [TestCaseSource(nameof(Statuses))]
    public void A_run_has_the_word_of_the_console(string status) =>
        Assert.That(Words.OfStatus(status), Is.EqualTo(ConsoleWord("outcome", status)));

    [TestCaseSource(typeof(TaskWords), nameof(TaskWords.States))]
    public void The_console_shows_the_state_of_a_task_unchanged_as_the_commands_do(string state) =>
        Assert.That(ConsoleWord("state", state), Is.EqualTo(state));

    [Test]
    public void The_manual_explains_each_word()
    {
        var concepts = File.ReadAllText(Path.Combine(Repository.Root, "docs", "start", "concepts.md"));

        foreach (var status in (string[])[.. Statuses, .. TaskWords.States, "unsettled"])
            Assert.That(concepts, Does.Contain($"**{Words.OfStatus(status)}**"));
    }

    [TestCase("succeeded", "ok")]
    [TestCase("ok", "ok")]
    [TestCase("unresolved", "unsettled")]
    [TestCase("unsettled", "unsettled")]
    public void A_status_is_sent_as_the_api_names_it(string typed, string sent)
    {
        var option = Options.Status("ok", "unsettled");

        var parsed = new Command("runs") { option }.Parse(["--status", typed]);

        Assert.That(parsed.GetValue(option), Is.EqualTo(sent));
    }

    private static string ConsoleWord(string group, string key)
    {
        var file = Path.Combine(Repository.Root, "XCron.Daemon", "WebConsole", "texts", "english.js");
        return Regex.Match(File.ReadAllText(file), $@"\n  {group}: {{[^}}]*?\b{key}: '([^']*)'").Groups[1].Value;
    }
}
