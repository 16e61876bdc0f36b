using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// A run that has not ended, with the questions that rules ask about it and its transitions between the values of
/// <see cref="RunState"/>. It is part of its task's record. Immutable: each transition returns the run in its next
/// state.
/// <para>
/// A manual run, also called a run by hand, is one that a person has asked for. In this file, a run is "held" if a
/// pause of its task keeps it from getting an attempt. That is different from a run that in_order blocks.
/// </para>
/// </summary>
internal sealed record OpenRun
{
    public required RunState State { get; init; }

    /// <summary>The number of the run within its task, see <see cref="RunId"/>.</summary>
    public required long Sequence { get; init; }

    /// <summary>The due time of the run.</summary>
    public required long ScheduledMs { get; init; }

    /// <summary>
    /// How long after its due time the run was supposed to start, because of jitter or because a manual run makes up
    /// for a past time.
    /// </summary>
    public long DelayMs { get; init; }

    /// <summary>Whether this is a manual run.</summary>
    public bool IsByHand { get; init; }

    /// <summary>
    /// Whether retryRun has opened the run again. It is then manual, but is not counted as a further run.
    /// </summary>
    public bool IsReopened { get; init; }

    /// <summary>
    /// No attempt is sent before this time, by the clock of the sending node. Manual runs do not have to wait.
    /// </summary>
    public long NotBeforeMs => IsByHand ? 0 : ScheduledMs + DelayMs;

    /// <summary>
    /// The number of the current attempt. It rises with every claim of the run, and is 0 before the first one.
    /// </summary>
    public required int Attempt { get; init; }

    /// <summary>
    /// The number of attempts that were recorded as failed. Attempts of lost sessions do not count towards
    /// max_attempts.
    /// </summary>
    public int Failures { get; init; }

    /// <summary>The session with the current attempt. None unless the run is claimed.</summary>
    public OwnerSession ClaimedBy { get; init; }

    public long ClaimedMs { get; init; }

    /// <summary>The earliest time for the next claim, or 0 if the run waits for no time.</summary>
    public long RetryAtMs { get; init; }

    /// <summary>
    /// When an outage ends, the owner may claim the retry before <see cref="RetryAtMs"/>, but not before this time. It
    /// covers Retry-After, and the timeout after a lost contact. 0 if the run keeps its retry time in any case.
    /// </summary>
    public long EarliestRetryMs { get; init; }

    /// <summary>Whether it waits for a retry that the end of an outage can bring forward.</summary>
    public bool MayBeWoken => State == RunState.AwaitingRetry && EarliestRetryMs != 0;

    public FinishedRun? LastAttempt { get; init; }

    /// <summary>
    /// The body with which the run started, if an update has changed the task's body since. Otherwise null. Receivers
    /// identify a run by its id, so only retryRun may give a run a different body.
    /// </summary>
    public byte[]? Body { get; init; }

    /// <summary>
    /// Whether it is certain that no attempt of the run was sent yet. While this is set, a session writes
    /// <see cref="AttemptOutcome.Sending"/> to the log before it sends. It is set only for tasks with max_attempts 1,
    /// and for runs that were requeued.
    /// </summary>
    public bool IsUnsent { get; init; }

    /// <summary>Null unless an attempt was claimed as a long job.</summary>
    public LongJob? Job { get; init; }

    /// <summary>The id of the run that this one follows, or empty.</summary>
    public string AfterRun { get; init; } = "";

    /// <summary>Whether a later due time has started a run or was skipped while this run was open.</summary>
    public bool IsOvertaken { get; init; }

    /// <summary>
    /// What the service may have done in the attempts that have ended. None if the run began before 0.4.
    /// </summary>
    public Work Work { get; init; }

    /// <summary>
    /// The attempt that has caused the value of <see cref="Work"/>. Null if <see cref="LastAttempt"/> has.
    /// </summary>
    public FinishedRun? DecidingAttempt { get; init; }

    /// <summary>
    /// Whether the session has requeued the current attempt unsent. An imported attempt is requeued too, but may
    /// have been sent.
    /// </summary>
    public bool IsReturned { get; init; }

    /// <summary>Whether the task has got another URL since the last attempt began.</summary>
    public bool IsUrlChanged { get; init; }

