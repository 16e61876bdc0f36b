using System.Text;
using Google.Protobuf;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tasks;

/// <summary>
/// A named queue. Limits how many callbacks of its tasks run at the same time and start per second, in the whole
/// cluster. Only the applier changes it. Any thread can read it.
/// </summary>
internal sealed class TaskQueue(string name, int number)
{
    /// <summary>The name of the queue of all tasks without a queue. It has no limits and is not in the table.</summary>
    public const string Default = "default";

    // Volatile: the whole object is replaced, so that readers see consistent limits.
    private volatile QueueLimits _limits = new();

    // Interlocked: several threads count the tasks of a snapshot.
    private long _tasks;
    private long _open;
    private long _running;
    private long _failed;
    private long _waiting;

    public string Name => name;

    /// <summary>Stands for the queue in stored tasks. Other nodes may use another number.</summary>
    public int Number => number;

    /// <summary>The field of an encoded TaskDefinition that names this queue.</summary>
    public byte[] EncodedField { get; } = new TaskDefinition { Queue = name }.ToByteArray();

    /// <summary>The shard whose owner sends all callbacks of this queue.</summary>
    public ShardId Shard { get; } = ShardId.OfQueue(Encoding.UTF8.GetBytes(name));

    public QueueLimits Limits
    {
        get => _limits;
        set => _limits = value;
    }

    /// <summary>The number of its tasks, including finished ones.</summary>
    public long Tasks => Volatile.Read(ref _tasks);

    /// <summary>The number of its tasks that <see cref="StateCounters.Running"/> counts.</summary>
    public long Open => Volatile.Read(ref _open);

    /// <summary>The number of slots in use: claimed attempts, and long jobs that workers have.</summary>
    public long Running => Volatile.Read(ref _running);

    /// <summary>Tasks whose last run failed.</summary>
    public long Failed => Volatile.Read(ref _failed);

    /// <summary>
    /// The number of due runs that are waiting for their turn. The owner reports it at most once a second.
    /// </summary>
    public long Waiting
    {
        get => Volatile.Read(ref _waiting);
        set => Volatile.Write(ref _waiting, value);
    }

    /// <summary>Whether another attempt can be claimed. The rate is not in the log: QueuePace keeps it.</summary>
    public bool HasPlace => Limits is var limits && !limits.IsPaused
        && (limits.MaxConcurrent == 0 || Running < limits.MaxConcurrent);

    /// <summary>Adds a task that was never run.</summary>
    public void CountNew() => Interlocked.Increment(ref _tasks);

    /// <summary>Counts the slots that workers of long jobs have taken, or given up if negative.</summary>
    public void CountWorkers(int slots) => Interlocked.Add(ref _running, slots);

    /// <summary>Writes each number once, so that readers never see half of a change. Null: not in this queue.</summary>
    public void Count(TaskRecord? before, TaskRecord? after)
    {
        Add(ref _tasks, static task => 1);
        Add(ref _open, static task => task.Runs is null || task.HasOnlyHeldRuns ? 0 : 1);
        Add(ref _running, task => task.Runs?.CountSlots(name) ?? 0);
        Add(ref _failed, static task => task.HasFailed ? 1 : 0);

        void Add(ref long sum, Func<TaskRecord, int> count) =>
            Interlocked.Add(ref sum, (after is null ? 0 : count(after)) - (before is null ? 0 : count(before)));
    }
}

/// <summary>The limits of a queue.</summary>
internal sealed record QueueLimits
{
    public const int MostConcurrent = 1_000_000;
    public const double LeastPerSecond = 0.01;
    public const double MostPerSecond = 1_000_000;

    /// <summary>The limit of concurrent callbacks, or 0.</summary>
    public int MaxConcurrent { get; init; }

    /// <summary>The limit of callbacks that start per second, or 0.</summary>
    public double MaxPerSecond { get; init; }

    /// <summary>Whether no callbacks start and due runs wait.</summary>
    public bool IsPaused { get; init; }

