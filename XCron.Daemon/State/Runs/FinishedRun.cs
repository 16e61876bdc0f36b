using System.Globalization;
using Google.Protobuf;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// A row of a task's history: the result of a run, or one or more due times that were skipped. The same type also holds
/// the result of a single failed attempt, as in <see cref="OpenRun.LastAttempt"/>. Immutable.
/// </summary>
internal sealed record FinishedRun
{
    /// <summary>The <see cref="ProgressMillionths"/> of work that is complete.</summary>
    public const int Whole = 1_000_000;

    // Few runs have an address, a worker or a log. So these share one object, which is null for all other runs.
    private readonly RareFields? _rare;

    /// <summary>The number of the run within its task, see <see cref="RunId"/>.</summary>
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

    /// <summary>The name that the worker of a long job has reported for itself.</summary>
    public string Worker
    {
        get => _rare?.Worker ?? "";
        init => _rare = RareFields.Of(Address, value, Log);
    }

    /// <summary>
    /// The last log that the worker has reported. Only the newest run and the task's open failure keep it.
    /// </summary>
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

    /// <summary>For a run that has ended while it waited for a retry: how long it had waited. Otherwise 0.</summary>
    public long WaitedMs { get; init; }

    public long AttemptEndMs => EndMs - WaitedMs;

    /// <summary>How long the last attempt took.</summary>
    public long TookMs => Math.Max(0, AttemptEndMs - StartMs);

    public ulong NodeId { get; init; }

    /// <summary>The secrets of the tokens of a long job, because a worker can still report its success.</summary>
    public ByteString Secrets { get; init; } = ByteString.Empty;

    /// <summary>The id of the run that this one followed, or empty.</summary>
    public string AfterRun { get; init; } = "";

    /// <summary>The worker's last message. Only the newest run keeps it, unless the task is watched.</summary>
    public string Message { get; init; } = "";

    /// <summary>Whether the response was still open at the timeout, so that xcron closed the connection.</summary>
    public bool HasHungUp { get; init; }

    /// <summary>What the service may have done. For a run, this covers all its attempts.</summary>
    public Work Work { get; init; }

    /// <summary>The last progress that the worker of a failed attempt reported, or 0.</summary>
    public int ProgressMillionths { get; init; }

    public double? Progress => ProgressMillionths == 0 ? null : (double)ProgressMillionths / Whole;

    /// <summary>
    /// The earlier attempt that has caused the value of <see cref="Work"/>. Null if the last attempt has.
    /// </summary>
    public FinishedRun? DecidingAttempt { get; init; }

    /// <summary>For skipped due times: how many, from <see cref="ScheduledMs"/> on. 0 if it is not recorded.</summary>
    public long Missed { get; init; }

    /// <summary>The last skipped due time if there are several, otherwise 0.</summary>
    public long MissedUntilMs { get; init; }

    /// <summary>The last due time that this entry is about.</summary>
    public long LastScheduledMs => Math.Max(ScheduledMs, MissedUntilMs);

    /// <summary>Whether the task has got another URL since.</summary>
    public bool IsUrlChanged { get; init; }

    public RunFlags Flags { get; init; }

    public bool IsDismissed => Flags.HasFlag(RunFlags.Dismissed);

    public bool HasOwnBody => Flags.HasFlag(RunFlags.OwnBody);

    public bool IsOfBackfill => Flags.HasFlag(RunFlags.Backfill);

    /// <summary>Whether the run has failed. A failed run whose retry was cancelled still counts as failed.</summary>
    public bool IsFailure => Status == RunStatus.Failed || Flags.HasFlag(RunFlags.HadFailed);

    /// <summary>Whether the scheduled times of this row overlap a range, which includes both ends.</summary>
    public bool Touches(long firstMs, long lastMs) => ScheduledMs <= lastMs && firstMs <= LastScheduledMs;

    /// <summary>
    /// Describes the <see cref="DecidingAttempt"/>, such as "attempt 1, at 33 %: silent since …". Empty if there is
    /// none.
    /// </summary>
    public string WorkDetail
    {
        get
        {
            if (DecidingAttempt is not { } attempt)
                return "";
            var progress = attempt.Progress is { } done ? $", at {(int)Math.Round(done * 100)} %" : "";
            return string.Create(CultureInfo.InvariantCulture, $"attempt {attempt.Attempt}{progress}: {attempt.Error}");
        }
    }

    private sealed record RareFields(string Address, string Worker, string Log)
    {
        public static RareFields? Of(string address, string worker, string log) =>
            address.Length + worker.Length + log.Length == 0 ? null : new(address, worker, log);
    }
}

/// <summary>How a run has ended. The numbers are stored.</summary>
internal enum RunStatus
{
    Ok = 0,
    Failed = 1,
    Skipped = 2,
    Cancelled = 3,
}
