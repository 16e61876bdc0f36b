using System.Text;
using Google.Protobuf;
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
    private const int Token = 0;
    private const int Status = 1;
    private const int Progress = 2;
    private const int Message = 3;

    public static readonly FieldTable Fields = new(
        "",
        [
            new("token", FieldType.Text, "the header X-Xcron-Report-Token of the callback") { IsRequired = true },
            new("status", FieldType.Text, "one of running, ok, failed") { IsRequired = true },
            new("progress", FieldType.Number, "a number, 0 to 1") { Doc = "How much of the work is done." },
            new("message", FieldType.Text, $"a string of at most {ReportRules.MaxMessageBytes} bytes")
            {
                Doc = "What the worker is doing, or why it failed. Lists and alerts show it.",
            },
            new("retry", FieldType.Boolean, "true or false")
            {
                Doc = "For failed: false fails the run for good. By default it is retried like any failed run.",
            },
        ]);

    // Neither repeats the token, which may be almost right.
    private static readonly ApiError NoToken =
        ApiError.BadRequest($"token is not one that xcron made; must be {Fields.Expected(Token)}, unchanged");

    private static readonly ApiError UnknownToken = new(
        ApiCode.NoSuchTask,
        "no run has this token: it is wrong, or its task was deleted or has forgotten the run; stop reporting");

    private static readonly ApiError AlreadyOk = new(
        ApiCode.Conflict, "this run has already succeeded, so it cannot fail; nothing was changed");

    public string Method => HttpMethods.Post;

    public async ValueTask HandleAsync(HttpContext context, Guid requestId)
    {
        var report = new ReportRun();
        ApiError? error;
        using (var body = await RequestBody.ReadAsync(context.Request, services.MaxRequestBytes))
            error = body.Error ?? QueryParameters.ReadNone(context.Request.QueryString) ?? Read(body.Json, report);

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
            : Answer.DataAsync(context, requestId, new ReportResponse { Stop = code == ResultCode.Stop }));
    }

    private static ApiError? Read(ReadOnlyMemory<byte> body, ReportRun report)
    {
        var json = new StrictJson(body);
        json.OpenDocument();
        var seen = 0u;
        int field;
        while ((field = json.NextField(Fields, ref seen)) != StrictJson.End)
            ReadField(ref json, field, report);
        return json.Finish(Fields, seen);
    }

    private static void ReadField(ref StrictJson json, int field, ReportRun report)
    {
        switch (field)
        {
            case Token when json.Text(Fields, field, out var token):
                if (ReportToken.TryParse(Encoding.UTF8.GetString(token).Trim(), out var task, out var secret))
                    (report.TaskId, report.Secret) = (task.Value, ByteString.CopyFrom(secret));
                else
                    json.Fail(NoToken);
                break;
            case Status when json.Text(Fields, field, out var status):
                report.Status = Ascii.EqualsIgnoreCase(status, "running"u8) ? ReportStatus.Running
                    : Ascii.EqualsIgnoreCase(status, "ok"u8) ? ReportStatus.Ok
                    : Ascii.EqualsIgnoreCase(status, "failed"u8) ? ReportStatus.Failed
                    : ReportStatus.Unspecified;
                if (report.Status == ReportStatus.Unspecified)
                    json.Refuse(Fields, field);
                break;
            case Progress when json.Number(Fields, field, 0, 1, out var progress):
                report.Progress = progress;
                break;
            case Message when json.Text(Fields, field, out var message):
                report.Message = Encoding.UTF8.GetString(message);
                if (message.Length > ReportRules.MaxMessageBytes)
                {
                    json.Fail(ApiError.BadRequest(
                        $"message has {message.Length} bytes; must have at most {ReportRules.MaxMessageBytes}"));
                }

                break;
            case > Message when json.Boolean(Fields, field, out var mayRetry):
                report.NoRetry = !mayRetry;
                break;
        }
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
            return isCurrent || await services.Replica.ReadBarrierAsync(cancellationToken)
                ? (Judge(report).Code, null)
                : (0, WriteOutcome.OfBarrier);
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
