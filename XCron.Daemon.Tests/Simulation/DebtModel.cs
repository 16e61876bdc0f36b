using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The due times of one task and what each of them owes, by the contract alone. It learns of edits, calendars,
/// dismissals and runs, and never of the times that the product has named.
/// </summary>
/// <param name="expected">The naive cron.</param>
/// <param name="predecessor">Null for a task with a schedule.</param>
internal sealed class DebtModel(ExpectedTimes expected, DebtModel? predecessor)
{
    /// <summary>A larger difference between two clocks is a jump.</summary>
    public const long JumpMs = 10_000;

    /// <summary>A run is claimed a little before its time.</summary>
    private const long AheadMs = 2000;

    private ExpectedSchedule? _schedule;
    private CalendarMessage? _calendar;

    // The due times that are not in Times yet.
    private Queue<(long DueMs, long PlainMs)> _coming = [];

    // The schedule counts from somewhere in between, because clocks differ. So does the watch.
    private (long EarliestMs, long LatestMs) _start;
    private (long EarliestMs, long LatestMs) _watchStart;
    private long _usedPlainMs;
    private long _settledMs;
    private long _plannedMs;

    // A dismissal or a new option may have settled times up to here.
    private long _maySettledMs;

    // With only_latest, a dismissal has stood for the times up to here, also for those that a calendar adds later.
    private long _stoodForMs;

    // The latest debt that such a dismissal has ended. A follower need not owe an earlier time that reaches it later.
    private long _lastEndedMs;

    public DebtModel? Predecessor => predecessor;

    /// <summary>The task as the checker saw it last. Null before its create.</summary>
    public DebtView? View { get; set; }

    /// <summary>Only a task with a schedule has its own.</summary>
    public TaskDefinition Definition { get; private set; } = new();

    public SortedDictionary<long, DueTime> Times { get; } = [];

    /// <summary>The latest due time for which the schedule has opened a run or a row.</summary>
    public long UsedMs { get; private set; }

    /// <summary>The done_within that applies to the task, or 0.</summary>
    public long WithinMs => predecessor is null ? Definition.DoneWithinMs
        : View!.Definition.Format.Split(' ').Length == 2 ? predecessor.WithinMs
        : 0;

    public bool OnlyLatest => predecessor?.OnlyLatest ?? Definition.OnlyLatest;

    /// <summary>Adds the due times that have come.</summary>
    public void GoOnTo(long clockMs)
    {
        while (_coming.TryPeek(out var next) && next.DueMs <= clockMs + AheadMs)
            AddDue(_coming.Dequeue().DueMs, knownMs: 0);
    }

    /// <summary>Follows the create or an edit of a task with a schedule.</summary>
    public void Define(DebtView task, DebtStep step, CalendarMessage? calendar)
    {
        var (before, after) = (Definition, task.Definition);

        // The updates of 0.3 do not have their time.
        var start = task.EditedMs == 0
            ? (0, Math.Max(step.ClockMs, task.NextDueMs - 1))
            : (Math.Min(task.EditedMs, step.AtMs), Math.Max(task.EditedMs, LatestKnownMs()));
        Definition = after;
        if (before.DoneWithinMs == 0 && after.DoneWithinMs != 0)
            _watchStart = View is null ? default : start;
        if (View is null || (before.Format, before.Timezone) != (after.Format, after.Timezone))
        {
            EndSchedule(task.EditedMs, step);
            _schedule = new ExpectedSchedule(after, expected, task.NextDueMs);

            // An interval starts with a whole second.
            _start = (start.Item1, start.Item2 + (_schedule.IsInterval ? 1000 : 0));
            _calendar = calendar;
            _coming = new(_schedule.By(calendar).Where(time => time.DueMs > _start.EarliestMs));
            while (_coming.TryPeek(out var next) && next.DueMs <= step.ClockMs + AheadMs)
                AddDue(_coming.Dequeue().DueMs, step.AtMs);
        }
    }

