using Google.Protobuf;

namespace XCron.Daemon.Tasks.Runs;

/// <summary>The result of a run, or of its last attempt.</summary>
internal sealed record FinishedRun
{
    public required long Sequence { get; init; }

    public required long ScheduledMs { get; init; }

    public required int Attempt { get; init; }

    public required RunStatus Status { get; init; }

    public int HttpStatus { get; init; }

    public string Error { get; init; } = "";

    /// <summary>
    /// The beginning of the response body of a failed run, if it is text. Only the latest failed run of a task has it.
    /// </summary>
    public string Answer { get; init; } = "";

    public long StartMs { get; init; }

    public long EndMs { get; init; }

    public ulong NodeId { get; init; }

    /// <summary>The secrets of the tokens of a long job, because a worker can still report its success.</summary>
    public ByteString Secrets { get; init; } = ByteString.Empty;

    /// <summary>The id of the run that this one followed, or empty.</summary>
    public string AfterRun { get; init; } = "";

    /// <summary>The last message of its worker. Only the newest run of a task has it.</summary>
    public string Message { get; init; } = "";

    /// <summary>Whether the response was still open at the timeout, so that xcron closed the connection.</summary>
    public bool HasHungUp { get; init; }
}

internal enum RunStatus
{
    Ok = 0,
    Failed = 1,
    Skipped = 2,
    Cancelled = 3,
}
