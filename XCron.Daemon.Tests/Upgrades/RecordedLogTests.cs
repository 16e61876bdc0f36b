using System.Text;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.State.Compatibility;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>
/// A failure here means that a rule has changed for a released cluster version. In a rolling upgrade, the nodes would
/// then get different states from the same log. Let the new rule begin with the newest version.
/// </summary>
internal sealed class RecordedLogTests
{
    [TestCase("logs-0.3.0-11f92c8.zip")]
    [TestCase("logs-0.4.0-08f9645.zip")]
    [TestCase("logs-0.5.0.zip")]
    [TestCase("logs-0.6.0.zip")]
    [TestCase("logs-0.6.0-2ecfe7a.zip", Description = "Logs of scripted tests, for rules that random logs miss")]
    [TestCase("logs-0.7.0.zip")]
    [TestCase("logs-0.8.0.zip")]
    [TestCase("logs-0.9.0.zip")]
    [Category("Slow")]
    public async Task Each_command_gives_the_state_that_it_gave_in_the_release(string file)
    {
        var logs = Recording.Read(file);

        Assert.That(logs, Is.Not.Empty);
        foreach (var (name, text) in logs)
        {
            var state = new SchedulerState(version: ClusterVersion.V02);
            foreach (var (index, line) in Encoding.ASCII.GetString(text).TrimEnd().Split('\n').Index())
            {
                var command = RecordedLog.CommandOf(line);
                if (await RecordedLog.ApplyAsync(state, index + 1, command) != line)
                    Assert.Fail($"{name}, line {index + 1}, {state.Version}: {TaskCommand.Parser.ParseFrom(command)}");
            }
        }
    }
}