    /// <summary>Follows a change of done_within or only_latest, also one that the task inherits.</summary>
    public void Watch(long formerWithinMs, bool wasOnlyLatest, DebtStep step)
    {
        if (WithinMs == 0)
            (_settledMs, _plannedMs, _lastEndedMs) = (0, 0, 0);
        _maySettledMs = Math.Max(_maySettledMs, View is null ? 0 : step.ClockMs + AheadMs);
        if (wasOnlyLatest && !OnlyLatest)
            ForgetAllButOldest(step.ClockMs);
        if (!wasOnlyLatest && OnlyLatest)
            ForgetStatesAfterOldest();
        var outstanding = View!.Outstanding.Select(static debt => debt.ScheduledMs).ToHashSet();
        foreach (var time in Times.Values)
        {
            if (WithinMs == 0)
                (time.Owes, time.IsDismissed, time.WasOutstanding, time.IsCounted) = (Surety.No, false, false, false);
            else if (predecessor is null && formerWithinMs == 0)
                Owe(time, step.AtMs);
            else if (predecessor is null && !outstanding.Contains(time.Ms))
                (time.Deadline, time.KnownMs) = ((time.Ms + WithinMs, time.Ms + WithinMs), step.AtMs);
            time.IsCounted &= !OnlyLatest;
        }
    }

    /// <summary>The times that the schedule has not used yet are those of the new calendar.</summary>
    public void ChangeCalendar(CalendarMessage calendar, DebtStep step)
    {
        // The newest time that only_latest has kept can be on a day that is now off.
        if (OnlyLatest)
            ForgetAllButOldest(step.ClockMs);
        _calendar = calendar;
        var times = _schedule!.By(calendar);
        var due = times.Select(static time => time.DueMs).ToHashSet();
        foreach (var time in Times.Values.Where(time => !time.IsShown && !due.Contains(time.Ms)))
            (time.IsDue, time.OffSinceMs) = (Surety.Maybe, Math.Min(time.OffSinceMs, step.AtMs));

        // A time is not due again for a run that has already moved away from it.
        var unused = times.Where(time => time.PlainMs > _usedPlainMs).Select(static time => time.DueMs).ToHashSet();
        foreach (var time in Times.Values.Where(time => time.Ms > UsedMs && !unused.Contains(time.Ms)))
            time.IsDue = Surety.Maybe;

        var usedMs = Math.Max(UsedMs, due.Contains(View!.QueuedMs) ? View.QueuedMs : 0);
        _coming = new(times.Where(time => time.PlainMs > _usedPlainMs && time.DueMs > usedMs));
        while (_coming.TryPeek(out var next) && next.DueMs <= step.ClockMs + AheadMs)
        {
            // A time from before the schedule can be one that an edit has kept.
            if (_coming.Dequeue().DueMs > _start.EarliestMs || _schedule.Moves || Times.ContainsKey(next.DueMs))
                AddDue(next.DueMs, step.AtMs);
        }

        // A run that moves to before one that has started can be recorded as skipped.
        foreach (var (dueMs, _) in times.Where(time => time.DueMs <= usedMs))
        {
            if (Times.TryGetValue(dueMs, out var time))
                time.OffSinceMs = long.MaxValue;
            else if (_schedule.Moves)
                Owe(Times[dueMs] = new DueTime(dueMs) { IsDue = Surety.Maybe }, step.AtMs);
        }
    }

    /// <summary>Notes that the history has these times, as a run or in a row.</summary>
    public void Show(long firstMs, long lastMs, bool isFromSchedule)
    {
        // The times that have moved to a run are used with it, wherever a later calendar puts them.
        if (isFromSchedule && _schedule!.Moves)
            _usedPlainMs = Math.Max(_usedPlainMs, _schedule.By(_calendar).FindLast(one => one.DueMs <= lastMs).PlainMs);
        if (isFromSchedule)
            UsedMs = Math.Max(UsedMs, lastMs);
        Times.TryAdd(firstMs, new DueTime(firstMs));
        foreach (var time in firstMs == lastMs ? [Times[firstMs]] : Between(firstMs, lastMs))
            time.IsShown = true;
    }

    public IEnumerable<DueTime> Between(long firstMs, long lastMs) =>
        Times.Values.SkipWhile(time => time.Ms < firstMs).TakeWhile(time => time.Ms <= lastMs);

    /// <summary>Whether the time is a debt now.</summary>
    public Surety Owes(DueTime time) =>
        time.IsCounted ? Min(time.Owes, time.IsDue)
        : time.HasSucceeded || time.IsDismissed || time.Ms <= Math.Max(_settledMs, _plannedMs) ? Surety.No
        : Min(time.Owes, time.IsDue);

