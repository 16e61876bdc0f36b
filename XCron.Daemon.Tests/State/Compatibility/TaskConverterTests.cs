using Google.Protobuf;
using XCron.Daemon.State;
using XCron.Daemon.State.Compatibility.Version01;
using XCron.Daemon.State.Machine;
using XCron.Raft;

namespace XCron.Daemon.Tests.State.Compatibility;

/// <summary>
/// The recording has random commands, many of which are refused, and the snapshots that the state machine of 0.1 wrote
/// between them. Each snapshot is named after the number of commands before it.
/// </summary>
internal sealed class TaskConverterTests
{
    private readonly List<ByteString> _commands = [];
    private readonly SortedDictionary<int, byte[]> _snapshots = [];

    [OneTimeSetUp]
    public void ReadRecording()
    {
        var files = Recording.Read("commands-0.1.0.zip");
        using var commands = new CodedInputStream(files["commands"]);
        while (!commands.IsAtEnd)
            _commands.Add(commands.ReadBytes());
        foreach (var (name, bytes) in files.Where(static file => file.Key != "commands"))
            _snapshots.Add(int.Parse(name.Split('-')[1], System.Globalization.CultureInfo.InvariantCulture), bytes);
        Assert.That(_snapshots, Has.Count.GreaterThan(5));
    }

    [Test]
    public void Commands_lead_to_the_states_that_they_led_to_in_0_1()
    {
        var (converter, applied) = (new TaskConverter(), 0);
        foreach (var (count, snapshot) in _snapshots)
        {
            while (applied < count)
                converter.Apply(_commands[applied++].Span);

            Assert.That(SnapshotOf(converter), Is.EqualTo(SnapshotOf(Restored(snapshot))), $"after {count} commands");
        }
    }

    [Test]
    public async Task Nodes_agree_whichever_commands_they_knew_to_be_committed()
    {
        var (converter, applied) = (new TaskConverter(), 0);
        var state = new SchedulerState(version: ClusterVersion.V02);
        foreach (var (count, snapshot) in _snapshots)
        {
            while (applied < count)
            {
                var command = converter.Convert(_commands[applied++].Span);
                state.Apply([new LogEntry(new(applied), new(1), command)], new ApplyResult[1]);
            }

            converter = Restored(snapshot);
            var other = new SchedulerState(version: ClusterVersion.V02);
            await other.RestoreAsync(new MemoryStream(SnapshotOf(converter)), default);
            Assert.That(state.StateHash(), Is.EqualTo(other.StateHash()), $"after {count} commands");
            Assert.That(other.Version, Is.EqualTo(ClusterVersion.V02));
            state = other;
        }
    }

    [Test]
    public async Task As_many_runs_count_for_max_runs_as_in_0_1()
    {
        foreach (var snapshot in _snapshots.Values)
        {
            var old = new OldState();
            old.Restore(new MemoryStream(snapshot));
            var state = new SchedulerState();

            await state.RestoreAsync(new MemoryStream(SnapshotOf(Restored(snapshot))), default);

            foreach (var (id, record) in old.Tasks)
                Assert.That(state.Find(new(id))!.CountedRuns, Is.EqualTo(record.RunSequence - record.RunsByHand));
        }
    }

    private static TaskConverter Restored(byte[] snapshot)
    {
        var converter = new TaskConverter();
        converter.Restore(new MemoryStream(snapshot));
        return converter;
    }

    private static byte[] SnapshotOf(TaskConverter converter)
    {
        using var snapshot = new MemoryStream();
        converter.WriteSnapshot(snapshot);
        return snapshot.ToArray();
    }
}
