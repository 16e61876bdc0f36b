using Google.Protobuf;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.State.StateFixture;

namespace XCron.Daemon.Tests.State;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SnapshotTests
{
    private readonly StateFixture _fixture = new();

    [Test]
    public async Task A_restored_state_answers_as_the_old_one_did()
    {
        Fill();

        var restored = await Restored(await SnapshotOf(_fixture.State));

        using (Assert.EnterMultipleScope())
        {
            foreach (var id in new long[] { 1, 2, 3, 4 })
            {
                var (before, after) = (_fixture.Find(id), restored.Find(new TaskId(id))!);
                Assert.That(after with { DefinitionBytes = before.DefinitionBytes }, Is.EqualTo(before));
                Assert.That(after.DefinitionBytes, Is.EqualTo(before.DefinitionBytes));
            }

            Assert.That(restored.FindByName("nightly")!.Id.Value, Is.EqualTo(1));
            Assert.That(restored.Ownership.Live, Is.EqualTo(_fixture.State.Ownership.Live));
            Assert.That(restored.Ownership.Owners, Is.EqualTo(_fixture.State.Ownership.Owners));
            Assert.That(restored.Counters, Is.EqualTo(_fixture.State.Counters));
            Assert.That(restored.StateHash(), Is.EqualTo(_fixture.State.StateHash()));
        }
    }

    [Test]
    public async Task A_restore_replaces_everything_and_tells_the_observers()
    {
        var empty = await SnapshotOf(new SchedulerState());
        Fill();

        await _fixture.State.RestoreAsync(new MemoryStream(empty), CancellationToken.None);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(_fixture.Heard.Replacements, Is.EqualTo(1));
            Assert.That(_fixture.State.Find(new TaskId(1)), Is.Null);
            Assert.That(_fixture.State.FindByName("nightly"), Is.Null);
            Assert.That(_fixture.State.Ownership.Live, Is.Empty);
            Assert.That(_fixture.State.Counters, Is.EqualTo(new StateCounters()));
        }