    public bool AreNone => this is { MaxConcurrent: 0, MaxPerSecond: 0, IsPaused: false };

    public bool AreValid => MaxConcurrent is >= 0 and <= MostConcurrent
        && MaxPerSecond is 0 or (>= LeastPerSecond and <= MostPerSecond);
}

/// <summary>The queues by name. Only the applier changes the table. Any thread can read it.</summary>
internal sealed class QueueTable
{
    /// <summary>
    /// The highest number of queues. It is limited because each queue is a label in metrics and is checked once a
    /// second.
    /// </summary>
    public const int Most = 1000;

    private const int MostNameBytes = 128;

    // Volatile: both are replaced as a whole if a queue is created or deleted.
    private volatile Dictionary<string, TaskQueue> _queues = new(StringComparer.Ordinal);
    private volatile TaskQueue?[] _numbered = [];

    /// <summary>All queues sorted by name, so that equal states have the same order.</summary>
    public IEnumerable<TaskQueue> All => _queues.Values.OrderBy(static queue => queue.Name, StringComparer.Ordinal);

    public int Count => _queues.Count;

    /// <summary>The queue with this <see cref="TaskQueue.Number"/>, which must exist.</summary>
    public TaskQueue this[int number] => _numbered[number]!;

    public TaskQueue? Find(string name) => _queues.GetValueOrDefault(name);

    /// <summary>The queue that a definition names. Null for the default queue, or if it does not exist.</summary>
    public TaskQueue? Of(ReadOnlySpan<byte> definition) => TryFind(definition, out var queue) ? queue : null;

    /// <summary>Whether the queue that a definition names exists. The default queue does, and is null.</summary>
    public bool TryFind(ReadOnlySpan<byte> definition, out TaskQueue? queue)
    {
        queue = null;
        var name = EncodedDefinition.QueueOf(definition);
        if (name.IsEmpty)
            return true;

        Span<char> text = stackalloc char[MostNameBytes];
        return Encoding.UTF8.TryGetChars(name, text, out var length)
            && _queues.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(text[..length], out queue);
    }

    /// <summary>
    /// Updates the counts after a change of a task. Null means that the task did not exist before, or does not exist
    /// any more.
    /// </summary>
    /// <returns>Whether a long job has freed its slot in a queue that its task has left.</returns>
    public bool CountChanged(TaskRecord? before, TaskRecord? after)
    {
        // First add and then subtract, so that no reader sees a slot as free that is not.
        var added = CountElsewhere(after, 1);
        var isSameQueue = before?.Queue == after?.Queue;
        after?.Queue?.Count(isSameQueue ? before : null, after);
        if (!isSameQueue)
            before?.Queue?.Count(before, null);
        return CountElsewhere(before, -1) > added;
    }

    /// <summary>Adds a queue with the lowest number that is free.</summary>
    public TaskQueue Add(string name, QueueLimits limits)
    {
        TaskQueue?[] numbered = _numbered.Length == Count ? [.. _numbered, null] : [.. _numbered];
        var queue = new TaskQueue(name, Array.IndexOf(numbered, null)) { Limits = limits };
        numbered[queue.Number] = queue;
        Replace(numbered);
        return queue;
    }

    public void Remove(TaskQueue queue) => Replace([.. _numbered.Select(other => other == queue ? null : other)]);

    /// <summary>Returns a table that keeps the present queues under their numbers, even if they are deleted.</summary>
    public QueueTable Copy() => new() { _queues = _queues, _numbered = _numbered };

    /// <summary>Counts the long jobs of a task in the queues that it has left since. Returns their number.</summary>
    private int CountElsewhere(TaskRecord? task, int sign)
    {
        var count = 0;
        foreach (var run in task?.Runs is null ? [] : task.Runs.AsSpan())
        {
            if (run is not { IsWithWorker: true, Job.Queue: var name } || name == (task!.Queue?.Name ?? ""))
                continue;
            Find(name)?.CountWorkers(sign);
            count++;
        }

        return count;
    }

