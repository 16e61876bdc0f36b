using System.Text;
using Google.Protobuf;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Store;

/// <summary>
/// A named queue, with its limits and the counts of its tasks. The limits say how many callbacks run at the same time
/// and start per second, in the whole cluster. A <em>slot</em> is the right to run one callback. Only the applier
/// changes a queue. Any thread can read it.
/// </summary>
internal sealed class TaskQueue(string name, int number)
{
    /// <summary>The name of the queue of all tasks without a queue. It has no limits and is not in the table.</summary>
    public const string Default = "default";

    /// <summary>As <see cref="RetriesFromMs"/>: retry.for does not count, because the queue is paused.</summary>
    public const long Stopped = long.MaxValue;

    // Volatile: the whole object is replaced, so that readers see consistent limits.
    private volatile QueueLimits _limits = new();

    // Interlocked: several threads count the tasks of a snapshot.
    private long _tasks;
    private long _running;
    private long _runningRetries;
    private long _failed;
    private long _waiting;
    private long _retriesFromMs;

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

    /// <summary>
    /// The retry.for of its runs counts from this time at the earliest: that of the last resume, 0 if there was none,
    /// or <see cref="Stopped"/>. So a pause and a resume change no task, however many the queue has.
    /// </summary>
    public long RetriesFromMs
    {
        get => Volatile.Read(ref _retriesFromMs);
        set => Volatile.Write(ref _retriesFromMs, value);
    }

    /// <summary>The number of its tasks, including finished ones.</summary>
    public long Tasks => Volatile.Read(ref _tasks);

    /// <summary>The number of slots in use: claimed attempts, and long jobs that workers have.</summary>
    public long Running => Volatile.Read(ref _running);

    /// <summary>How many of the slots in use belong to retries of tasks that have retry.for.</summary>
    public long RunningRetries => Volatile.Read(ref _runningRetries);

    /// <summary>The number of its tasks that have an open failure.</summary>
    public long Failed => Volatile.Read(ref _failed);

    /// <summary>
    /// The number of due runs that are waiting for their turn. The owner reports it at most once a second.
    /// </summary>
    public long Waiting
    {
        get => Volatile.Read(ref _waiting);
        set => Volatile.Write(ref _waiting, value);
    }

    /// <summary>Whether another attempt can be claimed. The rate is not in the log: QueueLimiter keeps it.</summary>
    public bool HasFreeSlot
    {
        get
        {
            var limits = Limits;
            if (limits.IsPaused)
                return false;
            return limits.MaxConcurrent == 0 || Running < limits.MaxConcurrent;
        }
    }

    /// <summary>Stops retry.for in a paused queue, and starts it anew after a resume.</summary>
    public void UpdateRetryTime(long nowMs, ClusterVersion version)
    {
        if (Limits.IsPaused && version.Has(Rule.QueuesStopRetryTime))
            RetriesFromMs = Stopped;
        else if (RetriesFromMs == Stopped)
            RetriesFromMs = nowMs;
    }

    /// <summary>Counts a new task, which has no runs yet.</summary>
    public void CountNew() => Interlocked.Increment(ref _tasks);

    /// <summary>Counts the slots that workers of long jobs have taken, or given up if negative.</summary>
    public void CountWorkers(int slots) => Interlocked.Add(ref _running, slots);

    /// <summary>
    /// Updates the counts after a change of a task. Null means that the task was not in this queue before the change,
    /// or is not afterwards. Each count is written once, so that readers never see half of a change.
    /// </summary>
    public void Count(TaskRecord? before, TaskRecord? after)
    {
        Add(ref _tasks, static task => 1);
        Add(ref _running, task => task.Runs.CountSlots(name));
        Add(ref _runningRetries, static task => HasSlotForRetry(task) ? 1 : 0);
        Add(ref _failed, static task => task.HasFailed ? 1 : 0);

        void Add(ref long sum, Func<TaskRecord, int> count) =>
            Interlocked.Add(ref sum, (after is null ? 0 : count(after)) - (before is null ? 0 : count(before)));
    }

    /// <summary>Whether the task has retry.for, and its run has failed before and holds a slot now.</summary>
    private static bool HasSlotForRetry(TaskRecord task) =>
        task is { Run: { RetrySinceMs: not 0 } run, RetriesForTime: true, Queue: { } queue }
        && run.HoldsSlot(queue.Name);
}

/// <summary>The limits of a queue.</summary>
internal sealed record QueueLimits
{
    public const int MaxConcurrentLimit = 1_000_000;
    public const double MinPerSecondLimit = 0.01;
    public const double MaxPerSecondLimit = 1_000_000;

    /// <summary>The limit of concurrent callbacks. 0 means no limit.</summary>
    public int MaxConcurrent { get; init; }

    /// <summary>The limit of callbacks that start per second. 0 means no limit.</summary>
    public double MaxPerSecond { get; init; }

    /// <summary>Whether no callbacks start and due runs wait.</summary>
    public bool IsPaused { get; init; }

    public bool AreNone => this is { MaxConcurrent: 0, MaxPerSecond: 0, IsPaused: false };

    public bool AreValid => MaxConcurrent is >= 0 and <= MaxConcurrentLimit
        && MaxPerSecond is 0 or (>= MinPerSecondLimit and <= MaxPerSecondLimit);
}
