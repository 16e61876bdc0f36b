using XCron.Daemon.Api.Responses;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Runs;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Endpoints;

/// <summary>
/// POST /xcron/reportRun: the worker of a long job says how it is going. The token is its only credential, so a report
/// is written to the log only if its token is valid and it changes something.
/// </summary>
internal sealed class ReportRunEndpoint(ApiServices services, ReportThrottle throttle) : IApiEndpoint
{
    private const string IgnoredQuery = "ignored: the query parameters; put the fields into the JSON body";

    // Does not repeat the token, which may be almost right.
    private static readonly ApiError UnknownToken = new(
        ApiCode.NoSuchTask,
        "no run has this token: it is wrong, or its task was deleted or has forgotten the run; stop reporting",
        ApiReason.RunNotFound);

    private static readonly ApiError AlreadyOk = new(
        ApiCode.Conflict, "this run has already succeeded, so it cannot fail; nothing was changed", ApiReason.RunEnded);

    public string Method => HttpMethods.Post;

    public async ValueTask HandleAsync(HttpContext context, Guid requestId)
    {
        ReportRun report;
        string[] warnings;
        ApiError? error;
        using (var body = await RequestBody.ReadAsync(context.Request, services.MaxRequestBytes))
        {
            var wrong = ReportReader.Read(body.Json, services.MaxMessageBytes(), out report, out warnings);
            error = body.Error ?? wrong;
        }

        if (QueryParameters.ReadNone(context.Request.QueryString) is { } query)
            (error, warnings) = (error is null ? null : query, [.. warnings, IgnoredQuery]);

        var code = ResultCode.Ok;
        if (error is null)
            (code, error) = await ReportAsync(report, context.RequestAborted);
        error ??= code switch
        {
            ResultCode.UnknownRun => UnknownToken,
            ResultCode.AlreadyOk => AlreadyOk,
            _ => null,
        };
        await (error is not null
            ? Answer.ErrorAsync(context, requestId, error)
            : Answer.DataAsync(
                context, requestId, new ReportResponse { Stop = code == ResultCode.Stop, Warnings = warnings }));
    }

    private async ValueTask<(int Code, ApiError? Error)> ReportAsync(
        ReportRun report, CancellationToken cancellationToken)
    {
        report.NowMs = services.Time.GetUtcNow().ToUnixTimeMilliseconds();
        report.ExpireAtMs = report.NowMs + (long)services.CompletedRetention.TotalMilliseconds;

        // This node may be behind, so only the current state can show that a report changes nothing.
        var (code, after) = Judge(report);
        var isCurrent = after is null;
        if (isCurrent)
        {
            if (!await services.Replica.ReadBarrierAsync(cancellationToken))
                return (0, WriteOutcome.OfBarrier);
            (code, after) = Judge(report);
        }

        if (after is null)
            return (code, null);
        if (report.Status == ReportStatus.Running && !throttle.TryPass(report))
        {
            // The throttle has kept the report, and writes it later.
            return isCurrent || await services.Replica.ReadBarrierAsync(cancellationToken)
                ? (Judge(report).Code, null)
                : (0, WriteOutcome.Of(new ProposeOutcome.Unknown()));
        }

        var outcome = await services.Replica.ProposeAsync(TaskCommands.EncodeReport(report));
        if (outcome is ProposeOutcome.Applied applied)
            return ((int)applied.Result.Code, null);

        services.NoteOutage();
        return (0, WriteOutcome.Of(outcome));
    }

    private (int Code, TaskRecord? After) Judge(ReportRun report) =>
        ReportRules.Judge(services.Tasks.Find(new TaskId(report.TaskId)), report, services.Tasks.Version);
}
