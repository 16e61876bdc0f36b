using System.Text;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>What <see cref="UndoneRuns"/> has found in one task.</summary>
/// <param name="SinceMs">When the trouble began.</param>
/// <param name="IsProblem">False if it is only worth a notice.</param>
internal readonly record struct UndoneRun(long SinceMs, bool IsProblem)
{
    /// <summary>Only a periodic task has more than one.</summary>
    public long Count { get; init; } = 1;

    /// <summary>The last attempt or the skip, or null.</summary>
    public FinishedRun? Last { get; init; }

    /// <summary>When its next retry with retry.for is due, or the maximum.</summary>
    public long RetryDueMs { get; init; } = long.MaxValue;

    public UndoneTraits Traits { get; init; }
}

/// <summary>What changes the advice for a whole family, if one of its runs has it.</summary>
[Flags]
internal enum UndoneTraits
{
    None = 0,
    HasDeadline = 1,
    PausedByRestore = 2,

    /// <summary>It waits in a paused queue that its team cannot see.</summary>
    InForeignQueue = 4,

    /// <summary>All places of its host are taken.</summary>
    HostIsFull = 8,
}

/// <summary>The undone runs of one family, endpoint or periodic task. Only its search changes it.</summary>
internal sealed class UndoneFamily(string? name, bool isProblem)
{
    private const int MaxNamedTasks = 100;

    /// <summary>A retry that is later than this waits for its budget.</summary>
    private const long OnTimeMs = 2000;

    private readonly List<FoundTask> _tasks = [];

    // A run that has ended is a better example than one that is being retried. Then the latest counts.
    private (bool HasEnded, long EndMs) _exampleRank = (false, -1);
    private long _retryDueMs = long.MaxValue;

    /// <summary>Null for the one that stands for all families without a place.</summary>
    public string? Name => name;

    public bool IsProblem => isProblem;

    public bool IsPeriodic { get; private set; }

    public long Count { get; private set; }

    public long SinceMs { get; private set; } = long.MaxValue;

    public UndoneTraits Traits { get; private set; }

    public IReadOnlyList<FoundTask> Tasks => _tasks;

    /// <summary>The task that speaks for the others, with its last attempt or skip.</summary>
    public (TaskId Task, FinishedRun? Last, string Endpoint) Example { get; private set; }

    public bool AreRetriesHeldBack(long nowMs) => _retryDueMs < nowMs - OnTimeMs;

    public void Add(in TaskFrame task, in UndoneRun run)
    {
        Add(run.Count, run.SinceMs, run.RetryDueMs, run.Traits);
        IsPeriodic = task.Definition.Type == TaskType.Periodic;
        if ((!task.IsRunning, run.Last?.EndMs ?? 0) is var rank && rank.CompareTo(_exampleRank) > 0)
            (_exampleRank, Example) = (rank, (task.Id, run.Last, EndpointUrl.Of(task.Definition.Utf8Url)));
        if (_tasks.Count < MaxNamedTasks)
            _tasks.Add(FoundTasks.Of(task.Id, task.Definition));
    }

    public void Add(UndoneFamily other)
    {
        Add(other.Count, other.SinceMs, other._retryDueMs, other.Traits);
        if (other._exampleRank.CompareTo(_exampleRank) > 0)
            (_exampleRank, Example) = (other._exampleRank, other.Example);
        _tasks.AddRange(other._tasks.Take(Math.Min(1, MaxNamedTasks - _tasks.Count)));
    }

    private void Add(long count, long sinceMs, long retryDueMs, UndoneTraits traits)
    {
        Count += count;
        SinceMs = Math.Min(SinceMs, sinceMs);
        _retryDueMs = Math.Min(_retryDueMs, retryDueMs);
        Traits |= traits;
    }
}

/// <summary>Sorts the problems, or the notices, of one search into families. Not thread-safe.</summary>
internal sealed class UndoneFamilies(bool isProblem, bool isByEndpoint)
{
    private const int MaxCounted = 1000;

    private readonly Dictionary<string, UndoneFamily> _families = new(StringComparer.Ordinal);
    private readonly List<UndoneFamily> _periodic = [];
    private readonly UndoneFamily _others = new(null, isProblem);
    private readonly byte[] _bytes = new byte[Family.MaxBytes];
    private readonly char[] _letters = new char[Family.MaxBytes];

    public void Add(in TaskFrame task, in UndoneRun run) => FamilyOf(task).Add(task, run);

    /// <summary>The oldest are named. The last one stands for all others, if there are any. Call it once.</summary>
    public IEnumerable<UndoneFamily> Take()
    {
        var named = isByEndpoint ? MaxCounted : Findings.MaxOfKind;
        var oldestFirst = _periodic.Concat(_families.Values)
            .OrderBy(static one => one.SinceMs).ThenBy(static one => one.Name, StringComparer.Ordinal).ToList();
        foreach (var family in oldestFirst.Skip(named))
            _others.Add(family);
        return oldestFirst.Take(named).Concat(_others.Count == 0 ? [] : [_others]);
    }

    private UndoneFamily FamilyOf(in TaskFrame task)
    {
        var hasRoom = _families.Count + _periodic.Count < MaxCounted;
        if (task.Definition.Type == TaskType.Periodic)
        {
            if (hasRoom)
                _periodic.Add(new(task.Definition.Name, isProblem));
            return hasRoom ? _periodic[^1] : _others;
        }

        var bytes =
            isByEndpoint ? EndpointUrl.Write(task.Definition.Utf8Url, _bytes) : task.Definition.WriteFamily(_bytes);
        var name = _letters.AsSpan(0, Encoding.UTF8.GetChars(bytes, _letters));
        var byName = _families.GetAlternateLookup<ReadOnlySpan<char>>();
        return byName.TryGetValue(name, out var family) ? family
            : hasRoom ? byName[name] = new(name.ToString(), isProblem)
            : _others;
    }
}
