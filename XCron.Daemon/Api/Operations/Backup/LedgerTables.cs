using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Declares the fields that a watched task has in its line of a backup or an export: its ledger, its debts and its
/// settled times.
/// </summary>
internal static class LedgerTables
{
    private static readonly string[] States = ["in_time", "outstanding", "dismissed"];

    /// <summary>
    /// A debt never has the status ok, so index 0 stands for a debt without a status, which is still due.
    /// </summary>
    private static readonly string[] Statuses = ["due", .. RunTables.Statuses[1..]];

    public static LineTable<LedgerMessage> Ledger { get; } = new LineTable<LedgerMessage>("ledger.")
        .Seconds("done_within", UnixTime.LastMs, one => one.WithinMs, (one, value) => one.WithinMs = value).Required()
            .Doc("The task's own, or that of its chain.")
        .Flag("only_latest", one => one.OnlyLatest, (one, value) => one.OnlyLatest = value)
        .Time("free_until", one => one.FreeUntilMs, (one, value) => one.FreeUntilMs = value)
            .Doc("Due times up to this one owe nothing.")
        .Time("dismissed_until", one => one.DismissedUntilMs, (one, value) => one.DismissedUntilMs = value)
        .Time(
            "next_owed_time", one => one.NextOwedMs < UnixTime.LastDueMs ? one.NextOwedMs : 0,
            (one, value) => one.NextOwedMs = value)
            .Doc("The first due time that is not among the debts yet, if that is later than due_time.")
        .Time("change_time", one => one.ChangedMs, (one, value) => one.ChangedMs = value)
        .Count("older_count", one => one.OlderCount, (one, value) => one.OlderCount = value)
            .Doc("The first debt stands for this many times, up to older_until.")
        .Time("older_until", one => one.OlderUntilMs, (one, value) => one.OlderUntilMs = value)
        .Count("later_count", one => one.LaterCount, (one, value) => one.LaterCount = value)
            .Doc("With in_order: how many times after the last debt are outstanding too.")
        .Time("skip_until", one => one.SkipUntilMs, (one, value) => one.SkipUntilMs = value)
            .Doc("Dismissed times up to this one are not sent, although in_order is off now.");

    public static LineTable<DebtLine> Debt { get; } = new LineTable<DebtLine>("debts.")
        .Time("scheduled_time", one => one.Debt.ScheduledMs, (one, ms) => one.Debt = one.Debt with { ScheduledMs = ms })
            .Required()
        .Time("deadline", one => one.Debt.DeadlineMs, (one, ms) => one.Debt = one.Debt with { DeadlineMs = ms })
            .Required()
        .Choice(
            "state", States,
            one => (int)one.Debt.State, (one, value) => one.Debt = one.Debt with { State = (DebtState)value })
        .Choice(
            "status", Statuses, one => (int)(one.Debt.Status ?? 0),
            (one, value) => one.Debt = one.Debt with { Status = value == 0 ? null : (RunStatus)value })
        .Choice(
            "work", RunTables.Works,
            one => (int)one.Debt.Work, (one, value) => one.Debt = one.Debt with { Work = (Work)value })
            .WrittenIf(one => one.Debt.Work != Work.None);

    public static LineTable<SettledTimesMessage> Settled { get; } = new LineTable<SettledTimesMessage>("settled_times.")
        .List("done", SettledTimes.MaxDone, Series("settled_times.done."), one => one.Done)
        .List("dismissed", SettledTimes.MaxDismissed, Series("settled_times.dismissed."), one => one.Dismissed)
        .List("extra", SettledTimes.MaxExtra, Series("settled_times.extra."), one => one.Extra)
            .Doc("Done by runs for times that were not in the schedule.")
        .List("forgotten", SettledTimes.MaxForgotten, Range("settled_times.forgotten."), one => one.Forgotten)
            .Doc("A time in these spans may be done or dismissed without being listed.");

    public static LineTable<TimeRange> Range(string prefix) => new LineTable<TimeRange>(prefix)
        .Time("first_time", one => one.FirstMs, (one, value) => one.FirstMs = value).Required()
        .Time("last_time", one => one.LastMs, (one, value) => one.LastMs = value).Required();

    /// <summary>Evenly spaced times. Monday to Wednesday is Monday, a step of one day, and 2 more.</summary>
    private static LineTable<EvenTimes> Series(string prefix) => new LineTable<EvenTimes>(prefix)
        .Time("first_time", one => one.FirstMs, (one, value) => one.FirstMs = value).Required()
        .Seconds("step", UnixTime.LastMs, one => one.StepMs, (one, value) => one.StepMs = value)
        .Integer("more", int.MaxValue, one => one.More, (one, value) => one.More = value)
            .Doc("How many times follow the first.");
}

/// <summary>A debt while its fields are read.</summary>
internal sealed class DebtLine
{
    public Debt Debt { get; set; }
}