    private void Replace(TaskQueue?[] numbered)
    {
        _numbered = numbered;
        _queues = numbered.OfType<TaskQueue>().ToDictionary(static queue => queue.Name, StringComparer.Ordinal);
    }
}

/// <summary>Creates, changes and deletes queues.</summary>
internal static class QueueHandlers
{
    public static bool IsValid(SetQueue command) =>
        command.Name is not ("" or TaskQueue.Default) && LimitsAfter(command, null).AreValid;

    /// <param name="command">The command.</param>
    /// <param name="before">Null for a new queue.</param>
    public static QueueLimits LimitsAfter(SetQueue command, QueueLimits? before) => new()
    {
        MaxConcurrent = command.HasMaxConcurrent ? command.MaxConcurrent : before?.MaxConcurrent ?? 0,
        MaxPerSecond = command.HasMaxPerSecond ? command.MaxPerSecond : before?.MaxPerSecond ?? 0,
        IsPaused = command.HasPaused ? command.Paused : before?.IsPaused ?? false,
    };

    public static ApplyResult Apply(StateTables tables, SetQueue command, LogIndex index)
    {
        var queue = tables.Queues.Find(command.Name);
        var before = queue?.Limits ?? new QueueLimits();
        var limits = LimitsAfter(command, before);
        if (!IsValid(command))
            return new ApplyResult(ResultCode.Invalid);
        if (queue is null && tables.Queues.Count == QueueTable.Most)
            return new ApplyResult(ResultCode.TooManyQueues);

        if (queue is null)
            tables.Queues.Add(command.Name, limits);
        else
            queue.Limits = limits;
        tables.Observers.QueueChanged();

        // Shards may have moved: any process may have claimed a callback that it has not sent yet.
        if (limits.IsPaused && !before.IsPaused && queue is { Running: > 0 })
            tables.Owners.Recalled(static _ => true, index);
        return new ApplyResult(ResultCode.Ok);
    }

    public static ApplyResult Apply(StateTables tables, DeleteQueue command)
    {
        if (tables.Queues.Find(command.Name) is not { } queue)
            return new ApplyResult(ResultCode.NoSuchQueue);
        if (queue.Tasks > 0 || queue.Running > 0)
            return new ApplyResult(ResultCode.QueueInUse);

        tables.Queues.Remove(queue);
        tables.Observers.QueueChanged();
        return new ApplyResult(ResultCode.Ok);
    }

    /// <summary>
    /// Stores the number of waiting runs that the owner of a queue reports, so that every node can show it.
    /// </summary>
    public static void Apply(StateTables tables, QueueWait wait, OwnerSession session)
    {
        if (tables.Queues.Find(wait.Queue) is { } queue
            && tables.Owners.Current.Of(queue.Shard) == session)
            queue.Waiting = wait.Waiting;
    }
}

/// <summary>A queue in a snapshot. Its counts are computed again when the tasks are read.</summary>
internal static class QueueFormat
{
    public static QueueMessage MessageOf(TaskQueue queue) => new()
    {
        Name = queue.Name,
        MaxConcurrent = queue.Limits.MaxConcurrent,
        MaxPerSecond = queue.Limits.MaxPerSecond,
        Paused = queue.Limits.IsPaused,
        Waiting = queue.Waiting,
    };

    public static QueueLimits LimitsOf(QueueMessage message) => new()
    {
        MaxConcurrent = message.MaxConcurrent,
        MaxPerSecond = message.MaxPerSecond,
        IsPaused = message.Paused,
    };

    /// <exception cref="InvalidDataException">The limits are invalid.</exception>
    public static void Load(QueueTable queues, QueueMessage message)
    {
        var limits = LimitsOf(message);
        if (!limits.AreValid)
            throw new InvalidDataException($"Queue {message.Name} of the snapshot has invalid limits.");
        queues.Add(message.Name, limits).Waiting = message.Waiting;
    }
}
