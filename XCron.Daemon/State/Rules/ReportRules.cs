using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Decides what the report of a long job's worker changes. The report's token identifies the run and the attempt. A
/// success counts with the token of any attempt, even after the run has ended. Other reports count only from the
/// current attempt, and any other worker is asked to stop. <c>ReportHandler</c> applies the result. The functions are
/// pure, so the API also uses them to answer a report that changes nothing without writing it to the log.
/// </summary>
internal static class ReportRules
{
    public const int MaxMessageBytes = 1024;
    public const int MaxWorkerBytes = 128;
    public const int MaxLogBytes = 8 * 1024;

    /// <returns>A <see cref="ResultCode"/>, and the task after the report, or null if it changes nothing.</returns>
    /// <param name="hasFallback">Only for <see cref="FormerJobRetry"/>.</param>
    public static (int Code, TaskRecord? After) Judge(
        TaskRecord? record, ReportRun report, ClusterVersion version, bool hasFallback)
    {
        if (record is null)
            return (ResultCode.UnknownRun, null);

        foreach (var run in record.Runs)
        {
            if (run.Job is { } job && ReportToken.IsAmong(report.Secret.Span, job.Secrets.Span))
                return OfOpen(record, run, job, report, version, hasFallback);
        }

        return FindEnded(record, report) is { } ended ? OfEnded(record, ended, report) : (ResultCode.UnknownRun, null);
    }

    /// <summary>The ended run that has the report's token, in the history or among the runs kept beside it.</summary>
    private static FinishedRun? FindEnded(TaskRecord record, ReportRun report)
    {
        if (record.History is null)
            return null;

        return new RecordRunsView(record).Rows
            .Append(record.KeptFailure)
            .Concat(record.OwnBodies?.Failures ?? [])
            .Append(record.Backfill?.StoppedRun)
            .FirstOrDefault(run => run is not null && ReportToken.IsAmong(report.Secret.Span, run.Secrets.Span));
    }

    private static (int, TaskRecord?) OfOpen(
        TaskRecord record, OpenRun run, LongJob job, ReportRun report, ClusterVersion version, bool hasFallback)
    {
        var message = report.HasMessage ? ReportToken.Mask(report.Message, job.Secrets.Span) : null;
        var isNewest = ReportToken.IsAmong(report.Secret.Span, job.NewestSecret);

        // The success of an earlier worker must not get the name or the log of the current worker.
        var knownWorker = isNewest ? job.Worker : "";
        var knownLog = isNewest ? job.Log : "";
        run = run with
        {
            Job = job with
            {
                Worker = report.HasWorker ? ReportToken.Mask(report.Worker, job.Secrets.Span) : knownWorker,
                Log = report.HasLog ? ReportToken.Mask(report.Log, job.Secrets.Span) : knownLog,
            },
        };
        if (report.Status == ReportStatus.Ok)
        {
            var success = run.EndedAs(RunStatus.Ok, report.NowMs) with { Message = message ?? "" };
            return (ResultCode.Ok, RunEnding.End(record, success, report.ExpireAtMs));
        }

        if (job.IsRevoked || !isNewest)
            return (ResultCode.Stop, null);

        // The report may have reached the log before the 202 response, or that response was lost.
        if (!run.IsWithWorker)
            run = run.Accept(report.NowMs, record.Queue?.Name ?? "");
        run = run.WithReport(report.NowMs, report.HasProgress ? report.Progress : null, message);
        if (report.Status == ReportStatus.Running)
            return (run.State == RunState.Stopping ? ResultCode.Stop : ResultCode.Ok, record.WithRun(run));

        var error = string.IsNullOrEmpty(message) ? RunErrors.JobFailed.English : RunErrors.JobFailedWith.With(message);
        var retryAtMs =
            report.NoRetry ? 0 : JobRules.PlanRetry(record, run, Work.Failed, report.NowMs, version, hasFallback);
        var after = JobRules.Fail(record, run, error, Work.Failed, retryAtMs, report.NowMs, report.ExpireAtMs);
        return (ResultCode.Ok, after);
    }

    private static (int, TaskRecord?) OfEnded(TaskRecord record, FinishedRun ended, ReportRun report) =>
        (report.Status, ended.Status) switch
        {
            (ReportStatus.Ok, RunStatus.Ok) => (ResultCode.Ok, null),
            (ReportStatus.Ok, _) => (ResultCode.Ok, Succeed(record, ended, report)),
            (ReportStatus.Failed, RunStatus.Ok) => (ResultCode.AlreadyOk, null),
            _ => (ResultCode.Stop, null),
        };

    /// <summary>
    /// Corrects a run that has ended without success. For example, Monday's worker is silent, its run fails, and the
    /// worker then reports success. The failed row leaves the history, and the success becomes the newest row.
    /// </summary>
    private static TaskRecord Succeed(TaskRecord record, FinishedRun ended, ReportRun report)
    {
        var isNewest = ReportToken.IsAmong(report.Secret.Span, ended.Secrets.Span[^ReportToken.SecretBytes..]);
        var knownWorker = isNewest ? ended.Worker : "";
        var success = WorkRules.WithoutWork(ended) with
        {
            Status = RunStatus.Ok,
            Error = "",
            Address = "",
            Answer = "",
            Message = ReportToken.Mask(report.Message, ended.Secrets.Span),
            EndMs = report.NowMs,
            Flags = ended.Flags & StoredFlags.KeptBySuccess,
            Worker = report.HasWorker ? ReportToken.Mask(report.Worker, ended.Secrets.Span) : knownWorker,
            Log = ReportToken.Mask(report.Log, ended.Secrets.Span),
        };
        var without = record with
        {
            Revision = record.Revision + 1,
            Phase = record.IsFinished ? TaskPhase.Completed : record.Phase,
            History = record.History!.Without(ended),
            FailCount = record.FailCount - (ended.IsFailure ? 1 : 0),
            JustCorrected = ended,
        };
        return without.WithEnded(success);
    }
}
