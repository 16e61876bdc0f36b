using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>What <see cref="IncompleteRuns"/> has found in one task.</summary>
/// <param name="SinceMs">When the trouble began.</param>
/// <param name="IsProblem">False if it is only worth a notice.</param>
internal readonly record struct IncompleteRun(long SinceMs, bool IsProblem)
{
    /// <summary>How many runs of the task are affected. Only a periodic task has more than one.</summary>
    public long Count { get; init; } = 1;

    /// <summary>The last attempt or the skip, or null.</summary>
    public FinishedRun? Last { get; init; }

    /// <summary>Whether the task has got another URL since that attempt began.</summary>
    public bool IsLastAtFormerUrl { get; init; }

    /// <summary>For a retrying run: whether it is paused, or with a worker.</summary>
    public bool IsSuspended { get; init; }

    /// <summary>For a retrying run: whether its task or its queue is paused.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Only for <see cref="IncompleteKind.Paused"/>.</summary>
    public RunPause? Pause { get; init; }

    /// <summary>When the next retry of a task with retry.for is due. long.MaxValue if there is no such retry.</summary>
    public long RetryDueMs { get; init; } = long.MaxValue;

    public IncompleteTraits Traits { get; init; }

    /// <summary>The note that was given when the task was paused, or null.</summary>
    public string? Note { get; init; }

    /// <summary>Whether an action in bulk could change the task. See <see cref="IncompleteFilters.Selects"/>.</summary>
    public bool IsSelected { get; init; }

    /// <summary>Whether the task has an open run. An ended one is the better example.</summary>
    public bool IsOpen { get; init; }

    /// <summary>Status lists the lowest first. Null for the oldest first.</summary>
    public (int Class, long TimeMs)? Rank { get; init; }

    /// <summary>The kind of the problem that explains it, or null.</summary>
    public string? CausedBy { get; init; }
}

/// <summary>Facts about a run that change the advice for its whole family.</summary>
[Flags]
internal enum IncompleteTraits
{
    None = 0,

    /// <summary>A retry in bulk could send the run after its deadline, or although a person has paused it.</summary>
    NeedsDecision = 1,

    PausedByRestore = 2,

    /// <summary>The run waits in a paused queue that its team cannot see.</summary>
    InForeignQueue = 4,

    /// <summary>All slots for the run's host are taken.</summary>
    HostIsFull = 8,

    PastDeadline = 16,

    /// <summary>The run has failed, and its deadline has not passed, or it has no deadline.</summary>
    InTime = 32,

    /// <summary>The run is sent at most once, and the service may have done its work.</summary>
    InDoubt = 64,

    /// <summary>There is no evidence that the service of the retrying run works.</summary>
    ServiceMayBeDown = 128,

    /// <summary>Several tasks have failed at the service of the retrying run since its last success.</summary>
    ServiceFailsNow = 256,

    /// <summary>An open alert is about the task or its family.</summary>
    Alerted = 512,

    /// <summary>The task needs an alert, and the applier had no room for its incident.</summary>
    WithoutIncident = 1024,
}

/// <summary>
/// The runs that status shows as one finding: those of one periodic task, one endpoint or one family. A family is the
/// tasks of one type whose names differ only in ids, such as order/*/cancel. <see cref="IncompleteFamilies"/> fills it
/// during one search, and afterwards nobody changes it.
/// </summary>
internal sealed class IncompleteFamily(IncompletePart part)
{
    private const int MaxNamedTasks = 100;

    /// <summary>If a retry is overdue by more than this, the budget for retries is taken to hold it back.</summary>
    private const long OnTimeMs = 2000;

    private readonly List<FoundTask> _tasks = [];

    // The best example is a run that a person can retry now, and whose error is of its present URL. Among such runs,
    // the latest is the best.
    private (bool HasEnded, bool CanBeSent, bool IsAtPresentUrl, long EndMs) _exampleRank = (false, false, false, -1);