    /// <summary>Follows a success. Returns the debts that it has paid, each with how sure it is.</summary>
    public List<(DueTime Time, Surety Owed)> Succeed(long scheduledMs, long endMs, long clockMs)
    {
        var isForAll = WithinMs != 0 && OnlyLatest;
        List<(DueTime Time, Surety Owed)> paid =
        [
            .. Between(isForAll ? 0 : scheduledMs, scheduledMs)
                .Select(time => (time, Owed: time.IsCounted ? Min(Owes(time), Surety.Maybe) : Owes(time)))
                .Where(static debt => debt.Owed != Surety.No),
        ];
        Times[scheduledMs].HasSucceeded = true;
        if (isForAll)
        {
            // A success that is newer than all earlier ones is passed on, also if it is that of an extra run.
            if (scheduledMs > _settledMs)
            {
                var own = new DueTime(scheduledMs) { Deadline = (scheduledMs + WithinMs, scheduledMs + WithinMs) };
                paid.Add((own, scheduledMs > Math.Max(_maySettledMs, _plannedMs) ? Surety.Yes : Surety.Maybe));
            }

            // A run that a wrong clock has sent early stands for no time that comes after its end.
            _settledMs = Math.Max(_settledMs, scheduledMs > endMs + JumpMs ? endMs : scheduledMs);
            if (paid.Exists(debt => debt.Time == Times.GetValueOrDefault(debt.Time.Ms)))
                ForgetAllButNewest(clockMs);
        }

        return paid;
    }

    /// <summary>The predecessor has succeeded, and has paid these debts with it.</summary>
    public void Inherit(FinishedRun success, List<(DueTime Time, Surety Owed)> paid, long atMs)
    {
        if (WithinMs == 0 || paid.Count == 0)
            return;

        // If the sender's clock is behind, the new debt can have a deadline that has passed. With only_latest, the
        // task then drops its outstanding debt for the new one, which is outstanding only after the next watch.
        if (OnlyLatest && success.EndMs + JumpMs < atMs)
        {
            foreach (var other in Times.Values)
                other.KnownMs = Math.Max(other.KnownMs, atMs);
        }

        Times.TryAdd(success.ScheduledMs, new DueTime(success.ScheduledMs));
        var time = Times[success.ScheduledMs];

        // A follower that has forgotten its own success sends the run again.
        time.HasSucceeded &= RemembersSuccess(time);
        time.IsDismissed |= View!.Rows.Any(row =>
            row is { IsDismissed: true, Status: not RunStatus.Skipped } && row.ScheduledMs == time.Ms);
        var earliestMs = paid.Min(static debt => debt.Time.Deadline.EarliestMs);
        var latestMs = paid.Max(static debt => debt.Time.Deadline.LatestMs);

        // A deadline that has passed is replaced.
        long[] deadlines =
        [
            .. new[] { earliestMs, latestMs, Math.Clamp(success.EndMs + 1, earliestMs, latestMs) }
                .Select(deadlineMs => deadlineMs > success.EndMs ? deadlineMs : success.EndMs + WithinMs),
            .. Owes(time) == Surety.No ? [] : new[] { time.Deadline.EarliestMs, time.Deadline.LatestMs },
        ];
        (time.IsDue, time.KnownMs, time.Deadline) = (Surety.Yes, atMs, (deadlines.Min(), deadlines.Max()));
        time.Owes = (Surety)Math.Max((int)time.Owes, paid.Max(static debt => (int)debt.Owed));
        if (time.Ms < _lastEndedMs)
            Doubt([time]);
    }

    public void Dismiss(DismissRun dismissal, DebtStep step)
    {
        if (WithinMs == 0)
            return;
        _maySettledMs = Math.Max(_maySettledMs, Math.Max(dismissal.UntilMs, step.ClockMs + AheadMs));
        if (dismissal.UntilMs != 0)
        {
            if (OnlyLatest && Between(0, dismissal.UntilMs).Any(time => Owes(time) != Surety.No))
                ForgetAllButNewest(step.ClockMs);
            _settledMs = Math.Max(_settledMs, Math.Min(dismissal.NowMs, Math.Max(dismissal.UntilMs, _plannedMs)));
            Doubt(Between(dismissal.NowMs, Math.Min(_plannedMs, step.ClockMs + AheadMs)));
            _plannedMs = dismissal.UntilMs > dismissal.NowMs ? dismissal.UntilMs : 0;

            // The times that are only counted end together.
            if (View!.Older.UntilMs <= _settledMs)
                Times.Values.ToList().ForEach(static time => time.IsCounted = false);
        }
        else if (step.Dismissed > 0 && Times.TryGetValue(dismissal.ScheduledMs, out var time))
        {
            // The dismissal of a time that the ledger does not list only marks its run.
            var endsAll = (View!.Owed.Any() || dismissal.Owed is not null) && !step.Tasks[0].Owed.Any();
            if (OnlyLatest ? time.Ms != View.Owed.FirstOrDefault() && !endsAll : Owes(time) == Surety.No)
            {
                Doubt([time]);
                return;
            }

            time.IsDismissed = true;
            if (OnlyLatest)
            {
                // It stands for all times that have come. A follower can have got a later one.
                _settledMs = Math.Max(_settledMs, time.Ms);
                _stoodForMs = step.ClockMs + AheadMs;
                var last = Between(time.Ms, _stoodForMs).LastOrDefault(later => Owes(later) != Surety.No);
                _lastEndedMs = Math.Max(_lastEndedMs, last?.Ms ?? 0);
                Doubt(Between(time.Ms, _stoodForMs));
            }
        }
    }

