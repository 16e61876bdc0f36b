using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// Converts a <see cref="LongJob"/> to and from the message in records and snapshots. The message also says whether the
/// run is stopping, so both directions take the whole run.
/// </summary>
internal static class LongJobFormat
{
    private static readonly StrictParser<LongJobMessage> Parser = new(LongJobMessage.Parser);

    public static LongJobMessage? MessageOf(OpenRun run)
    {
        if (run.Job is not { } job)
            return null;
        var message = new LongJobMessage
        {
            Secrets = job.Secrets,
            Revoked = job.IsRevoked,
            InDoubt = job.IsInDoubt,
            TimeoutMs = job.TimeoutMs,
            HeartbeatMs = job.HeartbeatMs,
            NodeId = job.NodeId,
            Address = job.Address,
            AcceptedMs = job.AcceptedMs,
            HeardMs = job.LastReportMs,
            Queue = job.Queue,
            Message = job.Message,
            Worker = job.Worker,
            Log = job.Log,
            Stopping = run.State == RunState.Stopping,
        };
        if (job.Progress is { } progress)
            message.Progress = progress;
        return message;
    }

    /// <summary>Returns the run with the job of an encoded LongJobMessage.</summary>
    /// <exception cref="InvalidDataException">The bytes are invalid.</exception>
    public static OpenRun Read(OpenRun run, ReadOnlySpan<byte> encoded)
    {
        var message = Parser.Parse(encoded);
        return run with { Job = JobOf(message), State = StoredRunState.StateOf(message, run.State) };
    }

    private static LongJob JobOf(LongJobMessage message) => new()
    {
        Secrets = !message.Secrets.IsEmpty && message.Secrets.Length % ReportToken.SecretBytes == 0
            ? message.Secrets
            : throw new InvalidDataException($"The tokens of a long job have {message.Secrets.Length} bytes."),
        IsRevoked = message.Revoked,
        IsInDoubt = message.InDoubt,
        TimeoutMs = message.TimeoutMs,
        HeartbeatMs = message.HeartbeatMs,
        NodeId = message.NodeId,
        Address = message.Address,
        AcceptedMs = message.AcceptedMs,
        LastReportMs = message.HeardMs,
        Queue = message.Queue,
        Progress = message.HasProgress ? message.Progress : null,
        Message = message.Message,
        Worker = message.Worker,
        Log = message.Log,
    };
}
