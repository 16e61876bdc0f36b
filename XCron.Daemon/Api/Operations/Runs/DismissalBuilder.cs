using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Makes the command that dismisses times of one task, for dismissRun, its dry run and changeTasks. The state has no
/// time zones, so the command carries the due times that the ledger does not list yet.
/// </summary>
internal sealed class DismissalBuilder
{
    /// <summary>
    /// A command's NextOwedMs says when the task is next checked for new debts. A time long past means at once.
    /// </summary>
    private const long AtOnceMs = 1;

    /// <summary>As NextOwedMs, 0 keeps the value that the ledger has.</summary>
    private const long UnchangedMs = 0;

    private const int MaxDueTimes = 32;

    private readonly StateAccess _state;
    private readonly TaskRecord _task;

    // Null unless the task is watched and has a next due time.
    private readonly DueTimes? _due;

    public DismissalBuilder(StateAccess state, ApiSettings settings, TaskRecord task, DismissalRequest wish)
    {
        var nowMs = state.NowMs;
        _state = state;
        task = CalendarPlanner.AsReplanned(task, state.Tasks.Calendars, nowMs);
        _task = task;
        _due = task is { IsWatched: true, NextDueMs: not 0 }
            ? new ScheduleCache().FindDueTimes(task, state.Tasks.Calendars)
            : null;

        var view = state.ViewOf(task);
        var givenMs = Math.Max(wish.ScheduledMs, wish.UntilMs);
        var times = new ScheduledTimes(state, view);

        // A person gives whole seconds, so look up the exact time that is meant. It is null if the task has no such
        // time, and for an until in the future, which is taken as it is.
        var foundMs = wish.UntilMs > nowMs ? null : times.Find(givenMs);
        var timeMs = foundMs ?? givenMs;
        Command = new DismissRun
        {
            TaskId = task.Id.Value,
            Revision = task.Revision,
            ScheduledMs = wish.ScheduledMs == 0 ? 0 : timeMs,
            UntilMs = wish.UntilMs == 0 ? 0 : timeMs,
            NowMs = nowMs,

            // The ledger of a paused task lists a time only at its deadline, but a person can dismiss it earlier.
            Owed = DebtPlanner.Register(task, _due, nowMs),
            RunsFollowers = wish.RunsFollowers,
        };
        Check = new DismissalCheck(state, view, Command);

        // With in_order, a full ledger lists only the oldest debts. The dismissal makes room in it, so the next
        // times must be listed at once.
        Command.NextOwedMs = task.Ordering.ListsOldestDebts ? AtOnceMs : NextDueAfter(nowMs);
        Command.ExpireAtMs = settings.ExpireAtMs(nowMs);

        // Ahead says that the schedule has not reached the dismissed time, so the log must first make it a debt.
        Command.Ahead = foundMs is not null && Check.IsAhead(wish.Skips);

        // A new until also replaces an earlier until that reaches into the future. The command lists the future times
        // that are dismissed from now on, because some followers owe them.
        var changesFutureTimes = Command.UntilMs != 0 && Math.Max(Command.UntilMs, view.DismissedUntilMs) > nowMs;
        if (changesFutureTimes)
            Command.Coming = DebtPlanner.RegisterComing(task, _due, nowMs, Command.UntilMs);

        Command.Due = PausedTimes.Dismiss(state, task, Command);

        var skipsUnknownTime = foundMs is null && wish is { Skips: true, UntilMs: 0 };
        Error = skipsUnknownTime ? times.NoSuchTime(givenMs) : Check.Refuse(wish.Skips);
    }

    public DismissRun Command { get; }

    public DismissalCheck Check { get; }

    /// <summary>Null if the command may be sent.</summary>
    public ApiError? Error { get; }

    /// <summary>The times that the command would dismiss, as far as the task lists them one by one.</summary>
    public List<TimeView> Times => field ??= [.. ListedTimes.Concat(ScheduledDue)];

    private IEnumerable<TimeView> ListedTimes =>
        View.Unsettled.Where(time => View.IsOneTime || Check.Covers(time.ScheduledMs));

    /// <summary>The first of the times that the command takes out of the schedule.</summary>
    private IEnumerable<TimeView> ScheduledDue => Command.Due switch
    {
        { IsLater: true } => [View.At(Command.ScheduledMs)],
        { Skipped: { } skipped } =>
            PausedTimes.Of(_state, View).TakeWhile(time => time.ScheduledMs <= skipped.LastMs).Take(MaxDueTimes),
        _ => [],
    };

    private TaskRunsView View => field ??= _state.ViewOf(DebtRules.AddDebts(_task, Command.Owed));

    /// <summary>What the command would do with these times.</summary>
    public DismissResult Predict()
    {
        var ended = Times.Count(static time => time.Debt is { State: DebtState.Outstanding });
        var count = Command.Due?.Skipped is { } skipped ? ListedTimes.Count() + skipped.Count : Times.Count;
        return new()
        {
            Dismissed = Math.Max(count, Command.Ahead ? 1 : 0), Outstanding = View.OutstandingCount - ended,
        };
    }

    /// <summary>
    /// Corrects the counts that the log returns. A task with in_order lists its oldest debts and only counts the later
    /// ones (Owed.Later), so the log does not know their times. If Monday and Tuesday are only counted and until is
    /// Monday, the log reports both as dismissed, although Tuesday is still outstanding.
    /// </summary>
    public DismissResult Correct(DismissResult result)
    {
        var hasCountedDebts = Command is { UntilMs: not 0, Owed.Later: > 0 };

        // The log has ended the counted debts too if it reports more than their number, and nothing as outstanding.
        // Those after until whose done_within has passed are in fact still outstanding.
        var hasEndedCounted = hasCountedDebts && result.Dismissed > Command.Owed.Later && result.Outstanding == 0;
        var lastOutstandingMs = Math.Max(Command.UntilMs, Command.NowMs - _task.Definition.Watch.WithinMs);
        var stillOwed = hasEndedCounted ? _due!.Count(Command.UntilMs, lastOutstandingMs) : 0;
        return new() { Dismissed = result.Dismissed - stillOwed, Outstanding = result.Outstanding + stillOwed };
    }

    private long NextDueAfter(long nowMs) => _due?.NextAfter(nowMs) ?? UnchangedMs;
}

/// <summary>What a person wants to dismiss: one time, or all times up to UntilMs. The other field is 0.</summary>
internal sealed record DismissalRequest(long ScheduledMs, long UntilMs)
{
    /// <summary>Whether it includes times that have had no attempt.</summary>
    public bool Skips { get; init; }

    /// <summary>Whether the work was done by hand, so that the followers of successes start.</summary>
    public bool RunsFollowers { get; init; }
}