    /// <summary>The times that only a wrong clock had reached become debts again when they come.</summary>
    public void CorrectClock(long nowMs, long atMs)
    {
        foreach (var time in Between(nowMs + 1, long.MaxValue))
        {
            ForgetState(time);
            time.WasReachedEarly = true;
            time.KnownMs = Math.Max(time.KnownMs, atMs);

            // A task that has forgotten an early success can owe and send that time again.
            if (time.HasSucceeded && !RemembersSuccess(time))
                (time.HasSucceeded, time.Owes) = (false, Min(time.Owes, Surety.Maybe));
        }

        // The task may owe the times again that only the wrong clock had settled.
        Doubt(Between(nowMs + 1, _settledMs));
        _settledMs = Math.Min(_settledMs, nowMs);
    }

    /// <summary>
    /// The product has moved the schedule to the past, because its only clock was set back. It cannot tell that from a
    /// correction, so it may use and owe the times in between.
    /// </summary>
    public void FollowWrongClock(long nextDueMs, long atMs)
    {
        foreach (var (dueMs, _) in _schedule!.By(_calendar).Where(time => time.DueMs >= nextDueMs && time.DueMs < atMs))
        {
            Times.TryAdd(dueMs, new DueTime(dueMs));
            if (Times[dueMs] is not { IsDue: Surety.No } time)
                continue;
            (time.IsDue, time.Owes) = (Surety.Maybe, WithinMs == 0 ? Surety.No : Surety.Maybe);
            (time.Deadline, time.KnownMs) = ((dueMs + WithinMs, dueMs + WithinMs), atMs);
        }

        // A dismissal that was meant for the future stays.
        _plannedMs = _plannedMs > atMs ? _plannedMs : 0;
        Doubt(Between(nextDueMs, atMs));
        (_maySettledMs, _settledMs) = (Math.Max(_maySettledMs, atMs), Math.Min(_settledMs, nextDueMs - 1));
    }

    /// <summary>The earlier release kept no rows for missed times.</summary>
    public void Raise(long clockMs)
    {
        foreach (var time in Between(0, clockMs).Where(static time => time.IsDue == Surety.Yes))
            time.IsDue = Surety.Maybe;
    }

    private static Surety Min(Surety one, Surety other) => one < other ? one : other;

    private static void Doubt(IEnumerable<DueTime> times)
    {
        foreach (var time in times)
            time.Owes = Min(time.Owes, Surety.Maybe);
    }

    /// <summary>With only_latest, a task does not keep the later times.</summary>
    private void ForgetAllButOldest(long clockMs) =>
        Doubt([.. Between(0, clockMs + AheadMs).Where(time => Owes(time) != Surety.No).Skip(1)]);

    /// <summary>When only_latest is switched on, a later time that is named again is a new debt.</summary>
    private void ForgetStatesAfterOldest() =>
        Times.Values.SkipWhile(time => Owes(time) == Surety.No).Skip(1).ToList().ForEach(ForgetState);

    /// <summary>If only the oldest time ends, a later one takes its place. The ones in between were not kept.</summary>
    private void ForgetAllButNewest(long clockMs) =>
        Doubt([.. Between(0, clockMs).Where(time => Owes(time) != Surety.No).SkipLast(1)]);

    private bool RemembersSuccess(DueTime time) =>
        View!.Rows.Any(row => row.Status == RunStatus.Ok && row.ScheduledMs == time.Ms);

    private long LatestKnownMs() => View is null ? 0 : View.Rows.Select(static row => row.LastScheduledMs)
        .Concat(View.Open.Select(static run => run.ScheduledMs)).Append(View.QueuedMs).Append(UsedMs).Max();

