using System.Text;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.Api.Operations.Backup;
using XCron.Daemon.Tests.State;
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
    [TestCase("logs-0.10.0-aa14fcac.zip", Description = "Logs of scripted tests at the versions 0.4 to 0.8")]
    [TestCase("logs-0.11.0.zip")]
    [TestCase("logs-0.11.0-aeb5fcc1.zip", Description = "Logs of scripted tests, for its last two rules")]
    [TestCase("logs-0.12.0.zip")]
    [Category("Slow")]
    [Category("Smoke")]
    public async Task Each_command_gives_the_state_that_it_gave_in_the_release_and_that_state_is_taken_over(string file)
    {
        var logs = Recording.Read(file);

        Assert.That(logs, Is.Not.Empty);
        foreach (var (name, text) in logs)
        {
            var lines = Encoding.ASCII.GetString(text).TrimEnd().Split('\n');
            var state = new SchedulerState(version: ClusterVersion.V02);
            foreach (var (index, line) in lines.Index())
            {
                var command = RecordedLog.CommandOf(line);
                var isRaise = index > 0 && TaskCommand.Parser.ParseFrom(command).Raise is not null;
                if (isRaise)
                    await TakeOverAsync(state, $"{name}, before line {index + 1}");
                if (await RecordedLog.ApplyAsync(state, index + 1, command) != line)
                    Assert.Fail($"{name}, line {index + 1}, {state.Version}: {TaskCommand.Parser.ParseFrom(command)}");
            }

            await TakeOverAsync(state, name);
        }
    }

    /// <summary>
    /// Does with a copy of the state what an upgrade does. Tests check the invariants at each command, and so at the
    /// raise and in the restores.
    /// </summary>
    private static async Task TakeOverAsync(SchedulerState old, string where)
    {
        var state = await StateFixture.Restored(await StateFixture.SnapshotOf(old));
        var host = new ApiHost(state: state);
        var stale = await host.SaveAsync("backup?consistency=stale");

        await host.Replica.ProposeAsync(TaskCommands.EncodeRaise(ClusterVersions.Floor));

        var loaded = await StateFixture.Restored(await StateFixture.SnapshotOf(state));
        Assert.That(loaded.Version, Is.AtLeast(ClusterVersions.Floor), where);
        Assert.That(loaded.StateHash(), Is.EqualTo(state.StateHash()), where);

        // The logs of random commands have tasks that no call of the API could have made.
        if (where.StartsWith("commands-", StringComparison.Ordinal))
            return;
        var raised = await host.SaveAsync("backup");
        foreach (var backup in (string[])[stale, raised])
        {
            var restored = new ApiHost(state: new SchedulerState());
            var answer = await restored.PostAsync("/xcron/import?paused=false", backup);
            Assert.That(answer.Code, Is.Zero, $"{where}: {answer.Text}");
            Assert.That(ItemsOf(await restored.SaveAsync("backup")), Is.EquivalentTo(ItemsOf(raised)), where);
        }
    }

    /// <summary>The lines of the tasks, queues and calendars.</summary>
    private static IEnumerable<string> ItemsOf(string backup) =>
        from line in backup.TrimEnd().Split('\n')
        where BackupLines.KeyOf(Encoding.UTF8.GetBytes(line))
            is BackupLines.TaskKey or BackupLines.QueueKey or BackupLines.CalendarKey
        select WithoutStopOfBackfill(line);

    /// <summary>A restore stops a backfill, and takes back its run if that has not begun.</summary>
    private static string WithoutStopOfBackfill(string line)
    {
        var item = JsonNode.Parse(line.Replace(",\"stopped_by\":\"restore\"", ""))!;
        var takenBack = item["open_runs"]?.AsArray()
            .RemoveAll(static run => run!["backfill"] is not null && (int)run["attempt"]! == 0);
        if (takenBack > 0)
            item["runs_by_hand"] = (long)item["runs_by_hand"]! - takenBack;
        return item.ToJsonString();
    }
}
