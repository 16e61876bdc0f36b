using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies what the worker of a long job reports: that it is still running, has succeeded or has failed.
/// <see cref="ReportRules"/> decides the response, and whether the task changes.
/// </summary>
internal static class ReportHandler
{
    public static ApplyResult Apply(StateTables tables, ReportRun report)
    {
        if (report.Status is < ReportStatus.Running or > ReportStatus.Failed)
            throw new InvalidDataException($"This version does not know the status {(int)report.Status} of a report.");

        var record = tables.Tasks.Find(new TaskId(report.TaskId));
        var (code, after) = ReportRules.Judge(record, report, tables.Version, tables.HasFallback(record));
        if (after is not null)
            tables.Change(record!, after);
        return new ApplyResult(code);
    }
}
