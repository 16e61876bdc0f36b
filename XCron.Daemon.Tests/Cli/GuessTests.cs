using System.CommandLine.Parsing;
using XCron.Daemon.Cli.Commands;

namespace XCron.Daemon.Tests.Cli;

/// <summary>The words of other tools are refused with the one right form.</summary>
internal sealed class GuessTests
{
    /// <summary>Its URL is refused, so a command that went on to call a node would show another error.</summary>
    private static readonly FakeShell Shell = new("ftp://none");

    [TestCase("ls", "use: xcron list\n")]
    [TestCase("ps --failing", "use: xcron list --failing\n")]
    [TestCase("jobs", "use: xcron list\n")]
    [TestCase("task list", "use: xcron list\n")]
    [TestCase("list tasks", "use: xcron list\n")]
    [TestCase("list queues", "use: xcron queue list\n")]
    [TestCase("queue ls", "use: xcron queue list\n")]
    [TestCase("nodes", "use: xcron node list\n")]
    [TestCase("logs pay/a", "use: xcron runs pay/a\n")]
    [TestCase("describe job pay/a", "use: xcron get pay/a\n")]
    [TestCase("get task pay/a", "use: xcron get pay/a\n")]
    [TestCase("rm pay/a --dry-run", "use: xcron delete pay/a --dry-run\n")]
    [TestCase("--dry-run rm pay/a", "use: xcron delete pay/a --dry-run\n")]
    [TestCase("--url http://b rm pay/a", "use: xcron delete [TASK...] [OPTIONS]\n")]
    [TestCase("rm -rf pay/a", "use: xcron delete [TASK...] [OPTIONS]. -rf is not an option")]
    [TestCase("trigger pay/a", "use: xcron run pay/a\n")]
    [TestCase("disable pay/a", "use: xcron pause pay/a\n")]
    [TestCase("start pay/a", "use: xcron resume pay/a\n")]
    [TestCase("start", "a server starts without a command")]
    [TestCase("serve", "a server starts without a command")]
    [TestCase("patch pay/a", "use: xcron update pay/a\n")]
    [TestCase("edit pay/a --text secret", "use: xcron update TASK... [OPTIONS]\n")]
    [TestCase("add a +1h http://a/?secret", "use: xcron create NAME SCHEDULE URL [OPTIONS]\n")]
    [TestCase("frobnicate", "The commands are status, list,")]
    [TestCase("apply -f tasks.toml", "xcron apply tasks.toml\n")]
    [TestCase("list -o json", "did you mean \"--json\"?")]
    [TestCase("history --format=csv", "did you mean \"--csv\"?")]
    [TestCase("create a --cron \"0 1 * * *\" http://a", "give '0 1 * * *' as SCHEDULE")]
    [TestCase("create a --delay 30m http://a", "give +30m as SCHEDULE")]
    [TestCase("update a --tz Asia/Shanghai", "Write --timezone Asia/Shanghai")]
    [TestCase("update a --retries 3", "3 retries are --attempts 4")]
    [TestCase("update a --data secret", "did you mean \"--body\"?")]
    [TestCase("--token secret list", "XCRON_API_KEY")]
    [TestCase("list --server=http://me:secret@a", "did you mean \"--url\"?")]
    [TestCase("runs --node a", "did you mean \"--url\"?")]
    [TestCase("runs a --follow", "xcron watch")]
    [TestCase("delete a --force", "did you mean \"--yes\"?")]
    [TestCase("update a --next", "--next is not an option of \"xcron update\". Its own options are --")]
    [TestCase("create a --cron @daily http://a -H secret -X PUT", "-X is not an option of \"xcron create\"; did you")]
    [TestCase("get tasks -l env=prod", "-l is not an option of \"xcron list\"; did you mean \"--tag\"?")]
    [TestCase("queues create mail --max-concurrent 5", "under [[queues]]")]
    [TestCase("queue purge mail", "xcron delete --queue NAME")]
    [TestCase("calendar add cn 2030-10-01", "| xcron calendar load NAME - --yes")]
    [TestCase("delete -f tasks.toml", "--set NAME")]
    [TestCase("rename a b", "renamed_from")]
    [TestCase("update a --name b", "renamed_from")]
    [TestCase("wait a", "xcron run TASK --wait")]
    [TestCase("apply tasks.toml --dry-run=client", "--dry-run takes no value")]
    [TestCase("retry --all-failed", "did you mean \"--failing\"?")]
    public async Task A_guess_is_refused_with_the_right_form(string line, string advice)
    {
        string[] arguments = [.. CommandLineParser.SplitCommandLine(line)];

        var outcome = await Shell.RunAsync(arguments);

        Assert.That((CliProgram.Handles(arguments), outcome.Exit, outcome.Output), Is.EqualTo((true, 2, "")));
        Assert.That(outcome.Errors, Does.Contain(advice).And.Not.Contain("secret"));
    }

    [TestCase("See \"xcron help list\".", "See \"./x help list\".")]
    [TestCase("xcron queue pause sms", "./x queue pause sms")]
    [TestCase("xcron_server --hash-key", "./x --hash-key")]
    [TestCase("no xcron node answers; xcron sends it", "no xcron node answers; xcron sends it")]
    [TestCase("http://a/xcron list", "http://a/xcron list")]
    public void Commands_have_the_name_that_was_typed(string text, string expected) =>
        Assert.That(ProgramName.PutInto(text, "./x"), Is.EqualTo(expected));
}
