using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// POST /xcron/reportRun: the worker of a long job says how it is going. The token is its only credential, so a report
/// is written to the log only if its token is valid and it changes something.
/// </summary>
internal sealed class ReportRunOperation(
    StateAccess state, ApiSettings settings, MemoryBudget budget, ReportThrottle throttle, Action noteOutage)
    : IBodyOperation<ReportRequest, ReportResponse>
{
    // Does not repeat the token, which may be almost right.
    private static readonly ApiError UnknownToken = new(
        ApiCode.NoSuchTask,
        ReportRefusals.UnknownToken,
        ApiReason.RunNotFound);

    private static readonly ApiError AlreadyOk = new(ApiCode.Conflict, ReportRefusals.AlreadyOk, ApiReason.RunEnded);

    public BodyRules Rules => new() { ToleratesQuery = true };

    public ApiError? Read(ReadOnlyMemory<byte> body, out ReportRequest request)
    {
        var error = ReportReader.Read(body, budget.MaxMessageBytes(), out var report, out var warnings);
        request = new ReportRequest(report, warnings);
        return error;
    }

    public async ValueTask<ApiResult<ReportResponse>> RunAsync(ReportRequest request, ICaller caller)
    {
        var (code, error) = await ReportAsync(request.Report, caller.Aborted);
        if (error is not null)
            return error;
        return code switch
        {
            ResultCode.UnknownRun => UnknownToken,
            ResultCode.AlreadyOk => AlreadyOk,
            _ => new ReportResponse
            {
                Stop = code == ResultCode.Stop,
                Warnings = caller.HasSentQuery
                    ? [.. request.Warnings, ReportRefusals.IgnoredQuery]
                    : request.Warnings,
            },
        };
    }

    /// <summary>Returns the <see cref="ResultCode"/> of the report, or an error. With an error, the code is 0.
    /// </summary>
    private async ValueTask<(int Code, ApiError? Error)> ReportAsync(
        ReportRun report, CancellationToken cancellationToken)
    {
        report.NowMs = report.Status == ReportStatus.Running ? LatestClockMs() : state.NowMs;
        report.ExpireAtMs = settings.ExpireAtMs(report.NowMs);
        throttle.AddWaitingDetails(report);

        // A report that changes nothing is not written. But this node may be behind, and not know the run yet. So it
        // catches up and judges again before it believes that.
        var (code, after) = Judge(report);
        var hasPassedBarrier = after is null;
        if (after is null)
        {
            if (!await state.Replica.ReadBarrierAsync(cancellationToken))
                return (0, WriteOutcome.NoMajority);
            (code, after) = Judge(report);
        }

        if (after is null)
            return (code, null);
        if (report.Status == ReportStatus.Running && !throttle.TryPass(report))
        {
            // The throttle has kept the report, and writes it later. The response must still say whether the worker
            // should stop, and that needs the current state.
            var isCurrent = hasPassedBarrier || await state.Replica.ReadBarrierAsync(cancellationToken);
            return isCurrent ? (Judge(report).Code, null) : (0, WriteOutcome.Of(new ProposeOutcome.Unknown()));
        }

        var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeReport(report));
        if (outcome is ProposeOutcome.Applied applied)
            return ((int)applied.Result.Code, null);

        // The report could not be written, so the owner must not take the missing report for a silent worker.
        noteOutage();
        return (0, WriteOutcome.Of(outcome));
    }

    /// <summary>
    /// The latest time on the clock of any fit node. The owner of a task measures silence by its own clock. If a report
    /// carried the time of a clock that is behind, the owner would take the worker for silent and send its job again.
    /// This matters with two nodes, because neither can correct the clock of the other.
    /// </summary>
    private long LatestClockMs()
    {
        var latestMs = state.NowMs;
        foreach (var live in state.Tasks.Ownership.Live)
        {
            if (!live.LastRenewal.Unfit)
                latestMs = Math.Max(latestMs, live.LastRenewal.NowMs);
        }

        return latestMs;
    }

    /// <summary>After is the task as the report would leave it, or null if the report changes nothing.</summary>
    private (int Code, TaskRecord? After) Judge(ReportRun report) =>
        ReportRules.Judge(
            state.Tasks.Find(new TaskId(report.TaskId)), report, state.Tasks.Version, hasFallback: false);
}

/// <param name="Report">The command, without its times.</param>
/// <param name="Warnings">What was cut or dropped from the body.</param>
internal readonly record struct ReportRequest(ReportRun Report, Wording[] Warnings);