    // The queue of all runs so far. Null before the first run, and empty if they have none or different ones.
    private string? _queue;

    // The same for the kind of their cause.
    private string? _causedBy;

    // The latest failed attempt that has stored a response.
    private FinishedRun? _answered;

    // The earliest RetryDueMs of the runs.
    private long _retryDueMs = long.MaxValue;

    /// <summary>Null for the rest: the entry that sums up all families beyond the limit of the list.</summary>
    public string? Name { get; set; }

    /// <summary>Whether a client selects these tasks with the API's filter "match", and not with "family".</summary>
    public bool IsPattern { get; set; }

    /// <summary>Whether it is one periodic task under its own name.</summary>
    public bool IsSingle { get; set; }

    /// <summary>Whether only the rest counts it. It is returned so that its open alert gets no all-clear.</summary>
    public bool IsUnlisted { get; set; }

    /// <summary>Whether the rest may have further tasks of it.</summary>
    public bool MayHaveMore { get; set; }

    /// <summary>Whether an action in bulk with this name changes some of these tasks, and no other tasks.</summary>
    public bool HasExactFilter { get; set; }

    /// <summary>Whether the name selects the same tasks for that action as a pattern and as a family.</summary>
    public bool MatchSelectsSame { get; set; }

    /// <summary>How many of these tasks an action in bulk could change.</summary>
    public long Selected { get; private set; }

    public IncompletePart Part => part;

    /// <summary>Whether any run is a problem, or would be one without "alert": false.</summary>
    public bool IsProblem { get; private set; }

    public bool IsPeriodic { get; private set; }

    public long Count { get; private set; }

    /// <inheritdoc cref="IncompleteRun.Rank"/>
    public (int Class, long TimeMs) Rank { get; private set; } = (int.MaxValue, 0);

    /// <summary>Null unless a problem of this kind explains all runs.</summary>
    public string? CausedBy => ResponseValue.OrNull(_causedBy ?? "");

    /// <summary>A response that came with the error of the example. In a large outage, most runs store none.</summary>
    public string? Answer => _answered?.Error == Example.Last?.Error ? _answered?.Answer : null;

    /// <summary>How many of the retrying runs are paused.</summary>
    public long Paused { get; private set; }

    /// <summary>Only for <see cref="IncompleteKind.Paused"/>.</summary>
    public PauseTally Pauses { get; } = new();

    /// <summary>Why the runs have failed. Skipped runs have no cause.</summary>
    public CauseTally Causes { get; } = new();

    /// <summary>Null unless all runs have the same queue.</summary>
    public string? Queue => ResponseValue.OrNull(_queue ?? "");

    public long SinceMs { get; private set; } = long.MaxValue;

    public IncompleteTraits Traits { get; private set; }

    public IReadOnlyList<FoundTask> Tasks => _tasks;

    /// <summary>The task that status shows as an example, with its last attempt or skip.</summary>
    public (TaskId Task, FinishedRun? Last, string Endpoint) Example { get; private set; }

    /// <summary>Whether the last attempt of the example went to another URL than its endpoint.</summary>
    public bool IsExampleAtFormerUrl => !_exampleRank.IsAtPresentUrl;

    /// <summary>A family with the runs of all these parts, which have one name.</summary>
    public static IncompleteFamily Join(IEnumerable<IncompleteFamily> parts)
    {
        var joined = new IncompleteFamily(IncompletePart.Problem);
        foreach (var part in parts)
        {
            joined.Name = part.Name;
            joined.IsPattern = part.IsPattern;
            joined.IsSingle = part.IsSingle;
            joined.IsUnlisted = part.IsUnlisted;
            joined.MayHaveMore = part.MayHaveMore;
            joined.Add(part);
        }

        return joined;
    }

    public bool AreRetriesHeldBack(long nowMs) => _retryDueMs < nowMs - OnTimeMs;

