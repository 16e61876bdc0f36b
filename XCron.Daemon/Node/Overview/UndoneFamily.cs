using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.StatusMessages;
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

    /// <summary>The note of its pause, or null.</summary>
    public string? Note { get; init; }

    /// <summary>Whether the filter of its kind selects it. See <see cref="UndoneFilters"/>.</summary>
    public bool IsSelected { get; init; }
}

/// <summary>What changes the advice for a whole family, if one of its runs has it.</summary>
[Flags]
internal enum UndoneTraits
{
    None = 0,

    /// <summary>A retry in bulk could send it after its deadline, or out of a person's pause.</summary>
    NeedsDecision = 1,

    PausedByRestore = 2,

    /// <summary>It waits in a paused queue that its team cannot see.</summary>
    InForeignQueue = 4,

    /// <summary>All places of its host are taken.</summary>
    HostIsFull = 8,

    PastDeadline = 16,

    /// <summary>It has failed, and no deadline of it has passed.</summary>
    InTime = 32,

    /// <summary>It is sent at most once, and its work may be done.</summary>
    InDoubt = 64,
}

/// <summary>The undone runs of one family, endpoint or periodic task. Only its search changes it.</summary>
internal sealed class UndoneFamily(bool isProblem)
{
    private const int MaxNamedTasks = 100;

    /// <summary>A retry that is later than this waits for its budget.</summary>
    private const long OnTimeMs = 2000;

    private readonly List<FoundTask> _tasks = [];

    // The best example is a run that a person can retry now. Then the latest counts.
    private (bool HasEnded, bool CanBeSent, long EndMs) _exampleRank = (false, false, -1);
    private long _retryDueMs = long.MaxValue;

    /// <summary>Null for the one that stands for all families without a place.</summary>
    public string? Name { get; set; }

    /// <summary>Whether the name is a value of the filter match, and not of family.</summary>
    public bool IsPattern { get; set; }

    /// <summary>Whether its name and the filter of its kind select some of its tasks, and no others.</summary>
    public bool HasExactFilter { get; set; }

    /// <summary>How many of its tasks the filter of its kind selects.</summary>
    public long Selected { get; private set; }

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
        Selected += run.IsSelected ? 1 : 0;
        var canBeSent = (run.Traits & (UndoneTraits.PastDeadline | UndoneTraits.InDoubt)) == 0;
        if ((!task.IsRunning, canBeSent, run.Last?.EndMs ?? 0) is var rank && rank.CompareTo(_exampleRank) > 0)
        {
            _exampleRank = rank;
            Example = (task.Id, run.Last, EndpointUrl.Of(task.Definition.Utf8Url));
        }

        if (_tasks.Count < MaxNamedTasks || run.Note is not null)
            Keep(FoundTasks.Of(task.Id, task.Definition) with { Detail = run.Note });
    }

    public void Add(UndoneFamily other, int maxNamed = MaxNamedTasks)
    {
        Add(other.Count, other.SinceMs, other._retryDueMs, other.Traits);
        Selected += other.Selected;
        if (other._exampleRank.CompareTo(_exampleRank) > 0)
        {
            _exampleRank = other._exampleRank;
            Example = other.Example;
        }

        foreach (var task in other._tasks.Take(maxNamed))
            Keep(task);
    }

    /// <summary>A message names only the first tasks, so each new note comes first.</summary>
    private void Keep(FoundTask task)
    {
        var hasNewNote = task.Detail is not null && !_tasks.Exists(other => other.Detail == task.Detail);
        _tasks.Insert(hasNewNote ? 0 : _tasks.Count, task);
        if (_tasks.Count > MaxNamedTasks)
            _tasks.RemoveAt(MaxNamedTasks);
    }

    private void Add(long count, long sinceMs, long retryDueMs, UndoneTraits traits)
    {
        Count += count;
        SinceMs = Math.Min(SinceMs, sinceMs);
        _retryDueMs = Math.Min(_retryDueMs, retryDueMs);
        Traits |= traits;
    }
}

/// <summary>Sorts the runs of one search into families. Not thread-safe.</summary>
internal sealed class UndoneFamilies(bool isByEndpoint)
{
    private const int MaxCounted = 1000;

    private readonly FamilyGroups<Pair> _families =
        new(isByEndpoint ? Grouping.ByEndpoint : Grouping.Merged, MaxCounted);

    private readonly List<(FamilyName Name, Pair Group)> _periodic = [];
    private readonly Pair _others = new();

    public void Add(in TaskFrame task, in UndoneRun run) => (PairOf(task) ?? _others).Of(run.IsProblem).Add(task, run);

    /// <summary>The problems, and then the notices. Call it once.</summary>
    public UndoneFamily[] Take()
    {
        List<(FamilyName Name, Pair Group)> all = [.. _periodic, .. _families.Take()];
        return [.. Take(all, isProblem: true), .. Take(all, isProblem: false)];
    }

    /// <summary>The oldest are named. The last one stands for all others, if there are any.</summary>
    private IEnumerable<UndoneFamily> Take(List<(FamilyName Name, Pair Group)> all, bool isProblem)
    {
        foreach (var (name, pair) in all)
            (pair.Of(isProblem).Name, pair.Of(isProblem).IsPattern) = name;

        var named = isByEndpoint ? MaxCounted : Findings.MaxOfKind;
        var others = _others.Of(isProblem);
        var oldestFirst = all.Select(one => one.Group.Of(isProblem)).Where(static one => one.Count > 0)
            .OrderBy(static one => one.SinceMs).ThenBy(static one => one.Name, StringComparer.Ordinal).ToList();
        foreach (var family in oldestFirst.Skip(named))
            others.Add(family, maxNamed: 1);
        return oldestFirst.Take(named).Concat(others.Count == 0 ? [] : [others]);
    }

    private Pair? PairOf(in TaskFrame task)
    {
        if (task.Definition.Type != TaskType.Periodic)
            return _families.Find(task.Definition);
        if (_periodic.Count == MaxCounted)
            return null;

        _periodic.Add((new(task.Definition.Name, IsPattern: false), new()));
        return _periodic[^1].Group;
    }

    /// <summary>They are merged together, so the first late run of an outage already has the name of all.</summary>
    private sealed class Pair : IFamilyGroup<Pair>
    {
        private readonly UndoneFamily _problem = new(isProblem: true);
        private readonly UndoneFamily _notice = new(isProblem: false);

        public UndoneFamily Of(bool isProblem) => isProblem ? _problem : _notice;

        public void Add(Pair other)
        {
            _problem.Add(other._problem);
            _notice.Add(other._notice);
        }
    }
}