    /// <summary>
    /// Whether the run gets no further attempt until its task is resumed. A pause does this to a run that has failed,
    /// that was restored paused, or whose task is in order or is a one-time task with retry.for.
    /// Invariant: the task is paused.
    /// </summary>
    public bool IsHeld { get; init; }

    public RunFlags Flags { get; init; }

    /// <summary>When its first failed attempt began, or 0.</summary>
    public long FailingSinceMs { get; init; }

    /// <summary>
    /// retry.for counts from here. It is like <see cref="FailingSinceMs"/>, but a retry by hand resets it to 0, and a
    /// resume sets it to its own time.
    /// </summary>
    public long RetrySinceMs { get; init; }

    /// <summary>How many of its attempts have lost contact with the service, or with its worker.</summary>
    public int UnknownAttempts { get; init; }

    /// <summary>
    /// Whether <see cref="LastAttempt"/> has lost contact with the service. The run then gets another attempt even if
    /// the next run is due or retry.for has ended. Never set for a long job.
    /// </summary>
    public bool HasLostContact { get; init; }

    /// <summary>
    /// Whether the current attempt follows a lost contact, and began when the next run was due. No retry follows it.
    /// </summary>
    public bool IsLastTry { get; init; }

    /// <summary>Whether a pause has held its retry, and no attempt has ended since the resume.</summary>
    public bool IsResumed => LastAttempt is { } last && RetrySinceMs > last.EndMs;

    /// <summary>
    /// Whether a person has asked for its current or next attempt. A failure sets <see cref="RetrySinceMs"/>, and only
    /// a retry by hand resets it. So this is a manual run that has not failed yet, or a run that a person has retried
    /// since its last failure.
    /// </summary>
    public bool IsAskedFor => RetrySinceMs == 0 && (IsByHand || Failures > 0);

    /// <summary>
    /// Whether retryRun has brought its attempt forward. Such an attempt does not use the budget for retries.
    /// </summary>
    public bool IsHastened => RetrySinceMs == 0 && Failures > 0;

    /// <summary>Whether the run waits for an attempt, now or later.</summary>
    public bool HasAttemptToCome => WaitsForSending(long.MaxValue);

    /// <summary>Whether an attempt has failed, and the next one has not begun.</summary>
    public bool IsRetrying => State == RunState.AwaitingRetry || (State == RunState.Requeued && Failures > 0);

    /// <summary>The earliest time of the next attempt. 0 if the run is not retrying, or if a pause holds it.</summary>
    public long NextAttemptMs
    {
        get
        {
            if (!IsRetrying || IsHeld)
                return 0;

            // A requeued attempt has no retry time, so treat it as due since its claim.
            return RetryAtMs != 0 ? RetryAtMs : ClaimedMs;
        }
    }

    /// <summary>
    /// Whether the run was dismissed during an attempt, and a pause has held it since that attempt ended. It will never
    /// be sent again.
    /// </summary>
    public bool IsHeldAfterDismissal =>
        IsHeld && HasAttemptToCome && !MayBeAtWork && Flags.HasFlag(RunFlags.Dismissed);

    public bool HasOwnBody => Flags.HasFlag(RunFlags.OwnBody);

    public bool IsOfBackfill => Flags.HasFlag(RunFlags.Backfill);

    /// <summary>Whether a due time opened the run, and neither a user nor the run of another task.</summary>
    public bool IsFromSchedule => !IsByHand && AfterRun.Length == 0;

    /// <summary>Whether one of its attempts has failed.</summary>
    public bool IsFailing => Failures > 0 || FailingSinceMs != 0;

    /// <summary>Whether an attempt has no outcome yet. Other runs of the task then overlap this one.</summary>
    public bool IsUnderWay => State switch
    {
        RunState.Claimed or RunState.Requeued or RunState.Accepted or RunState.Stopping => true,
        RunState.NotBegun or RunState.AwaitingRetry => false,
    };

    /// <summary>Whether the run waits for the reports of a worker.</summary>
    public bool IsWithWorker => State switch
    {
        RunState.Accepted or RunState.Stopping => true,
        RunState.NotBegun or RunState.Claimed or RunState.Requeued or RunState.AwaitingRetry => false,
    };

