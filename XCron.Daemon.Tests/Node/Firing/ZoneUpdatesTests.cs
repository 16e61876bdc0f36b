using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.Schedules;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.Schedules;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing;

internal sealed class ZoneUpdatesTests
{
    [TestCase("2027-02-01 09:00", ExpectedResult = "2027-02-01 00:00:00")]
    [TestCase("2027-02-01T09:00:00+08:00", ExpectedResult = "2027-02-01 01:00:00")]
    [TestCase("+30d", ExpectedResult = "2027-02-01 01:00:00")]
    public async Task<string> A_one_time_task_keeps_its_local_time_also_across_a_restart(string format)
    {
        var state = new StateFixture();
        var definition = new TaskDefinition { Type = TaskType.OneShot, Format = format, Timezone = "Japan" };
        state.Apply(StateFixture.CreateCommand(
            StateFixture.NewTask(definition.ToByteArray(), Crontab.Ms("2027-02-01 01:00:00"))));
        var updates =
            new ZoneUpdates(state.State, new InMemoryReplica(state.Apply), new FixedTime(), NullLogger.Instance);

        await updates.CheckAsync([], CancellationToken.None);

        return Crontab.Show(StateFixture.AllOf(state.State).Single().NextDueMs);
    }

    [TestCase("0 9 1 * *", "2027-02-01 01:00:00", "2027-02-01 00:00:00", Description = "is moved")]
    [TestCase("0 9 1 * *", "2027-02-01 00:00:00", "2027-02-01 00:00:00", Description = "another node has moved it")]
    [TestCase("30 16 * * *", "2027-01-15 08:30:00", "2027-01-15 08:30:00", Description = "the new time has passed")]
    [TestCase("@every 30d", "2027-02-01 01:00:00", "2027-02-01 01:00:00", Description = "has no local time")]
    public async Task A_planned_run_keeps_its_local_time(string format, string planned, string expected)
    {
        var directory = Directory.CreateTempSubdirectory("xcron-zones-");
        try
        {
            // Japan goes from UTC+8 to the UTC+9 that the other zones of this process have for it.
            var file = Path.Combine(directory.FullName, "Japan");
            await File.WriteAllBytesAsync(file, ZoneTests.FileOf("JST-8"));
            var zone = Zone.Open("Japan", directory.FullName)!;
            await File.WriteAllBytesAsync(file, ZoneTests.FileOf("JST-9"));
            var state = new StateFixture();
            var definition = new TaskDefinition { Type = TaskType.Periodic, Format = format, Timezone = "Japan" };
            var task = StateFixture.NewTask(definition.ToByteArray(), Crontab.Ms(planned));
            state.Apply(StateFixture.CreateCommand(task));
            var replica = new InMemoryReplica(state.Apply) { Ending = new ProposeOutcome.Unknown() };
            var updates = new ZoneUpdates(state.State, replica, new FixedTime(), NullLogger.Instance);

            await updates.CheckAsync([zone], CancellationToken.None);
            replica.Ending = null;
            await updates.CheckAsync([zone], CancellationToken.None);

            Assert.That(Crontab.Show(StateFixture.AllOf(state.State).Single().NextDueMs), Is.EqualTo(expected));
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }
}
