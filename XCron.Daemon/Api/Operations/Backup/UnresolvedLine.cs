using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>An element of the field <c>unresolved_times</c> in a task's line of a backup or an export.</summary>
internal sealed class UnresolvedLine
{
    public static LineTable<UnresolvedLine> Table { get; } = new LineTable<UnresolvedLine>("unresolved_times.")
        .Time("scheduled_time", one => one.Time.ScheduledMs, (one, ms) => one.Time = one.Time with { ScheduledMs = ms })
            .Required()
        .Time("since", one => one.Time.NoticedMs, (one, ms) => one.Time = one.Time with { NoticedMs = ms })
            .Required().Doc("When it has failed or was skipped.")
        .Flag("failed", one => one.Time.HasFailed, (one, value) => one.Time = one.Time with { HasFailed = value })
        .Choice(
            "work", RunTables.Works,
            one => (int)one.Time.Work, (one, value) => one.Time = one.Time with { Work = (Work)value })
            .WrittenIf(one => one.Time.Work != Work.None)
        .Flag("dismissed", one => one.Time.IsDismissed, (one, to) => one.Time = one.Time with { IsDismissed = to });

    public UnresolvedTime Time { get; set; }
}
