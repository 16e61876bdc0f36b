using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>A run that has not ended. Immutable: each transition returns the run in its next state.</summary>
internal sealed record OpenRun
{
    public required RunState State { get; init; }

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

    /// <summary>Whether retryRun has opened it again. It is then manual, but does not count again.</summary>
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

    public FinishedRun? LastAttempt { get; init; }

    /// <summary>
    /// The body with which the run started, if an update has changed the task's body since. Otherwise null. Receivers
    /// identify a run by its id, so only retryRun may give a run a different body.
    /// </summary>
    public byte[]? Body { get; init; }

    /// <summary>
    /// Whether certainly no attempt of the run was sent yet. Before one is sent, this is recorded in the log
    /// (<see cref="AttemptOutcome.Sending"/>). Known only for tasks with max_attempts 1 and for runs that were given
    /// back.
    /// </summary>
    public bool IsUnsent { get; init; }

    /// <summary>Null unless an attempt was claimed as a long job.</summary>
    public LongJob? Job { get; init; }

    /// <summary>The id of the run that this one follows, or empty.</summary>
    public string AfterRun { get; init; } = "";

    /// <summary>Whether a later due time has started a run or was skipped while this run was open.</summary>
    public bool IsOvertaken { get; init; }

    /// <summary>Of the attempts that have ended. None if the run began before the cluster version 0.4.</summary>
    public Work Work { get; init; }

    /// <summary>The attempt that <see cref="Work"/> is due to, unless that is <see cref="LastAttempt"/>.</summary>
    public FinishedRun? DecidingAttempt { get; init; }

    /// <summary>
    /// Whether the session has given the current attempt back unsent. An imported attempt is given back too, but may
    /// have been sent.
    /// </summary>
    public bool IsReturned { get; init; }

    /// <summary>Whether the task has got another URL since the last attempt began.</summary>
    public bool IsUrlChanged { get; init; }

    /// <summary>
    /// Whether it gets no further attempt for now, because it was restored paused, is in order or has retry.for.
    /// Invariant: its task is paused.
    /// </summary>
    public bool IsHeld { get; init; }

    public RunMarks Marks { get; init; }

    /// <summary>For a one-time task: when its first failed attempt began, or 0.</summary>
    public long FailingSinceMs { get; init; }

    /// <summary>The same, but a retry by hand sets it back to 0. retry.for counts from here.</summary>
    public long RetrySinceMs { get; init; }

    /// <summary>For a one-time task: how many responses must_report has refused.</summary>
    public int Unreported { get; init; }

    /// <summary>For a one-time task: whether a person has asked for its current or next attempt.</summary>
    public bool IsAskedFor => RetrySinceMs == 0 && (IsByHand || Failures > 0);

    /// <summary>The same, if retryRun has brought that attempt forward. It needs no budget.</summary>
    public bool IsHastened => RetrySinceMs == 0 && Failures > 0;

    /// <summary>Whether it waits for an attempt, now or later.</summary>
    public bool HasAttemptToCome => WaitsForSending(long.MaxValue);

    /// <summary>Whether an attempt has failed, and the next one has not begun.</summary>
    public bool IsRetrying => State == RunState.AwaitingRetry || (State == RunState.GivenBack && Failures > 0);

    /// <summary>The earliest time of the next attempt of a retrying run. 0 also while a pause holds it.</summary>
    public long NextAttemptMs => !IsRetrying || IsHeld ? 0 : RetryAtMs != 0 ? RetryAtMs : ClaimedMs;

    /// <summary>
    /// Whether it was dismissed during an attempt, and a pause has held it since that ended. It will never be sent.
    /// </summary>
    public bool IsHeldAfterDismissal =>
        IsHeld && HasAttemptToCome && !MayBeAtWork && Marks.HasFlag(RunMarks.Dismissed);

    public bool HasOwnBody => Marks.HasFlag(RunMarks.OwnBody);

    public bool IsOfBackfill => Marks.HasFlag(RunMarks.Backfill);

    /// <summary>Whether a due time opened the run, and neither a user nor the run of another task.</summary>
    public bool IsFromSchedule => !IsByHand && AfterRun.Length == 0;

    /// <summary>Whether one of its attempts has failed.</summary>
    public bool IsFailing => Failures > 0 || FailingSinceMs != 0;

    /// <summary>Whether an attempt has no outcome yet. Other runs of the task then overlap this one.</summary>
    public bool IsUnderWay => State switch
    {
        RunState.Claimed or RunState.GivenBack or RunState.Accepted or RunState.Stopping => true,
        RunState.NotBegun or RunState.AwaitingRetry => false,
    };

    /// <summary>Whether the run waits for the reports of a worker.</summary>
    public bool IsWithWorker => State switch
    {
        RunState.Accepted or RunState.Stopping => true,
        RunState.NotBegun or RunState.Claimed or RunState.GivenBack or RunState.AwaitingRetry => false,
    };

