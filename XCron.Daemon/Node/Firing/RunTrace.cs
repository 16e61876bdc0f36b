using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Platform;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing;

/// <summary>
/// Creates the OpenTelemetry trace of a run, with one span for the run and a child span for each attempt. Also logs a
/// warning if the run fails for good. The ids of the trace and of the run's span are computed from the run id, so
/// attempts on different nodes belong to the same trace without any stored state. Spans are created only if they are
/// exported. Names and attributes follow the OpenTelemetry conventions for HTTP clients.
/// </summary>
internal static class RunTrace
{
    private const int TraceIdBytes = 16;
    private const int ParentLength = 55;

    private static readonly ActivitySource Source = new(TelemetryExport.SourceName, DaemonVersion.Number);

    /// <summary>Starts the span of the attempt of <see cref="TaskRecord.Run"/>. Null if nothing listens.</summary>
    public static Activity? StartAttempt(TaskRecord record, TaskDefinition definition)
    {
        if (!Source.HasListeners())
            return null;

        var run = record.Run!;
        var method = definition.Method.Length == 0 ? "POST" : definition.Method;
        var span = Source.StartActivity(method, ActivityKind.Client, Of(record.Id, run.Sequence));
        if (span is not { IsAllDataRequested: true })
            return span;

        Describe(span, record, run.Sequence);
        span.SetTag("xcron.run.attempt", run.Attempt);
        span.SetTag("http.request.method", method);
        if (run.Attempt > 1)
            span.SetTag("http.request.resend_count", run.Attempt - 1);
        if (Uri.TryCreate(definition.Url, UriKind.Absolute, out var url))
        {
            span.SetTag("url.full", WithoutSecrets(url));
            span.SetTag("server.address", url.IdnHost);
            span.SetTag("server.port", url.Port);
        }

        return span;
    }

    public static void End(Activity? span, CallbackAnswer answer)
    {
        if (span is null)
            return;

        // Nothing was sent.
        if (answer.IsShortage || answer.IsWithheld)
            span.ActivityTraceFlags &= ~ActivityTraceFlags.Recorded;
        if (answer.HttpStatus != 0)
            span.SetTag("http.response.status_code", answer.HttpStatus);
        if (answer.IsOk)
            return;

        var error = answer.IsCutOff ? "aborted, because the node stopped" : answer.Error;
        var status = answer.HttpStatus.ToString(CultureInfo.InvariantCulture);
        span.SetTag("error.type", answer.HttpStatus != 0 ? status : answer.ErrorType);
        span.SetStatus(ActivityStatusCode.Error, error);
    }

    /// <summary>
    /// The traceparent header (W3C Trace Context) with the id of the attempt's span, or of the run's span if there is
    /// none.
    /// </summary>
    public static string Parent(Activity? attempt, TaskId task, long runSequence)
    {
        if (attempt?.Id is { } id)
            return id;
        Span<byte> trace = stackalloc byte[TraceIdBytes];
        Span<char> digits = stackalloc char[2 * TraceIdBytes];
        WriteTraceId(task, runSequence, trace);
        HexText.Write(trace, digits);
        return string.Create(provider: null, stackalloc char[ParentLength], $"00-{digits}-{digits[TraceIdBytes..]}-01");
    }

