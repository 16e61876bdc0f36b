using System.Collections.Immutable;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Which times of a task are certainly settled after a log entry. It learns this from the ends of runs and from the
/// dismissals in the log, and never asks the product's view.
/// </summary>
internal sealed record RepairModel(DebtView Task, long AtMs)
{
    public ImmutableDictionary<long, Settlement> Settled { get; private init; } = [];

    /// <summary>The scheduled time of every run that the task has had, by its number.</summary>
    public ImmutableDictionary<long, long> Runs { get; init; } = [];

    /// <summary>The times that can make the task failing.</summary>
    public ImmutableHashSet<long> Failed { get; private init; } = [];

    /// <summary>A time that must make the task failing, or 0.</summary>
    public long FailingMs { get; private init; }

    public IEnumerable<OpenRun> OpenedIn(DebtView after) =>
        after.Open.ExceptBy(Task.Open.Select(static run => run.Sequence), static run => run.Sequence);

    public IEnumerable<FinishedRun> RowsAt(long timeMs) =>
        Task.Rows.Where(row => row.Status != RunStatus.Skipped && row.ScheduledMs == timeMs);

    public RepairModel After(DebtView task, DebtStep step)
    {
        var next = task.Watch == Task.Watch ? this : WithoutLedger();
        next = OpenedIn(task).Aggregate(next, static (model, run) => model.Open(run));
        next = Enumerable.Reverse(task.Rows).Where(static row => row.Status != RunStatus.Skipped)
            .ExceptBy(Task.Rows.Select(RowChecks.KeyOf), RowChecks.KeyOf)
            .Aggregate(next, (model, row) => model.End(row, task, step));
        next = task.Rows.Where(static row => row is { Status: RunStatus.Skipped, Sequence: not 0 })
            .Aggregate(next, (model, row) => model.Skip(row.ScheduledMs, task));
        if (step.Command.Dismiss is { } dismissal && dismissal.TaskId == task.Id.Value)
            next = next.Dismiss(dismissal, step);

        // A time can be owed again, for example after a change of the calendar. DebtChecks judges that.
        return next with { Task = task, AtMs = step.AtMs, Settled = next.Settled.RemoveRange(task.Owed) };
    }

    private RepairModel WithoutLedger() => this with
    {
        Settled = Settled.RemoveRange(from one in Settled where one.Value.By == SettledBy.Ledger select one.Key),
        FailingMs = 0,
    };

    /// <summary>Whoever repeats a success or a forgotten time asks for its work again.</summary>
    private RepairModel Open(OpenRun run)
    {
        var stays = Settled.GetValueOrDefault(run.ScheduledMs)?.By switch
        {
            SettledBy.Dismissal => run.IsByHand && RowsAt(run.ScheduledMs).Any(),
            SettledBy.Ledger => !run.IsByHand,
            _ => false,
        };
        return this with
        {
            Runs = Runs.SetItem(run.Sequence, run.ScheduledMs),
            Settled = stays ? Settled : Settled.Remove(run.ScheduledMs),
        };
    }

    private RepairModel End(FinishedRun row, DebtView task, DebtStep step)
    {
        var (timeMs, next) = (row.ScheduledMs, this with { Runs = Runs.SetItem(row.Sequence, row.ScheduledMs) });

        // A restored history does not say in which order its runs were opened and dismissed.
        if (step.Command.Restore is not null)
            return next;
        var isLatest = timeMs >= FailingMs || FailingMs > row.EndMs;

        // A follower that has too many waiting runs fails a repetition without ever opening it.
        var wasNeverOpen = row is { Attempt: 0, IsDismissed: false }
            && !Array.Exists(Task.Open, run => run.Sequence == row.Sequence);
        var isDismissed = Settled.GetValueOrDefault(timeMs)?.By == SettledBy.Dismissal;
        return row.Status switch
        {
            RunStatus.Ok => next with
            {
                Settled = Array.Exists(task.Open, run => run.ScheduledMs == timeMs)
                    ? Settled
                    : Settled.SetItem(timeMs, new(SettledBy.Success, step.AtMs)),
                Failed = Failed.Remove(timeMs),
                FailingMs = isLatest ? 0 : FailingMs,
            },
            RunStatus.Failed when wasNeverOpen || !isDismissed => next with
            {
                Settled = wasNeverOpen ? Settled.Remove(timeMs) : Settled,
                Failed = Failed.Add(timeMs),
                FailingMs = isLatest && task.Owed.Contains(timeMs) ? timeMs : FailingMs,
            },
            _ => next,
        };
    }

    /// <summary>If the only run of a dismissed time is skipped, that time has no run again.</summary>
    private RepairModel Skip(long timeMs, DebtView task) =>
        Settled.GetValueOrDefault(timeMs) is { By: SettledBy.Dismissal } how
        && !Array.Exists(task.Open, run => run.ScheduledMs == timeMs)
        && !task.Rows.Any(row => row.Status != RunStatus.Skipped && row.ScheduledMs == timeMs)
            ? this with { Settled = Settled.SetItem(timeMs, how with { By = SettledBy.Ledger }) }
            : this;

    private RepairModel Dismiss(DismissRun dismissal, DebtStep step)
    {
        var lastMs = Math.Max(dismissal.ScheduledMs, dismissal.UntilMs);
        if (lastMs <= Task.Older.UntilMs)
            return this;

        long[] runs =
        [
            .. Task.Rows.Where(static row => row.Status != RunStatus.Skipped).Select(static row => row.ScheduledMs)
                .Concat(Task.Open.Select(static run => run.ScheduledMs)).Concat(Failed).Where(IsMeant),
        ];
        var settled = Settled.ToBuilder();
        foreach (var timeMs in Task.Owed.Where(IsMeant).Union(runs))
            settled.TryAdd(timeMs, new(HowSettled(timeMs), step.AtMs));
        return this with
        {
            Settled = settled.ToImmutable(),
            Failed = Failed.Except(runs),
            FailingMs = lastMs >= FailingMs || Task.Watch.OnlyLatest ? 0 : FailingMs,
        };

        bool IsMeant(long timeMs) => dismissal.ScheduledMs <= timeMs && timeMs <= lastMs;

        // A success needs no dismissal. The model has not seen it if it came with a restore.
        SettledBy HowSettled(long timeMs) => HasSucceeded(timeMs) ? SettledBy.Success
            : runs.Contains(timeMs) ? SettledBy.Dismissal
            : SettledBy.Ledger;
    }

    private bool HasSucceeded(long timeMs) => RowsAt(timeMs).MaxBy(static row => row.Sequence)?.Status == RunStatus.Ok
        && !Array.Exists(Task.Open, run => run.ScheduledMs == timeMs);
}

internal sealed record Settlement(SettledBy By, long AtMs);

internal enum SettledBy
{
    Success,
    Dismissal,

    /// <summary>A dismissal by 0.4, or of a time without a run. It may end with the options of the watch.</summary>
    Ledger,
}
