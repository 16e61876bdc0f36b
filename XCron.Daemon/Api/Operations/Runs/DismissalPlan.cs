using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>The command that dismisses times of one task, for dismissRun, its dry run and changeTasks.</summary>
internal sealed class DismissalPlan
{
    private readonly StateAccess _state;
    private readonly TaskRecord _task;
    private readonly DueTimes? _due;

    public DismissalPlan(StateAccess state, ApiSettings settings, TaskRecord task, DismissalWish wish)
    {
        // A time of a paused task is not named before its deadline, and can be dismissed all the same.
        var nowMs = state.NowMs;
        _state = state;
        _task = task = CalendarPlanner.AsReplanned(task, state.Tasks.Calendars, nowMs);
        _due = task is { IsWatched: true, NextDueMs: not 0 }
            ? new ScheduleCache().FindDueTimes(task, state.Tasks.Calendars)
            : null;

        var account = state.AccountOf(task);
        var givenMs = Math.Max(wish.ScheduledMs, wish.UntilMs);
        var times = new ScheduledTimes(state, account);
        var foundMs = wish.UntilMs > nowMs ? null : times.Find(givenMs);
        var timeMs = foundMs ?? givenMs;
        Command = new DismissRun
        {
            TaskId = task.Id.Value,
            Revision = task.Revision,
            ScheduledMs = wish.ScheduledMs == 0 ? 0 : timeMs,
            UntilMs = wish.UntilMs == 0 ? 0 : timeMs,
            NowMs = nowMs,
            Owed = DebtPlanner.Name(task, _due, nowMs),
            RunsFollowers = wish.RunsFollowers,
        };
        Check = new DismissalCheck(state, account, Command);
        if (state.Tasks.Version.Has(Rule.TimesInOrder))
        {
            // In order, the watch must list the times for which there is room now.
            Command.NextOwedMs = task.Ordering.ListsOldestDebts ? 1 : _due?.NextAfter(nowMs) ?? 0;
            Command.ExpireAtMs = settings.ExpireAtMs(nowMs);
            Command.Ahead = foundMs is not null && Check.IsAhead(wish.Skips);
        }

        if (Math.Max(Command.UntilMs, account.DismissedUntilMs) > nowMs && Command.UntilMs != 0
            && state.Tasks.Version.Has(Rule.OwedComingTimes))
            Command.Coming = DebtPlanner.NameComing(task, _due, nowMs, Command.UntilMs);

        var skipsUnknownTime = foundMs is null && wish is { Skips: true, UntilMs: 0 };
        Error = skipsUnknownTime ? times.NoSuchTime(givenMs) : Check.Refuse(wish.Skips);
    }

    public DismissRun Command { get; }

    public DismissalCheck Check { get; }

    /// <summary>Null if the command may be sent.</summary>
    public ApiError? Error { get; }

    /// <summary>What the command would do, as far as the task lists its times one by one.</summary>
    public DismissResult Predict()
    {
        var account = _state.AccountOf(DebtRules.Name(_task, Command.Owed));
        var lastMs = Math.Max(Command.ScheduledMs, Command.UntilMs);
        var times = account.Unsettled
            .Where(time => account.IsOneTime || (Command.ScheduledMs <= time.ScheduledMs && time.ScheduledMs <= lastMs))
            .ToList();
        var ended = times.Count(static time => time.Debt is { State: DebtState.Outstanding });
        return new()
        {
            Dismissed = Math.Max(times.Count, Command.Ahead ? 1 : 0), Outstanding = account.OutstandingCount - ended,
        };
    }

    /// <summary>The log cannot tell which of the times that a task in order only counts come after until.</summary>
    public DismissResult Correct(DismissResult result)
    {
        var hasEndedCounted = Command is { UntilMs: not 0, Owed.Later: > 0 } && result.Dismissed > Command.Owed.Later
            && result.Outstanding == 0;
        var lastOwedMs = Math.Max(Command.UntilMs, Command.NowMs - _task.Definition.Watch.WithinMs);
        var left = hasEndedCounted ? _due!.Count(Command.UntilMs, lastOwedMs) : 0;
        return new() { Dismissed = result.Dismissed - left, Outstanding = result.Outstanding + left };
    }
}

/// <summary>The times that a person wants to dismiss. Only one of the two is not 0.</summary>
internal sealed record DismissalWish(long ScheduledMs, long UntilMs)
{
    /// <summary>Whether it includes times that have had no attempt.</summary>
    public bool Skips { get; init; }

    public bool RunsFollowers { get; init; }
}
