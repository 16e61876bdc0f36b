using System.Globalization;
using Google.Protobuf;

namespace XCron.Daemon.State.Runs;

/// <summary>The result of a run, or of its last attempt.</summary>
internal sealed record FinishedRun
{
    /// <summary>The <see cref="ProgressMillionths"/> of work that is complete.</summary>
    public const int Whole = 1_000_000;

    // Every run pays for each field, and few have any of these.
    private readonly RareFields? _rare;

    public required long Sequence { get; init; }

    public required long ScheduledMs { get; init; }

    public required int Attempt { get; init; }

    public required RunStatus Status { get; init; }

    public int HttpStatus { get; init; }

    public string Error { get; init; } = "";

    /// <summary>The IP address that a failed attempt went to. Empty if it is unknown, as behind a proxy.</summary>
    public string Address
    {
        get => _rare?.Address ?? "";
        init => _rare = RareFields.Of(value, Worker, Log);
    }

    /// <summary>The instance that had the long job, as it has named itself.</summary>
    public string Worker
    {
        get => _rare?.Worker ?? "";
        init => _rare = RareFields.Of(Address, value, Log);
    }

    /// <summary>The last log of its worker. Only the newest run and the open failure have it.</summary>
    public string Log
    {
        get => _rare?.Log ?? "";
        init => _rare = RareFields.Of(Address, Worker, value);
    }

    /// <summary>
    /// The beginning of the response body, if it is text. Only the latest failed run and the latest success have it.
    /// </summary>
    public string Answer { get; init; } = "";

    public long StartMs { get; init; }

    public long EndMs { get; init; }

    public ulong NodeId { get; init; }

    /// <summary>The secrets of the tokens of a long job, because a worker can still report its success.</summary>
    public ByteString Secrets { get; init; } = ByteString.Empty;

    /// <summary>The id of the run that this one followed, or empty.</summary>
    public string AfterRun { get; init; } = "";

    /// <summary>The last message of its worker. Only the newest run has it, unless the task is watched.</summary>
    public string Message { get; init; } = "";

    /// <summary>Whether the response was still open at the timeout, so that xcron closed the connection.</summary>
    public bool HasHungUp { get; init; }

    /// <summary>For a run, of all its attempts.</summary>
    public Work Work { get; init; }

    /// <summary>The last progress that the worker of a failed attempt reported, or 0.</summary>
    public int ProgressMillionths { get; init; }

    public double? Progress => ProgressMillionths == 0 ? null : (double)ProgressMillionths / Whole;

    /// <summary>The earlier attempt that <see cref="Work"/> is due to, or null if it is due to the last one.</summary>
    public FinishedRun? DecidingAttempt { get; init; }

    /// <summary>For skipped due times: how many, from <see cref="ScheduledMs"/> on. 0 if it is not recorded.</summary>
    public long Missed { get; init; }

    /// <summary>The last of them if there are several, otherwise 0.</summary>
    public long MissedUntilMs { get; init; }

    /// <summary>The last due time that this entry is about.</summary>
    public long LastScheduledMs => Math.Max(ScheduledMs, MissedUntilMs);

    /// <summary>Whether the task has got another URL since.</summary>
    public bool IsUrlChanged { get; init; }

    public RunMarks Marks { get; init; }

    public bool IsDismissed => Marks.HasFlag(RunMarks.Dismissed);

    public bool HasOwnBody => Marks.HasFlag(RunMarks.OwnBody);

    public bool IsOfBackfill => Marks.HasFlag(RunMarks.Backfill);

    /// <summary>Whether it has failed. Cancelling its retry does not undo that.</summary>
    public bool IsFailure => Status == RunStatus.Failed || Marks.HasFlag(RunMarks.HadFailed);

    /// <summary>Whether one of its scheduled times is within these, which are both included.</summary>
    public bool Touches(long firstMs, long lastMs) => ScheduledMs <= lastMs && firstMs <= LastScheduledMs;

    /// <summary>Such as "attempt 1, at 33 %: silent since …". Empty if the last attempt has decided.</summary>
    public string WorkDetail => DecidingAttempt is not { } attempt ? "" : string.Create(
        CultureInfo.InvariantCulture,
        $"attempt {attempt.Attempt}{(attempt.Progress is { } done ? $", at {(int)Math.Round(done * 100)} %" : "")}: "
        + $"{attempt.Error}");

    private sealed record RareFields(string Address, string Worker, string Log)
    {
        public static RareFields? Of(string address, string worker, string log) =>
            address.Length + worker.Length + log.Length == 0 ? null : new(address, worker, log);
    }
}

internal enum RunStatus
{
    Ok = 0,
    Failed = 1,
    Skipped = 2,
    Cancelled = 3,
}