    /// <summary>The times of the old schedule that had come stay due.</summary>
    private void EndSchedule(long editedMs, DebtStep step)
    {
        // Only a wrong clock can have reached these.
        foreach (var time in Times.Values.Where(time => time.Ms >= step.AtMs + (time.WasReachedEarly ? 0 : AheadMs)))
            time.IsDue = Min(time.IsDue, Surety.Maybe);

        var clockMs = step.ClockMs;
        foreach (var time in Times.Values.Where(time => time.Ms > editedMs && !time.IsShown))
            time.IsDue = time.Ms == View!.QueuedMs ? time.IsDue : time.Ms <= clockMs ? Surety.Maybe : Surety.No;

        // The edit can count as earlier than a change of the calendar that was written while it was on its way.
        foreach (var time in Times.Values.Where(time => time.AddedMs + AheadMs >= editedMs && !time.IsShown))
            time.IsDue = Min(time.IsDue, Surety.Maybe);
    }

    private void AddDue(long dueMs, long knownMs)
    {
        Times.TryAdd(dueMs, new DueTime(dueMs));
        var time = Times[dueMs];
        var isDue = dueMs > _start.LatestMs ? Surety.Yes : Surety.Maybe;
        var wasOff = time.OffSinceMs != long.MaxValue;
        time.OffSinceMs = long.MaxValue;
        if (isDue <= time.IsDue)
            return;

        var isNew = time.IsDue == Surety.No;
        (time.IsDue, time.KnownMs, time.AddedMs) = (isDue, knownMs, knownMs);
        if (isNew)
            Owe(time, knownMs);

        // A day that was off in between comes back as a new debt.
        if (wasOff)
            ForgetState(time);
    }

    private void ForgetState(DueTime time)
    {
        if (!time.IsDismissed && !time.WasOutstanding)
            return;
        time.Owes = time.IsDismissed ? Min(time.Owes, Surety.Maybe) : time.Owes;
        var deadlineMs = time.Ms + WithinMs;
        time.Deadline = (Math.Min(time.Deadline.EarliestMs, deadlineMs), Math.Max(time.Deadline.LatestMs, deadlineMs));
        (time.IsDismissed, time.WasOutstanding) = (false, false);
    }

    private void Owe(DueTime time, long knownMs)
    {
        time.Owes = WithinMs == 0 || time.Ms <= _watchStart.EarliestMs ? Surety.No
            : time.Ms <= Math.Max(_watchStart.LatestMs, _stoodForMs) ? Surety.Maybe
            : Surety.Yes;
        (time.Deadline, time.KnownMs) = ((time.Ms + WithinMs, time.Ms + WithinMs), knownMs);
    }
}

/// <summary>What the checker knows of one scheduled time of a task.</summary>
internal sealed class DueTime(long ms)
{
    public long Ms => ms;

    /// <summary>Whether the schedule has it. For a follower, whether a success has passed it on.</summary>
    public Surety IsDue { get; set; }

    /// <summary>Whether it came while the task was watched.</summary>
    public Surety Owes { get; set; }

    public (long EarliestMs, long LatestMs) Deadline { get; set; }

    /// <summary>When a log entry last changed what it owes.</summary>
    public long KnownMs { get; set; }

    /// <summary>When a calendar or a schedule made it due after it had passed; 0 if it simply came.</summary>
    public long AddedMs { get; set; }

    /// <summary>When a calendar took it away before it had a run; the maximum if none did.</summary>
    public long OffSinceMs { get; set; } = long.MaxValue;

    /// <summary>Whether the task has had a run or a row for it.</summary>
    public bool IsShown { get; set; }

    /// <summary>Whether it was still to come when a clock that had passed it was corrected.</summary>
    public bool WasReachedEarly { get; set; }

    public bool HasSucceeded { get; set; }

    public bool IsDismissed { get; set; }

    public bool WasOutstanding { get; set; }

    /// <summary>Whether it is one of the older times, for which the task has no room.</summary>
    public bool IsCounted { get; set; }

    public override string ToString() => $"{ms} ({DateTimeOffset.FromUnixTimeMilliseconds(ms):MM-dd HH:mm:ss})";
}

/// <summary>The contract leaves a few cases open, such as a due time between the clocks of two nodes.</summary>
internal enum Surety
{
    No,
    Maybe,
    Yes,
}