    /// <param name="before">The task while the run was open.</param>
    /// <param name="run">The run as it was open.</param>
    /// <param name="end">The result of the run.</param>
    /// <param name="flood">Decides whether a one-time task gets the warning.</param>
    /// <param name="logger">Gets the warning.</param>
    public static void Ended(TaskRecord before, OpenRun run, FinishedRun end, FailureFlood flood, ILogger logger)
    {
        var hasFailed = end.Status == RunStatus.Failed;
        if (!hasFailed && !Source.HasListeners())
            return;

        var startMs = run.ScheduledMs + run.DelayMs;
        var context = Of(before.Id, run.Sequence);
        using var span = Source.StartActivity(
            "run",
            ActivityKind.Internal,
            new ActivityContext(context.TraceId, default, ActivityTraceFlags.Recorded, isRemote: true),
            startTime: DateTimeOffset.FromUnixTimeMilliseconds(startMs));
        if (span is not null)
        {
            SpanId(span) = context.SpanId.ToHexString();
            Describe(span, before, run.Sequence);
            span.SetTag("xcron.run.attempts", end.Attempt);
            span.SetTag("xcron.run.status", end.Status.ToString().ToLowerInvariant());
            if (hasFailed)
                span.SetStatus(ActivityStatusCode.Error, end.Error);
            span.SetEndTime(DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(startMs, end.EndMs)).UtcDateTime);
        }

        // Log inside the span, so that the exported log record is linked to the trace.
        if (hasFailed && (before.Definition.Type == TaskType.Periodic || flood.MayLog()))
        {
            var name = before.Definition.Name;
            logger.RunFailed(before.Id, name, RunId.Format(before.Id, run.Sequence), end.Attempt, end.Error, At(end));
        }
    }

    /// <summary>Writes the line of [log] runs. Skipped due times have one too, without an id.</summary>
    public static void Log(TaskRecord task, FinishedRun run, ILogger logger)
    {
        if (!logger.IsEnabled(LogLevel.Information))
            return;
        var name = task.Definition.Name;
        var id = RunId.Format(task.Id, run.Sequence);
        var time = DateTimeOffset.FromUnixTimeMilliseconds(run.ScheduledMs)
            .ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);
        var status = run.Status.ToString().ToLowerInvariant();
        var at = At(run);
        logger.RunFinished(task.Id, name, run.Sequence == 0 ? "-" : id, time, status, run.Attempt, run.Error, at);
    }

    private static string At(FinishedRun run) => run.Address.Length == 0 ? "" : $" at {run.Address}";

    /// <summary>The run's span.</summary>
    private static ActivityContext Of(TaskId task, long runSequence)
    {
        Span<byte> id = stackalloc byte[TraceIdBytes];
        WriteTraceId(task, runSequence, id);
        return new ActivityContext(
            ActivityTraceId.CreateFromBytes(id),
            ActivitySpanId.CreateFromBytes(id[8..]),
            ActivityTraceFlags.Recorded,
            isRemote: true);
    }

    /// <summary>The second half is also the id of the run's span.</summary>
    private static void WriteTraceId(TaskId task, long runSequence, Span<byte> id)
    {
        // A Feistel network: two runs never have the same id, and all bits look random, as samplers expect.
        var high = (ulong)task.Value;
        var low = (ulong)runSequence;
        low ^= Mix(high);
        high ^= Mix(low);
        low ^= Mix(high);
        BinaryPrimitives.WriteUInt64BigEndian(id, high);
        BinaryPrimitives.WriteUInt64BigEndian(id[8..], low);
    }

    /// <summary>The finalizer of SplitMix64 (Steele, Lea, Flood 2014).</summary>
    private static ulong Mix(ulong value)
    {
        value += 0x9E3779B97F4A7C15;
        value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
        value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
        return value ^ (value >> 31);
    }

    private static void Describe(Activity span, TaskRecord record, long runSequence)
    {
        span.SetTag("xcron.task.id", record.Id.ToString());
        if (record.Definition.Name is { Length: > 0 } name)
            span.SetTag("xcron.task.name", name);
        span.SetTag("xcron.run.id", RunId.Format(record.Id, runSequence));
    }

    /// <summary>Removes user names and passwords, and the query, which can contain tokens.</summary>
    private static string WithoutSecrets(Uri url) =>
        url.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped)
        + (url.Query.Length > 0 ? "?*" : "");

    /// <summary>.NET gives each span a random id and has no public way to set a different one.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_spanId")]
    private static extern ref string? SpanId(Activity span);
}
