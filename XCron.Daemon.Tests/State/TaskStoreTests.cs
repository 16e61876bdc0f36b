using System.Text;
using Google.Protobuf;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

/// <summary>The store against a sorted dictionary, while pages are cleared and frozen copies are held.</summary>
[NonParallelizable]
internal sealed class TaskStoreTests
{
    private const int Steps = 30_000;

    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 8 })]
    [Category("Slow")]
    public void It_holds_what_a_sorted_dictionary_holds(int seed)
    {
        var random = new Random(seed);
        var store = new TaskStore();
        var model = new SortedDictionary<TaskId, TaskRecord>();
        var held = new Queue<(FrozenTasks Frozen, List<TaskRecord> Expected)>();
        var queues = Enumerable.Range(0, 3)
            .Select(i => store.Queues.Add(new string('q', 1 + (i * 63)), new())).ToArray();
        var lastId = 1L;
        for (var step = 1; step <= Steps; step++)
        {
            var because = $"seed {seed}, step {step}";
            var known = model.Count == 0 ? default : model.Keys.ElementAt(random.Next(Math.Min(model.Count, 100)));
            switch (random.Next(100))
            {
                case < 45:
                    // Ids mostly rise, as those of several nodes at once do.
                    lastId += random.Next(50) == 0 ? 1 << 20 : random.Next(1, 5);
                    var id = new TaskId(random.Next(4) == 0 ? Math.Max(1, lastId - random.Next(2000)) : lastId);
                    Put(Make(random, id, step));
                    break;
                case < 70 when model.Count > 0:
                    Put(Make(random, known, step) with { RunCount = 1, QueuedDueMs = random.Next(3) });
                    break;
                case < 95:
                    store.Remove(known);
                    model.Remove(known);
                    break;
                case 95 when held.Count < 4:
                    held.Enqueue((store.Freeze(), Expected(model)));
                    break;
                case 96 when held.TryDequeue(out var oldest):
                    // Now and then one is given up without being read.
                    using (oldest.Frozen)
                    {
                        if (random.Next(4) > 0 && !oldest.Frozen.Tasks().SequenceEqual(oldest.Expected))
                            Assert.Fail(because);
                    }

                    break;
                default:
                    var (found, wanted) = (store.Find(known), model.GetValueOrDefault(known));
                    if (found != wanted || found?.Queue != wanted?.Queue)
                        Assert.Fail(because);
                    break;
            }

            if (random.Next(10_000) == 0)
                RemoveMost();
            if (random.Next(300) == 0)
                ReplaceQueue($"{step}");
            if (random.Next(1000) == 0)
                RequireSame(store, model, because);
        }

        RequireSame(store, model, $"seed {seed}");

        void Put(TaskRecord record)
        {
            if (random.Next(2) == 0)
                record = InQueue(random, record, queues[random.Next(queues.Length)]);
            store.Put(record);
            model[record.Id] = record;
        }

        // The new queue gets the number of the old one, which outdated frames and frozen copies still have.
        void ReplaceQueue(string name)
        {
            foreach (var record in model.Values.Where(record => record.Queue == queues[0]).ToArray())
            {
                store.Remove(record.Id);
                model.Remove(record.Id);
            }

            store.Queues.Remove(queues[0]);
            queues[0] = store.Queues.Add(name, new QueueLimits());
        }

        void RemoveMost()
        {
            foreach (var id in model.Keys.Where(_ => random.Next(10) > 0).ToArray())
            {
                store.Remove(id);
                model.Remove(id);
            }
        }
    }

    /// <summary>The index skips whole blocks of 512 entries, which are split and merged around the task.</summary>
    [Test]
    public void One_periodic_task_is_found_among_many_others(
        [Values(2, 600, 1400, 4000)] int periodicId, [Values] bool wasOneTime)
    {
        const int LastId = 4000;
        var index = new LocationIndex();
        for (var id = 2; id <= LastId; id += 2)
            Set(id, isPeriodic: id == periodicId && !wasOneTime);
        Set(periodicId, isPeriodic: true);
        RequireFound();

        for (var id = 1; id <= LastId; id += 2)
            Set(id, isPeriodic: false);
        RequireFound();

        foreach (var id in Enumerable.Range(1, LastId).Where(id => id != periodicId && id % 100 != 1))
            index.Remove(new TaskId(id));
        RequireFound();

        void Set(int id, bool isPeriodic) =>
            index.Set(new TaskId(id), (uint)id, new ScanKeys(0, isPeriodic ? TaskTraits.Periodic : TaskTraits.None));

        void RequireFound()
        {
            var locations = new uint[2];
            var after = default(TaskId);
            var count = index.CopyAfter(ref after, locations, new() { Traits = TaskTraits.Periodic });
            Assert.That(locations[..count], Is.EqualTo((uint[])[(uint)periodicId]));
        }
    }

    [Test]
    public void The_memory_counted_is_what_its_arrays_take()
    {
        const int Count = 300_000;
        var random = new Random(1);
        var store = new TaskStore();
        for (var id = 1; id <= Count; id++)
            store.Put(Make(random, new TaskId((long)id << 20), id));

        var taken = ReachableBytes.From(store);

        Assert.That(store.Bytes, Is.InRange(taken * 0.95, taken * 1.05));
    }

    [Test]
    public void A_task_takes_no_more_memory_in_a_queue_than_without([Values(1, 8, 128)] int nameBytes)
    {
        var (random, queues) = (new Random(nameBytes), new QueueTable());
        for (var number = 1; number < QueueTable.MaxQueues; number++)
            queues.Add($"other-{number}", new QueueLimits());
        var last = queues.Add(new string('q', nameBytes), new QueueLimits());
        var (without, within) = (new FramePages(queues), new FramePages(queues));

        for (var id = 1L << 60; id < (1L << 60) + 100_000; id++)
        {
            var definition = new TaskDefinition { Url = new string('u', random.Next(300)), NoAlert = id % 2 == 0 };
            var record = Make(random, new TaskId(id), 1) with
            {
                CreateTimeMs = id >> 20, DefinitionBytes = definition.ToByteArray(), RunCount = random.Next(2),
            };
            without.Add(record);
            definition.Queue = last.Name;
            within.Add(record with { DefinitionBytes = definition.ToByteArray(), Queue = last });
        }

        Assert.That(within.Bytes, Is.LessThanOrEqualTo(without.Bytes));
    }

    [Test]
    public void A_large_body_is_not_copied_when_its_task_is_read_changed_or_sent()
    {
        const int BodyBytes = 200_000;
        var definition = new TaskDefinition { Url = "u", Body = ByteString.CopyFrom(new byte[BodyBytes]), Queue = "q" };
        var (store, id) = (new TaskStore(), new TaskId(1));
        store.Put(Make(new Random(1), id, 1) with { DefinitionBytes = definition.ToByteArray() });

        var before = GC.GetAllocatedBytesForCurrentThread();
        store.Put(store.Find(id)! with { RunCount = 1 });
        var sent = EncodedDefinition.Decode(store.Find(id)!.DefinitionBytes);

        Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.LessThan(BodyBytes));
        Assert.That(sent, Is.EqualTo(definition));
    }

    [Test]
    public void A_shard_holds_more_large_tasks_than_it_can_have_pages()
    {
        var large = Make(new Random(1), new TaskId(1), 1) with { DefinitionBytes = new byte[5000] };
        var pages = new FramePages(new QueueTable());
        var ids = Enumerable.Range(1, 40_000).Select(id => new TaskId(id)).ToList();
        var places = ids.ConvertAll(id => pages.Add(large with { Id = id }));

        var held = pages.Hold();
        places.ForEach(pages.Drop);

        Assert.That(pages.Bytes, Is.Zero);
        Assert.That(places, Does.Contain(pages.Add(large)), "a free place is used again");
        Assert.That(places.ConvertAll(place => held[place].ToRecord().Id), Is.EqualTo(ids));
    }

    [Test]
    public void Names_are_found_by_the_record_alone_however_many_share_a_hash([Range(1, 4)] int seed)
    {
        var random = new Random(seed);
        var store = new TaskStore();
        var model = new Dictionary<string, TaskId>();
        for (var step = 1; step < 20_000; step++)
        {
            var name = $"task/{random.Next(3000)}";
            var utf8 = Encoding.UTF8.GetBytes(name);
            if (model.TryGetValue(name, out var holder))
            {
                Assert.That(store.Names.TryAdd(utf8, new TaskId(step)), Is.EqualTo(holder));
                Assert.That(store.FindByName(name)!.Id, Is.EqualTo(holder));
                store.Names.Remove(utf8, holder);
                store.Remove(holder);
                model.Remove(name);
                continue;
            }

            Assert.That(store.FindByName(name), Is.Null);
            var record = Make(random, new TaskId(step), step) with
            {
                DefinitionBytes = StateFixture.Definition(name: name),
            };
            store.Put(record);
            store.Names.Add(utf8, record.Id);
            model.Add(name, record.Id);
        }
    }

    private static TaskRecord Make(Random random, TaskId id, long revision) => new()
    {
        Id = id,
        CreateTimeMs = random.Next(1000),
        DefinitionBytes =
        [
            .. new TaskDefinition { Type = random.Next(3) == 0 ? TaskType.Periodic : TaskType.OneShot }.ToByteArray(),
            .. new byte[random.Next(300) == 0 ? random.Next(40_000) : random.Next(300)],
        ],
        Revision = revision,
        Phase = TaskPhase.Scheduled,
        NextDueMs = random.Next(4) * 900,
    };

    private static TaskRecord InQueue(Random random, TaskRecord record, TaskQueue queue)
    {
        const int TypeBytes = 2;
        var front = random.Next(TypeBytes, record.DefinitionBytes.Length + 1);
        random.NextBytes(record.DefinitionBytes.AsSpan(TypeBytes));
        byte[] definition =
            [.. record.DefinitionBytes[..front], .. queue.EncodedField, .. record.DefinitionBytes[front..]];
        return record with { DefinitionBytes = definition, Queue = queue };
    }

    private static List<TaskRecord> Expected(SortedDictionary<TaskId, TaskRecord> model) =>
        [.. model.Values.OrderBy(static record => ShardId.Of(record.Id).Value)];

    private static void RequireSame(TaskStore store, SortedDictionary<TaskId, TaskRecord> model, string because)
    {
        var expected = Expected(model);
        Assert.That(store.Count, Is.EqualTo(expected.Count), because);
        using (var frozen = store.Freeze())
            Assert.That(frozen.Tasks().SequenceEqual(expected), because);

        var dueSoon = expected.Where(static record => record.QueuedDueMs != 0 || record.NextDueMs is > 0 and < 2000);
        Assert.That(ReadInPieces(store, new()).SequenceEqual(expected), because);
        Assert.That(ReadInPieces(store, new() { DueByMs = 1999 }).SequenceEqual(dueSoon), because);
        var periodic = expected.Where(static record => record.Definition.Type == TaskType.Periodic);
        Assert.That(ReadInPieces(store, new() { Traits = TaskTraits.Periodic }).SequenceEqual(periodic), because);
        var live = expected.Sum(static record => (long)TaskFrame.ToBytes(record).Length);
        const int LeastOfShard = 20_000;
        Assert.That(store.Bytes, Is.LessThan((2 * live) + (ShardId.Count * LeastOfShard)), $"{because}: cleared");
    }

    /// <summary>The pieces hold no more than a few frames, and some none.</summary>
    private static List<TaskRecord> ReadInPieces(TaskStore store, ScanFilter filter)
    {
        var seen = new List<TaskRecord>();
        var piece = new byte[1000];
        for (var shard = 0; shard < ShardId.Count; shard++)
        {
            var last = default(TaskId);
            for (int copied; (copied = store.CopyFrames(new ShardId(shard), last, piece, filter)) != 0;)
            {
                if (copied < 0)
                    piece = new byte[~copied];
                for (var rest = piece.AsSpan(0, Math.Max(0, copied)); !rest.IsEmpty; last = seen[^1].Id)
                {
                    seen.Add(new TaskFrame(rest).ToRecord(queue: null));
                    rest = rest[TaskFrame.LengthOf(rest)..];
                }
            }
        }

        return seen;
    }
}
