using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Which due times a task certainly owes, by its definitions, its calendar, its successes and the dismissals that were
/// accepted. It reads no ledger.
/// </summary>
internal sealed class OrderModel(DebtView created, OrderModel? predecessor)
{
    // For each dismissal, whether the task was in order then.
    private readonly Dictionary<long, bool> _dismissed = [];
    private (long Ms, bool WasInOrder) _until;
    private long[] _due = [];

    // The due times up to this one are owed or settled. Later ones still depend on the schedule and the calendar.
    private long _passedMs = created.EditedMs;

    public DebtView View { get; set; } = created with { Open = [], Rows = [] };

    public TaskDefinition Definition { get; set; } = created.Definition;

    public OrderModel? Predecessor => predecessor;

    public List<OrderModel> Followers { get; } = [];

    public bool IsInOrder => Definition.InOrder;

    public string[] Needs => Definition.Needs.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    public SortedSet<long> Owed { get; } = [];

    public HashSet<long> Succeeded { get; } = [];

    /// <summary>The times for which the schedule has opened a run.</summary>
    public HashSet<long> Begun { get; } = [];

    /// <summary>The times that have had a run of any kind, also one by hand.</summary>
    public HashSet<long> WithRun { get; } = [];

    /// <summary>The times whose latest attempt began in order.</summary>
    public HashSet<long> Insisted { get; } = [];

    /// <summary>The times that a person has asked for, and not dismissed since.</summary>
    public HashSet<long> Asked { get; } = [];

    /// <summary>The times that have ended for good, at least once.</summary>
    public HashSet<long> GivenUp { get; } = [];

    /// <summary>When something last happened to it, other than a deadline.</summary>
    public long ChangedMs { get; set; }

    public long FirstUnsettledMs => Owed.Concat(Coming.Where(timeMs => !IsSettled(timeMs)).Take(1))
        .Append(long.MaxValue).Min();

    /// <summary>Itself and the steps before it.</summary>
    public IEnumerable<OrderModel> Up => predecessor?.Up.Prepend(this) ?? [this];

    /// <summary>Itself and the steps after it.</summary>
    public IEnumerable<OrderModel> Down => Followers.SelectMany(static step => step.Down).Prepend(this);

    private IEnumerable<long> Coming => Definition.MaxRuns != 0 && Begun.Count >= Definition.MaxRuns
        ? []
        : _due.Where(timeMs => timeMs > _passedMs);

    public bool IsSettled(long timeMs) => Succeeded.Contains(timeMs) || IsDismissed(timeMs);

    public bool IsDismissed(long timeMs) => timeMs <= _until.Ms || _dismissed.ContainsKey(timeMs);

    public bool WasDismissedInOrder(long timeMs) =>
        (timeMs <= _until.Ms && _until.WasInOrder) || _dismissed.GetValueOrDefault(timeMs);

    public void Plan(ExpectedTimes expected, CalendarMessage? calendar) => _due = predecessor is not null ? [] :
    [
        .. new ExpectedSchedule(Definition, expected, 0).By(Definition.Calendar == "" ? null : calendar)
            .Select(static time => time.DueMs),
    ];

    /// <summary>The schedule has reached a time. Returns the due times on the way.</summary>
    public long[] PassTo(long lastMs)
    {
        long[] passed = [.. Coming.TakeWhile(timeMs => timeMs <= lastMs)];
        Owed.UnionWith(passed.Where(timeMs => IsInOrder || !IsSettled(timeMs)));
        _passedMs = Math.Max(_passedMs, lastMs);
        return passed;
    }

    /// <summary>A clock that was ahead is corrected, and the schedule goes on from this time.</summary>
    public void Rewind(long nextMs)
    {
        _passedMs = Math.Min(_passedMs, nextMs - 1);
        Owed.RemoveWhere(timeMs => timeMs >= nextMs && !Begun.Contains(timeMs));
    }

    public void Dismiss(DismissRun dismissal, long count)
    {
        if (dismissal.UntilMs != 0)
            ReplaceUntil(dismissal.UntilMs, dismissal.NowMs);
        else if (count > 0)
            _dismissed[dismissal.ScheduledMs] = IsInOrder;
        if (IsInOrder && count > 0)
            Asked.RemoveWhere(timeMs => timeMs == dismissal.ScheduledMs || timeMs <= dismissal.UntilMs);
    }

    /// <summary>Hands the times that are settled to the next steps.</summary>
    public void PassOn(Func<OrderModel, bool> isNeeded)
    {
        foreach (var timeMs in Owed.Where(IsSettled).ToArray())
        {
            Owed.Remove(timeMs);
            foreach (var next in Followers.Where(next => next.Takes(timeMs)))
            {
                // What a step has done ahead of its turn was an extra run, which the steps after it do not owe.
                if (!next.Succeeded.Contains(timeMs) && (next.IsInOrder || !next.IsDismissed(timeMs))
                    && (!IsDismissed(timeMs) || next.IsInOrder || next.Down.Any(isNeeded)))
                    next.Owed.Add(timeMs);
            }
        }
    }

    /// <summary>
    /// A later until takes back only what has not come yet. A time with a run has come, if only by a clock that was
    /// ahead.
    /// </summary>
    private void ReplaceUntil(long untilMs, long nowMs)
    {
        var former = _until;
        _until = (Math.Max(untilMs, Math.Min(former.Ms, nowMs)), IsInOrder);
        foreach (var timeMs in WithRun.Where(timeMs => timeMs > _until.Ms && timeMs <= former.Ms))
            _dismissed.TryAdd(timeMs, former.WasInOrder);
    }

    private bool Takes(long timeMs) => Definition.EndAtMs == 0 || timeMs <= Definition.EndAtMs;
}