    /// <summary>Whether a worker has the long job, or may have it although no 202 is recorded.</summary>
    public bool MayBeAtWork => State switch
    {
        RunState.Accepted or RunState.Stopping => true,
        RunState.Claimed or RunState.Requeued => Job is { IsRevoked: false } job && (!IsUnsent || job.IsInDoubt),
        RunState.NotBegun or RunState.AwaitingRetry => false,
    };

    /// <summary>Whether no service can have seen the run, and no session is about to send it.</summary>
    public bool IsUntouched => State switch
    {
        RunState.NotBegun => true,
        RunState.Requeued => IsUnsent && Failures == 0 && !MayBeAtWork,
        RunState.Claimed or RunState.AwaitingRetry or RunState.Accepted or RunState.Stopping => false,
    };

    /// <summary>
    /// Whether the silence of its worker or its timeout can end the attempt. A job whose request got no response can
    /// have a retry time. It then does not expire, but is sent again.
    /// </summary>
    public bool CanExpire => IsWithWorker && RetryAtMs == 0;

    /// <summary>
    /// Whether a 202 or a report shows that a worker has the run. A request without a response only leaves that open.
    /// </summary>
    public bool IsConfirmedByWorker =>
        CanExpire && (LastAttempt is not { } last || last.Attempt != Attempt || Job!.LastReportMs >= last.StartMs);

    /// <summary>
    /// Whether a worker may have the run without having confirmed it, and a pause prevents another attempt.
    /// </summary>
    public bool IsHeldInDoubt => IsWithWorker && IsHeld;

    /// <summary>Whether the run waits for its turn. Lists then show it as waiting instead of running.</summary>
    public bool IsWaiting => State switch
    {
        RunState.NotBegun or RunState.Requeued => true,
        RunState.Claimed or RunState.AwaitingRetry or RunState.Accepted or RunState.Stopping => false,
    };

    /// <summary>A run that can begin at the given time.</summary>
    public static OpenRun New(
        long sequence, long scheduledMs, long delayMs, long nowMs, ClusterVersion version) => new()
    {
        Work = version.Has(Rule.StoredWork) ? Work.NotStarted : Work.None,
        State = RunState.NotBegun,
        Sequence = sequence,
        ScheduledMs = scheduledMs,
        DelayMs = delayMs,
        Attempt = 0,
        RetryAtMs = nowMs,
    };

    /// <summary>
    /// Whether the run holds a slot in the queue of its task. <paramref name="queue"/> is that queue's name.
    /// </summary>
    public bool HoldsSlot(string queue) => State switch
    {
        RunState.Claimed => true,
        RunState.Accepted or RunState.Stopping => Job!.Queue == queue,
        RunState.NotBegun or RunState.Requeued or RunState.AwaitingRetry => false,
    };

    /// <summary>Whether the run must wait until its task is resumed.</summary>
    public bool IsHeldBy(bool isPaused)
    {
        if (!isPaused)
            return false;

        // A held run finishes the attempt that a session or a worker has, and waits only for the next attempt.
        if (IsHeld)
            return !CanExpire && State != RunState.Claimed;

        // Otherwise, a pause holds only the runs that a predecessor has opened and that have not begun.
        return State == RunState.NotBegun && !IsByHand;
    }

    /// <summary>Whether its next attempt is due.</summary>
    public bool WaitsForSending(long nowMs) => State == RunState.Requeued || (RetryAtMs != 0 && RetryAtMs <= nowMs);

    /// <summary>Whether an attempt has failed since the run was in that former state.</summary>
    public bool HasFailedSince(OpenRun former) =>
        LastAttempt is { } last && last.Attempt != former.LastAttempt?.Attempt;

    /// <summary>Whether this session has this attempt of the run.</summary>
    public bool IsAttempt(int attempt, OwnerSession session) =>
        State == RunState.Claimed && Attempt == attempt && ClaimedBy == session;

    /// <summary>Whether the attempt has no outcome, and no living session or worker will give it one.</summary>
    public bool IsLost(Ownership owners, long nowMs) => State switch
    {
        RunState.Claimed => !owners.IsAlive(ClaimedBy),
        RunState.Requeued => !IsHeld,

        // The request of the long job got no response, and no worker has reported by the time of the retry.
        RunState.Accepted => !IsHeld && RetryAtMs != 0 && RetryAtMs <= nowMs,
        RunState.NotBegun or RunState.AwaitingRetry or RunState.Stopping => false,
    };

