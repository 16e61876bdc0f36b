using System.CommandLine;
using System.CommandLine.Parsing;
using XCron.Daemon.Cli;
using XCron.Daemon.Cli.Commands;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Tests.Hosting.Configuration;

namespace XCron.Daemon.Tests.Cli;

/// <summary>What happens before a node is asked.</summary>
internal sealed class ArgumentTests
{
    /// <summary>Its URL is refused, so a command that went on to call a node would show another error.</summary>
    private static readonly FakeShell Shell = new("ftp://none") { Width = 200 };

    public static IEnumerable<string> Commands => Below(CommandTree.Root).Select(HelpText.PathOf);

    [TestCase("", false)]
    [TestCase("recover --show", false)]
    [TestCase("--http_port 1", false)]
    [TestCase("-conf x", false)]
    [TestCase("--help", false)]
    [TestCase("--version", false)]
    [TestCase("status", true)]
    [TestCase("stauts", true)]
    [TestCase("--url=a status", true)]
    public void The_arguments_of_the_server_stay_its_own(string line, bool isCommand) =>
        Assert.That(CliProgram.Handles([.. CommandLineParser.SplitCommandLine(line)]), Is.EqualTo(isCommand));

    [Test]
    public void Every_global_option_can_stand_before_the_command() => Assert.That(
        GlobalOptions.All.Except([GlobalOptions.Help]).SelectMany(option => option.Aliases.Append(option.Name)),
        Has.All.Matches<string>(name => CliProgram.Handles([name])));

    [Test]
    public void The_variables_of_the_commands_do_not_stop_a_server()
    {
        using var configuration = new LoadedConfiguration()
            .WithVariable("XCRON_URL", "http://a")
            .WithVariable("XCRON_API_KEY", "key")
            .WithVariable("XCRON_PROXY", "http://b")
            .WithVariable("XCRON_CA_FILE", "ca.pem");

        Assert.That(configuration.Load(), Is.InstanceOf<ConfigurationOutcome.Run>());
    }

    [TestCase("\"stauts\" is not a command; did you mean \"status\"?", "stauts")]
    [TestCase("did you mean \"recover\"?", "recovr", "--show")]
    [TestCase("did you mean \"pause\"?", "help", "queue", "puase")]
    [TestCase("--dryrun is not an option of \"xcron delete\"; did you mean \"--dry-run\"?", "delete", "--dryrun", "a")]
    [TestCase("-x is not an option", "delete", "-x", "a")]
    [TestCase("--search needs a value", "delete", "--yes", "--search", "--dry-run")]
    [TestCase("--url-prefix needs a value", "delete", "--yes", "--url-prefix", "")]
    [TestCase("--prefix needs a value", "list", "--prefix")]
    [TestCase("name the tasks to delete", "delete", "--yes")]
    [TestCase("but not both", "pause", "a", "--prefix", "b")]
    [TestCase("TASK is missing", "get")]
    [TestCase("in quotes", "preview", "0", "9", "*", "*", "*")]
    [TestCase("--status is \"done\"; must be succeeded,", "runs", "--status", "done")]
    [TestCase("--state is \"off\"; must be scheduled,", "list", "--state", "off")]
    [TestCase("--limit is \"0\"; must be a whole number above 0", "list", "-n", "0")]
    [TestCase("--since is \"30\"; must be a time such as", "runs", "--since", "30")]
    [TestCase("looks like milliseconds", "runs", "--since", "1797513572000")]
    [TestCase("XCRON_URL has \"ftp://none\"", "status")]
    [TestCase("--url must not have a user or password", "status", "--url", "http://me:secret@a")]
    [TestCase("--url must not have a user or password", "status", "--url", "http://me:secret,more@a")]
    [TestCase("--url has \"http://a/?token=***\"", "status", "--url", "http://a/?token=secret")]
    [TestCase("\"http://***@a\" is not a command", "http://me:secret@a")]
    [TestCase("takes only options, not \"http://***@a\"", "status", "http://me:secret@a")]
    [TestCase("s3://***@bucket: must be a directory", "backups", "s3://KEY:secret/x@bucket")]
    [TestCase("https://***@a/b.gz: there is no such file", "restore", "--url", "[::1]:1", "https://me:secret@a/b.gz")]
    [TestCase("--proxy must not have a user or password", "status", "--url", "[::1]:1", "--proxy", "me:secret@b")]
    [TestCase("--proxy is not the URL of a proxy", "status", "--url", "[::1]:1", "--proxy", "ftp://b")]
    public async Task A_mistake_is_explained(string message, params string[] arguments)
    {
        var outcome = await Shell.RunAsync(arguments);

        Assert.That((outcome.Exit, outcome.Output), Is.EqualTo((2, "")));
        Assert.That(outcome.Errors, Does.Contain(message).And.Not.Contain("secret"));
    }

    [TestCase("a, b:81,https://c/xcron/", null, "http://a:8000 http://b:81 https://c/xcron")]
    [TestCase("[::1],a:80,http://b", null, "http://[::1]:8000 http://a http://b")]
    [TestCase("[fd00::80],[fd00:8000::1]:80", null, "http://[fd00::80]:8000 http://[fd00:8000::1]")]
    [TestCase(null, null, "http://127.0.0.1:8000")]
    [TestCase("", "8001", "http://127.0.0.1:8001")]
    [TestCase(null, "tcp://10.0.0.1:8000", "http://127.0.0.1:8000")]
    public void The_nodes_come_from_the_environment(string? url, string? port, string nodes)
    {
        var settings = ConnectionSettings.Read(
            [], null, name => name switch { "XCRON_URL" => url, "XCRON_HTTP_PORT" => port, _ => null });

        Assert.That(string.Join(' ', settings.Nodes), Is.EqualTo(nodes));
    }

    [TestCaseSource(nameof(Commands))]
    public async Task The_help_fits_80_columns_and_its_examples_can_be_parsed(string path)
    {
        var words = path.Split(' ')[1..];
        var help = await Shell.RunAsync([.. words, "--help"]);
        var examples = ((CliCommand)CommandTree.Parse(words).CommandResult.Command).Examples
            .Where(example => example.StartsWith("xcron ", StringComparison.Ordinal))
            .Select(example => example.Split(['|', '>', '#'])[0].Replace('\'', '"'));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(help.Exit, Is.Zero);
        Assert.That(help.Lines, Has.Some.StartWith($"  {path} ").And.All.Length.LessThanOrEqualTo(80));
        foreach (var example in examples)
        {
            var parsed = CommandTree.Parse([.. CommandLineParser.SplitCommandLine(example).Skip(1)]);
            Assert.That(() => Mistakes.ThrowIfAny(parsed, wantsHelp: false), Throws.Nothing, example);
        }
    }

    [TestCase("status", "sta")]
    [TestCase("runs run", "help", "ru")]
    [TestCase("list pause resume", "queue", "")]
    [TestCase("--again --at", "run", "x", "--a")]
    [TestCase("paused", "list", "--state", "p")]
    [TestCase("succeeded skipped", "history", "--status", "s")]
    [TestCase("unresolved", "runs", "--status", "u")]
    [TestCase("", "--ca-file", "")]
    [TestCase("", "_")]
    public async Task The_shell_completes_commands_options_and_values(string expected, params string[] words) =>
        Assert.That(
            (await Shell.RunAsync(["__complete", "--", .. words])).Lines,
            Is.EquivalentTo(expected.Split(' ', StringSplitOptions.RemoveEmptyEntries)));

    private static IEnumerable<Command> Below(Command command) => [command, .. command.Subcommands.SelectMany(Below)];
}