    /// <summary>Whether a worker has the long job, or may have it although no 202 is recorded.</summary>
    public bool MayBeAtWork => State switch
    {
        RunState.Accepted or RunState.Stopping => true,
        RunState.Claimed or RunState.GivenBack => Job is { IsRevoked: false } job && (!IsUnsent || job.IsInDoubt),
        RunState.NotBegun or RunState.AwaitingRetry => false,
    };

    /// <summary>Whether no service can have seen the run, and no session is about to send it.</summary>
    public bool IsUntouched => State switch
    {
        RunState.NotBegun => true,
        RunState.GivenBack => IsUnsent && Failures == 0 && !MayBeAtWork,
        RunState.Claimed or RunState.AwaitingRetry or RunState.Accepted or RunState.Stopping => false,
    };

    /// <summary>Whether the silence of its worker or its timeout can end the attempt.</summary>
    public bool CanExpire => IsWithWorker && RetryAtMs == 0;

    /// <summary>Whether nobody has confirmed that a worker has it, and a pause keeps xcron from asking again.</summary>
    public bool IsHeldInDoubt => IsWithWorker && IsHeld;

    /// <summary>Whether the run waits for its turn. Lists then show it as waiting instead of running.</summary>
    public bool IsWaiting => State switch
    {
        RunState.NotBegun or RunState.GivenBack => true,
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

    /// <summary>Whether the run holds a slot in the queue of its task, which has this name.</summary>
    public bool HoldsSlot(string queue) => State switch
    {
        RunState.Claimed => true,
        RunState.Accepted or RunState.Stopping => Job!.Queue == queue,
        RunState.NotBegun or RunState.GivenBack or RunState.AwaitingRetry => false,
    };

    /// <summary>Whether it waits until its task is resumed: the run of a follower, or one that is held.</summary>
    public bool IsHeldBy(bool isPaused) =>
        isPaused
        && (IsHeld ? !CanExpire && State != RunState.Claimed : State == RunState.NotBegun && !IsByHand);

    /// <summary>Whether its next attempt is due.</summary>
    public bool WaitsForSending(long nowMs) => State == RunState.GivenBack || (RetryAtMs != 0 && RetryAtMs <= nowMs);

    /// <summary>Whether this session has this attempt of the run.</summary>
    public bool IsAttempt(int attempt, OwnerSession session) =>
        State == RunState.Claimed && Attempt == attempt && ClaimedBy == session;

    /// <summary>Whether the attempt has no outcome, and no living session or worker will give it one.</summary>
    public bool IsLost(Ownership owners, long nowMs) => State switch
    {
        RunState.Claimed => !owners.IsAlive(ClaimedBy),
        RunState.GivenBack => !IsHeld,
        RunState.Accepted => !IsHeld && RetryAtMs != 0 && RetryAtMs <= nowMs,
        RunState.NotBegun or RunState.AwaitingRetry or RunState.Stopping => false,
    };

    /// <summary>A session starts the next attempt.</summary>
    public OpenRun Claim(OwnerSession session, long nowMs, bool isSentAtMostOnce) => this with
    {
        State = RunState.Claimed,
        Attempt = Attempt + 1,
        Failures = State == RunState.Accepted ? Failures + 1 : Failures,
        Job = State == RunState.Accepted ? Job! with { AcceptedMs = 0, Queue = "" } : Job,
        ClaimedBy = session,
        ClaimedMs = nowMs,
        RetryAtMs = 0,
        IsUnsent = IsUnsent || isSentAtMostOnce,
        IsReturned = false,
        IsUrlChanged = false,
    };

    /// <summary>The session is about to send its attempt.</summary>
    public OpenRun Announce() => this with { IsUnsent = false };

    /// <summary>The session has not sent its attempt and never will.</summary>
    public OpenRun GiveBack(bool isSentAtMostOnce) => this with
    {
        State = RunState.GivenBack,
        ClaimedBy = OwnerSession.None,
        IsUnsent = IsUnsent || Attempt == 1 || isSentAtMostOnce,
        IsReturned = Work != Work.None,
    };

    /// <summary>The attempt has failed, and another one follows.</summary>
    /// <param name="retryAtMs">The time of the next one.</param>
    /// <param name="mayBeAccepted">No response came, so the token of a long job stays valid.</param>
    public OpenRun AwaitRetry(long retryAtMs, bool mayBeAccepted) => this with
    {
        State = RunState.AwaitingRetry,
        Failures = Failures + 1,
        ClaimedBy = OwnerSession.None,
        RetryAtMs = retryAtMs,
        IsUnsent = false,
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

    /// <summary>The worker has reported. Null keeps the progress or the message.</summary>
    public OpenRun Hear(long nowMs, double? progress, string? message) => this with
    {
        RetryAtMs = 0,
        Job = Job! with
        {
            HeardMs = Math.Max(Job.HeardMs, nowMs),
            Progress = progress ?? Job.Progress,
            Message = message ?? Job.Message,
        },
    };

    /// <summary>The long job is cancelled.</summary>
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