    public void Add(TaskId id, EncodedDefinition task, in IncompleteRun run)
    {
        Add(run.Count, run.SinceMs, run.RetryDueMs, run.Traits);
        IsPeriodic = task.Type == TaskType.Periodic;
        IsProblem |= run.IsProblem;
        Selected += run.IsSelected ? 1 : 0;
        Paused += run.IsPaused ? 1 : 0;
        if (run.Pause is { } pause)
            Pauses.Add(pause);
        _queue = Common(_queue, Encoding.UTF8.GetString(task.Queue));
        _causedBy = Common(_causedBy, run.CausedBy ?? "");
        AddRank(run.Rank ?? (0, run.SinceMs));
        AddAnswer(run.Last);

        var endpoint = EndpointUrl.Of(task.Utf8Url);
        if (run.Last is { Status: not RunStatus.Skipped } last)
            Causes.Add(last, run.IsLastAtFormerUrl || last.IsUrlChanged ? "" : endpoint);

        var canBeSent = (run.Traits & (IncompleteTraits.PastDeadline | IncompleteTraits.InDoubt)) == 0;
        var rank = (HasEnded: !run.IsOpen, canBeSent, !run.IsLastAtFormerUrl, run.Last?.EndMs ?? 0);
        if (rank.CompareTo(_exampleRank) > 0)
        {
            _exampleRank = rank;
            Example = (id, run.Last, endpoint);
        }

        if (_tasks.Count < MaxNamedTasks || run.Note is not null)
            Keep(FoundTasks.Of(id, task) with { Detail = run.Note });
    }

    public void Add(IncompleteFamily other, int maxNamed = int.MaxValue)
    {
        Add(other.Count, other.SinceMs, other._retryDueMs, other.Traits);
        IsPeriodic |= other.IsPeriodic;
        IsProblem |= other.IsProblem;
        Selected += other.Selected;
        Paused += other.Paused;
        Pauses.Add(other.Pauses);
        Causes.Add(other.Causes);
        _queue = Common(_queue, other._queue);
        _causedBy = Common(_causedBy, other._causedBy);
        AddRank(other.Rank);
        AddAnswer(other._answered);
        if (other._exampleRank.CompareTo(_exampleRank) > 0)
        {
            _exampleRank = other._exampleRank;
            Example = other.Example;
        }

        foreach (var task in other._tasks.Take(maxNamed))
            Keep(task);
    }

    /// <summary>
    /// Adds a task to the list. A message shows only the first tasks, and people should see why tasks were paused. So a
    /// task goes to the front if no listed task has the same note of a pause (its Detail).
    /// </summary>
    private void Keep(FoundTask task)
    {
        var hasNewNote = task.Detail is not null && !_tasks.Exists(other => other.Detail == task.Detail);
        _tasks.Insert(hasNewNote ? 0 : _tasks.Count, task);
        if (_tasks.Count > MaxNamedTasks)
            _tasks.RemoveAt(MaxNamedTasks);
    }

    private static string? Common(string? one, string? other) =>
        one is null || other is null || one == other ? one ?? other : "";

    private void AddRank((int Class, long TimeMs) rank) => Rank = rank.CompareTo(Rank) < 0 ? rank : Rank;

    private void AddAnswer(FinishedRun? attempt)
    {
        if (attempt is { Answer: not "" } && attempt.EndMs >= (_answered?.EndMs ?? 0))
            _answered = attempt;
    }

    private void Add(long count, long sinceMs, long retryDueMs, IncompleteTraits traits)
    {
        Count += count;
        SinceMs = Math.Min(SinceMs, sinceMs);
        _retryDueMs = Math.Min(_retryDueMs, retryDueMs);
        Traits |= traits;
    }
}

/// <summary>The runs of a family that share a finding.</summary>
internal enum IncompletePart
{
    Problem,

    /// <summary>Runs that need no alert of their own.</summary>
    Notice,

    /// <summary>The runs of tasks with "alert": false.</summary>
    Muted,
    Suspended,
}
