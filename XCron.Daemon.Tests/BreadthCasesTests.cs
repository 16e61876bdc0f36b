using System.CommandLine;
using System.Text;
using System.Text.RegularExpressions;
using bench.Breadth;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Cli;
using XCron.Daemon.Cli.Commands;
using XCron.Daemon.WebConsole;

namespace XCron.Daemon.Tests;

/// <summary>A new call, command or page needs a line in bench/Breadth/BreadthCases.cs.</summary>
internal sealed partial class BreadthCasesTests
{
    private static readonly string[] Requests = [.. BreadthCases.All.Select(static one => one.Request)];

    [Test]
    public void The_cases_have_each_call_and_no_other()
    {
        var paths = Requests
            .Where(static request => BreadthCase.ArgumentsOf(request) is null && BreadthCase.PageOf(request) is null)
            .Select(static request => BreadthCase.CallOf(request).Address.Split('?')[0]);

        Assert.That(paths.Distinct(), Is.EquivalentTo(ApiCalls.All.Select(static call => call.Path)));
    }

    [Test]
    public void The_cases_have_each_command_and_no_other()
    {
        var commands = Requests.Select(BreadthCase.ArgumentsOf).OfType<string[]>()
            .Select(static arguments => CommandTree.Parse(arguments).CommandResult.Command);

        Assert.That(commands.Distinct().Select(NameOf), Is.EquivalentTo(Below(CommandTree.Root).Select(NameOf)));

        static IEnumerable<Command> Below(Command parent) => parent.Subcommands.SelectMany(static command =>
            command is CliCommand { Run: null } ? Below(command) : Below(command).Prepend(command));

        static string NameOf(Command command) => $"{command.Parents.FirstOrDefault()?.Name} {command.Name}";
    }

    /// <summary>The console opens the first route that fits. A page with no address goes by its script.</summary>
    [Test]
    public void The_cases_have_each_page()
    {
        var files = new ConsoleFiles().Files;
        var routes = Route().Matches(Encoding.UTF8.GetString(files["app.js"])).ToArray();

        var opened = Requests.Select(BreadthCase.PageOf).OfType<string>()
            .Select(static address => address.Split('?')[0].Replace("$id", "1", StringComparison.Ordinal))
            .Select(path => routes.First(route => path.StartsWith('/')
                ? Regex.IsMatch(path, route.Groups["path"].Value)
                : path == route.Groups["script"].Value));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(routes.Except(opened).Select(static route => route.Value), Is.Empty);
            Assert.That(
                routes.Select(static route => $"pages/{route.Groups["script"].Value}").Distinct(),
                Is.EquivalentTo(files.Keys.Where(static name => Script().IsMatch(name))));
        }
    }

    [GeneratedRegex(@"path: /(?<path>\S+)/, load: \(\) => import\('\./pages/(?<script>[^']+)'\)")]
    private static partial Regex Route();

    [GeneratedRegex(@"^pages/.*\.js$")]
    private static partial Regex Script();
}