        _fixture.Create(9);
        Assert.That(_fixture.Heard.Changes[^1].Id.Value, Is.EqualTo(9), "the observer goes on to hear");
    }

    [Test]
    public async Task No_id_is_given_twice_though_its_task_is_gone_and_the_state_was_restored()
    {
        _fixture.Apply(CreateCommand(NewTask(Definition()), NewTask(Definition())));
        _fixture.Apply(TaskCommands.EncodeDelete(new TaskId(2)));

        var restored = await Restored(await SnapshotOf(_fixture.State));
        Apply(restored, 1, CreateCommand(NewTask(Definition())));

        Assert.That(AllOf(restored).Select(static task => task.Id.Value), Is.EquivalentTo([1, 3]));
    }

    [Test]
    public async Task A_snapshot_that_is_cut_anywhere_is_refused_and_leaves_the_state_as_it_was()
    {
        Fill();
        var snapshot = await SnapshotOf(_fixture.State);

        var target = new StateFixture();
        target.Create(50);
        for (var length = 0; length < snapshot.Length; length += 3)
        {
            var cut = new MemoryStream(snapshot, 0, length);
            Assert.That(
                async () => await target.State.RestoreAsync(cut, CancellationToken.None),
                Throws.TypeOf<InvalidDataException>(),
                $"{length} bytes");
        }

        Assert.That(target.Find(50), Is.Not.Null);
        Assert.That(target.Heard.Replacements, Is.Zero);
    }

    [Test]
    [Category("Slow")]
    [Category("Release")]
    public async Task A_snapshot_with_any_byte_changed_is_refused_or_read_and_nothing_else_happens()
    {
        Fill();
        var snapshot = await SnapshotOf(_fixture.State);
        var refused = 0;
        for (var place = 0; place < snapshot.Length; place++)
        {
            foreach (var change in new byte[] { 0x01, 0x08, 0x80, 0xff })
            {
                snapshot[place] ^= change;
                try
                {
                    await Restored(snapshot);
                }
                catch (InvalidDataException)
                {
                    refused++;
                }

                snapshot[place] ^= change;
            }
        }

        Assert.That(refused, Is.GreaterThan(snapshot.Length), "most changes show");
    }

    [Test]
    public async Task A_snapshot_that_goes_on_is_refused()
    {
        byte[] snapshot = [.. await SnapshotOf(_fixture.State), 0];

        Assert.That(async () => await Restored(snapshot), Throws.TypeOf<InvalidDataException>());
    }

    [Test]
    public async Task A_stream_that_gives_one_byte_at_a_time_is_read_as_well()
    {
        Fill();
        var snapshot = await SnapshotOf(_fixture.State);
        var state = new SchedulerState();

        await state.RestoreAsync(new TricklingStream(snapshot), CancellationToken.None);

        Assert.That(await SnapshotOf(state), Is.EqualTo(snapshot));
    }

    [Test]
    public async Task A_record_larger_than_every_buffer_survives()
    {
        var definition = Definition(url: "http://x/" + new string('y', 1_000_000));
        _fixture.Apply(PutCommand(1, definition));
        _fixture.Apply(PutCommand(2, Definition()));

        var restored = await Restored(await SnapshotOf(_fixture.State));

        Assert.That(restored.Find(new TaskId(1))!.DefinitionBytes, Is.EqualTo(definition));
        Assert.That(restored.Find(new TaskId(2)), Is.Not.Null);
    }

    [Test]
    public void Snapshots_that_contradict_themselves_or_are_of_a_newer_version_are_refused()
    {
        var task = new TaskRecordMessage
        {
            TaskId = 1,
            Revision = 1,
            NextDueMs = 5,
            Definition = ByteString.CopyFrom(Definition(name: "nightly")),
        };
        var unknownPhase = task.Clone();
        unknownPhase.Phase = 5;
        var sameName = task.Clone();
        sameName.TaskId = 2;

        using (Assert.EnterMultipleScope())
        {
            Assert.That(async () => await Restored(Snapshot(Header(1), task)), Throws.Nothing);
            AssertRefused("an unknown format", Header(0, header => header.Format = 2));
            AssertRefused("an unknown counter", Header(0, header => header.Counters.Add("lost", 1)));
            AssertRefused("too few shards", Header(0, header => header.Owners.RemoveAt(0)));
            AssertRefused("a session that is not there", Header(0, header => header.Owners[3] = 0));
            AssertRefused("counters of other tasks", Header(1, header => header.Counters["scheduled"] = 2), task);
            AssertRefused("the same task twice", Header(2), task, task);
            AssertRefused("one name for two", Header(2), [.. ByPlace(task, sameName)]);
            AssertRefused("an unknown phase", Header(1), unknownPhase);
        }
    }

    private static void AssertRefused(string what, SnapshotHeader header, params TaskRecordMessage[] tasks) =>
        Assert.That(async () => await Restored(Snapshot(header, tasks)), Throws.TypeOf<InvalidDataException>(), what);

    private static IEnumerable<TaskRecordMessage> ByPlace(params TaskRecordMessage[] tasks) =>
        tasks.OrderBy(task => ShardId.Of(new TaskId(task.TaskId)).Value).ThenBy(task => task.TaskId);

    private static SnapshotHeader Header(int taskCount, Action<SnapshotHeader>? change = null)
    {
        var header = new SnapshotHeader { Format = 1, TaskCount = taskCount };
        header.Owners.AddRange(Enumerable.Repeat(-1, ShardId.Count));
        header.Counters.Add("scheduled", taskCount);
        change?.Invoke(header);
        return header;
    }

    private static byte[] Snapshot(SnapshotHeader header, params TaskRecordMessage[] tasks)
    {
        var stream = new MemoryStream();
        header.WriteDelimitedTo(stream);
        foreach (var task in tasks)
            task.WriteDelimitedTo(stream);
        return stream.ToArray();
    }

    /// <summary>A pending task, one with an attempt on its way, one that waits for its retry, a finished one.</summary>
    private void Fill()
    {
        _fixture.Create(1, name: "nightly");
        _fixture.Create(2);
        _fixture.Start(2, nextDueMs: 2000);
        _fixture.Create(3);
        _fixture.Start(3, nextDueMs: 2000);
        _fixture.Finish(Alpha, 3, AttemptOutcome.Failed, retryAtMs: 1500);
        _fixture.Create(4, TaskType.OneShot);
        _fixture.Start(4);
        _fixture.Succeed(4);
        _fixture.Apply(Sessions.Renew(Beta));
        _fixture.Apply(TaskCommands.EncodeDrain(Beta.Node, 3));
    }

    private sealed class TricklingStream(byte[] bytes) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(1, buffer.Length)], cancellationToken);
    }
}