    /// <summary>
    /// A session starts the next attempt. If the run was <see cref="RunState.Accepted"/>, no worker has confirmed the
    /// last attempt, which now counts as failed. <paramref name="isSentAtMostOnce"/> stands for max_attempts 1.
    /// </summary>
    public OpenRun Claim(OwnerSession session, long nowMs, bool isSentAtMostOnce) => this with
    {
        State = RunState.Claimed,
        Attempt = Attempt + 1,
        Failures = State == RunState.Accepted ? Failures + 1 : Failures,
        Job = State == RunState.Accepted ? Job! with { AcceptedMs = 0, Queue = "" } : Job,
        ClaimedBy = session,
        ClaimedMs = nowMs,
        RetryAtMs = 0,
        EarliestRetryMs = 0,
        IsUnsent = IsUnsent || isSentAtMostOnce,
        IsReturned = false,
        IsUrlChanged = false,
    };

    /// <summary>The session is about to send its attempt.</summary>
    public OpenRun Announce() => this with { IsUnsent = false };

    /// <summary>The session has not sent its attempt and never will.</summary>
    public OpenRun Requeue(bool isSentAtMostOnce) => this with
    {
        State = RunState.Requeued,
        ClaimedBy = OwnerSession.None,

        // The whole run is unsent if no earlier attempt was sent. The first attempt has none before it. With
        // max_attempts 1, a lost attempt is replaced only if it was unsent.
        IsUnsent = IsUnsent || Attempt == 1 || isSentAtMostOnce,
        IsReturned = Work != Work.None, // A run that began before 0.4 does not store this.
    };

    /// <summary>
    /// The attempt has failed, and another attempt follows at <paramref name="retryAtMs"/>. If no response came
    /// (<paramref name="mayBeAccepted"/>), a worker may have the long job, so its token stays valid.
    /// </summary>
    public OpenRun AwaitRetry(long retryAtMs, bool mayBeAccepted) => this with
    {
        State = RunState.AwaitingRetry,
        Failures = Failures + 1,
        ClaimedBy = OwnerSession.None,
        RetryAtMs = retryAtMs,
        IsUnsent = false,
        IsLastTry = false,
        Job = Job is null || mayBeAccepted ? Job : Job with { IsRevoked = true, AcceptedMs = 0, Queue = "" },
    };

    /// <summary>A worker has the long job. If the attempt was recorded as failed, that was wrong.</summary>
    public OpenRun Accept(long nowMs, string queue) => this with
    {
        State = RunState.Accepted,
        Failures = State == RunState.AwaitingRetry ? Failures - 1 : Failures,
        ClaimedBy = OwnerSession.None,
        RetryAtMs = 0,
        IsUnsent = false,
        Job = Job! with { AcceptedMs = nowMs, Queue = queue },
    };

    /// <summary>The worker has reported. A progress or a message that is null keeps its former value.</summary>
    public OpenRun WithReport(long nowMs, double? progress, string? message) => this with
    {
        RetryAtMs = 0,
        Job = Job! with
        {
            LastReportMs = Math.Max(Job.LastReportMs, nowMs),
            Progress = progress ?? Job.Progress,
            Message = message ?? Job.Message,
        },
    };

    /// <summary>The long job is cancelled. A run that no worker has confirmed counts as accepted from now on.</summary>
    public OpenRun Stop(long nowMs, string queue) =>
        (IsWithWorker ? this : Accept(nowMs, queue)) with { State = RunState.Stopping, RetryAtMs = 0 };

    /// <summary>The result of a run that ends without the result of a request.</summary>
    public FinishedRun EndedAs(RunStatus status, long nowMs) => new()
    {
        Sequence = Sequence,
        ScheduledMs = ScheduledMs,
        Attempt = Attempt,
        Status = status,
        StartMs = ClaimedMs,
        EndMs = nowMs,
        NodeId = Job?.NodeId ?? ClaimedBy.Node.Value,
        Message = Job?.Message ?? "",
        Worker = Job?.Worker ?? "",
        Log = Job?.Log ?? "",
    };
}
