using System.Text;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tasks;

/// <summary>
/// A named queue. Limits how many callbacks of its tasks run at the same time and start per second, in the whole
/// cluster. Only the applier changes it. Any thread can read it.
/// </summary>
internal sealed class TaskQueue(string name)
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

    /// <summary>The shard whose owner sends all callbacks of this queue.</summary>
    public ShardId Shard { get; } = ShardId.OfQueue(Encoding.UTF8.GetBytes(name));

    public QueueLimits Limits
    {
        get => _limits;
        set => _limits = value;
    }

    /// <summary>The number of its tasks, including finished ones.</summary>
    public long Tasks => Volatile.Read(ref _tasks);

    /// <summary>The number of its tasks with a run that has not ended, even if it is waiting for a retry.</summary>
    public long Open => Volatile.Read(ref _open);

    /// <summary>The number of claimed attempts, which are the callbacks in progress.</summary>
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

    /// <summary>Counts a change of a task, with one write for each number. Null: not in this queue.</summary>
    public void Count(TaskRecord? before, TaskRecord? after)
    {
        Add(ref _tasks, static task => 1);
        Add(ref _open, static task => task.Runs is null ? 0 : 1);
        Add(ref _running, static task => task.Runs is { } runs ? runs.CountClaimed() - runs.CountReturned() : 0);
        Add(ref _failed, static task => task.HasFailed ? 1 : 0);

        void Add(ref long sum, Func<TaskRecord, int> count) =>
            Interlocked.Add(ref sum, (after is null ? 0 : count(after)) - (before is null ? 0 : count(before)));
    }

    /// <summary>Adds a task that was never run.</summary>
    public void CountNew() => Interlocked.Increment(ref _tasks);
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

    // Volatile: the whole object is replaced if a queue is created or deleted.
    private volatile Dictionary<string, TaskQueue> _queues = new(StringComparer.Ordinal);

    /// <summary>All queues sorted by name, so that equal states have the same order.</summary>
    public IEnumerable<TaskQueue> All => _queues.Values.OrderBy(static queue => queue.Name, StringComparer.Ordinal);

    public int Count => _queues.Count;

    public TaskQueue? Find(string name) => _queues.GetValueOrDefault(name);

    /// <summary>The queue of a task, or null for the default queue.</summary>
    public TaskQueue? Of(TaskRecord task) => Of(task.Definition);

    /// <inheritdoc cref="Of(TaskRecord)"/>
    public TaskQueue? Of(ReadOnlySpan<byte> definition) => Of(definition, out _);

    /// <inheritdoc cref="Of(TaskRecord)"/>
    /// <param name="definition">The task's.</param>
    /// <param name="isMissing">Whether the queue of the task does not exist.</param>
    public TaskQueue? Of(ReadOnlySpan<byte> definition, out bool isMissing)
    {
        var name = EncodedDefinition.QueueOf(definition);
        var queue = name.IsEmpty ? null : Find(name);
        isMissing = !name.IsEmpty && queue is null;
        return queue;
    }

    /// <summary>Whether the queue in this definition exists.</summary>
    public bool Has(ReadOnlySpan<byte> definition)
    {
        Of(definition, out var isMissing);
        return !isMissing;
    }

    /// <summary>Whether the queue holds nothing back, because it has no limits and is not paused.</summary>
    public bool IsOpen(ReadOnlySpan<byte> name) => Find(name) is { Limits.AreNone: true };

    public void Add(TaskQueue queue) =>
        _queues = _queues.Append(new(queue.Name, queue)).ToDictionary(StringComparer.Ordinal);

    public void Remove(TaskQueue queue) =>
        _queues = _queues.Where(other => other.Value != queue).ToDictionary(StringComparer.Ordinal);

    /// <summary>
    /// Updates the counts after a change of a task. Null means that the task did not exist before, or does not exist
    /// any more.
    /// </summary>
    public void CountChanged(TaskRecord? before, TaskRecord? after)
    {
        if (_queues.Count == 0)
            return;

        var former = before is null ? null : Of(before);
        var queue = after is null ? null : after.Definition == before?.Definition ? former : Of(after);
        queue?.Count(queue == former ? before : null, after);
        if (queue != former)
            former?.Count(before, null);
    }

    private TaskQueue? Find(ReadOnlySpan<byte> name)
    {
        if (_queues.Count == 0)
            return null;
        Span<char> text = stackalloc char[MostNameBytes];
        return Encoding.UTF8.TryGetChars(name, text, out var length)
            && _queues.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(text[..length], out var queue)
                ? queue
                : null;
    }
}

/// <summary>Creates, changes and deletes queues.</summary>
internal static class QueueHandlers
{
    public static ApplyResult Apply(StateTables tables, SetQueue command, LogIndex index)
    {
        var queue = tables.Queues.Find(command.Name);
        var before = queue?.Limits ?? new QueueLimits();
        var limits = new QueueLimits
        {
            MaxConcurrent = command.HasMaxConcurrent ? command.MaxConcurrent : before.MaxConcurrent,
            MaxPerSecond = command.HasMaxPerSecond ? command.MaxPerSecond : before.MaxPerSecond,
            IsPaused = command.HasPaused ? command.Paused : before.IsPaused,
        };
        if (command.Name is "" or TaskQueue.Default || !limits.AreValid)
            return new ApplyResult(ResultCode.Invalid);
        if (queue is null && tables.Queues.Count == QueueTable.Most)
            return new ApplyResult(ResultCode.TooManyQueues);

        if (queue is null)
            tables.Queues.Add(new TaskQueue(command.Name) { Limits = limits });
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
        if (queue.Tasks > 0)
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

    /// <exception cref="InvalidDataException">The limits are invalid.</exception>
    public static TaskQueue QueueOf(QueueMessage message)
    {
        var limits = new QueueLimits
        {
            MaxConcurrent = message.MaxConcurrent,
            MaxPerSecond = message.MaxPerSecond,
            IsPaused = message.Paused,
        };
        return limits.AreValid
            ? new TaskQueue(message.Name) { Limits = limits, Waiting = message.Waiting }
            : throw new InvalidDataException($"Queue {message.Name} of the snapshot has limits that none can have.");
    }
}
