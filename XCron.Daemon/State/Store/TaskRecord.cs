using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Store;

/// <summary>
/// One task, with its definition and all of its state: schedule, open runs, history and debts. The store decodes it
/// from its bytes when somebody needs it. It is immutable: a rule returns a new record with the next revision. Times
/// are Unix milliseconds, and 0 means none.
/// </summary>
internal sealed record TaskRecord
{
    // Two results of WakeAtMs. The time 1 has always passed.
    private const long Never = 0;
    private const long AtOnce = 1;

    // Few tasks have any of these fields. They are in a separate object, so that the other records stay small.
    private readonly RareFields? _rare;

    public required TaskId Id { get; init; }

    public required long CreateTimeMs { get; init; }

    /// <summary>The encoded TaskDefinition. The array is never modified. An update replaces it.</summary>
    public required byte[] DefinitionBytes { get; init; }

    public EncodedDefinition Definition => DefinitionBytes;

    /// <summary>
    /// The queue that the definition names, or null for the default queue. Installing a snapshot replaces all queues,
    /// so read the task again to see the current limits.
    /// </summary>
    public TaskQueue? Queue { get; init; }

    /// <summary>Rises with every change, so that a claim that is based on an older record is not granted.</summary>
    public required long Revision { get; init; }

    public required TaskPhase Phase { get; init; }

    /// <summary>The next unclaimed due time, or 0. It does not change while the task is paused.</summary>
    public long NextDueMs { get; init; }

    /// <summary>The jitter of the next due time.</summary>
    public int NextDelayMs { get; init; }

    /// <summary>A due time that is waiting for the open run to end, or 0.</summary>
    public long QueuedDueMs { get; init; }

    /// <summary>When to remove the finished task. 0 if it is not finished.</summary>
    public long ExpireAtMs { get; init; }

    /// <summary>
    /// The highest sequence of its runs, or 0. A sequence is the part of a run id that differs between the runs of a
    /// task, and is usually the run's due time. See <c>RunSequences</c>.
    /// </summary>
    public long RunSequence { get; init; }

    /// <summary>The number of opened runs that count towards max_runs.</summary>
    public long CountedRuns => RunCount + Runs.Count - (History?.ByHand ?? 0);

    /// <summary>The number of finished runs. Retries do not count.</summary>
    public long RunCount { get; init; }

    public long FailCount { get; init; }

    /// <summary>The number of due times that were skipped because of misfire, overlap, deadline or end_at.</summary>
    public long MissedCount { get; init; }

    public OpenRuns Runs { get; init; }

    /// <summary>The history of finished runs, or null.</summary>
    public RunHistory? History { get; init; }

    /// <summary>Null unless the task is in a chain.</summary>
    public ChainLinks? Links { get; init; }

    /// <summary>Null unless the task has a calendar. Do not modify it.</summary>
    public CalendarPlan? Plan { get; init; }

    /// <summary>
    /// A copy of the <see cref="ScheduledFailure"/> if the end of the history does not show it, and otherwise null. For
    /// example, Tuesday has failed, and then a retry of Monday succeeds. A copy is also kept if the failed run is open
    /// again or was dropped from the history, or if its row has lost the worker's log, which only the newest row keeps.
    /// </summary>
    public FinishedRun? KeptFailure { get; init; }

    /// <summary>Whether the history had dropped runs before an update gave it more room.</summary>
    public bool HasForgotten { get; init; }

    /// <summary>The latest scheduled time or end of a run that the history has dropped since 0.5, or 0.</summary>
    public long ForgottenMs { get; init; }

    /// <summary>
    /// The times that this task must not send, because a task that it replaced in a restore has run them. Null for most
    /// tasks.
    /// </summary>
    public TakenTimes? Taken
    {
        get => _rare?.Taken;
        init => _rare = ReferenceEquals(value, Taken) ? _rare : (Rare with { Taken = value }).OrNull;
    }

    /// <summary>Null unless runTask has given a run a body of its own.</summary>
    public OwnBodies? OwnBodies
    {
        get => _rare?.OwnBodies;
        init => _rare = ReferenceEquals(value, OwnBodies) ? _rare : (Rare with { OwnBodies = value }).OrNull;
    }

    /// <summary>Null unless the task takes or took part in a backfill.</summary>
    public BackfillState? Backfill
    {
        get => _rare?.Backfill;
        init => _rare = ReferenceEquals(value, Backfill) ? _rare : (Rare with { Backfill = value?.OrNull }).OrNull;
    }

    /// <summary>
    /// A failed one-time task can be kept longer than completed_retention. This is when it is removed. 0 for any other
    /// task.
    /// </summary>
    public long KeptUntilMs
    {
        get => _rare?.KeptUntilMs ?? 0;
        init => _rare = value == KeptUntilMs ? _rare : (Rare with { KeptUntilMs = value }).OrNull;
    }

    /// <summary>
    /// The exact times that are done or dismissed. Null unless the task has been watched, or a step of a backfill, in a
    /// cluster of 0.7 or later.
    /// </summary>
    public SettledTimes? Settled
    {
        get => _rare?.Settled;
        init => _rare = ReferenceEquals(value, Settled) ? _rare : (Rare with { Settled = value }).OrNull;
    }

    /// <summary>The times that have failed or were missed, if the task is due daily or more rarely. Or null.</summary>
    public UnresolvedTimes? Unresolved
    {
        get => _rare?.Unresolved;
        init => _rare = ReferenceEquals(value, Unresolved) ? _rare : (Rare with { Unresolved = value }).OrNull;
    }

    /// <summary>
    /// Until when the service may work on the task's latest attempt, if that has lost contact. Otherwise 0. It stays
    /// until another attempt has a result, so it can be in the past. See <c>LostContact</c>.
    /// </summary>
    public long BusyUntilMs
    {
        get => _rare?.BusyUntilMs ?? 0;
        init => _rare = value == BusyUntilMs ? _rare : (Rare with { BusyUntilMs = value }).OrNull;
    }

    /// <summary>What it was called before an apply renamed it, or empty.</summary>
    public string FormerName
    {
        get => _rare?.FormerName ?? "";
        init => _rare = value == FormerName ? _rare : (Rare with { FormerName = value }).OrNull;
    }

    /// <summary>
    /// The debts of the task. Null unless the task is watched, which means that done_within holds for it.
    /// </summary>
    public Ledger? Ledger { get; init; }

    /// <summary>
    /// Who has paused the task. Null if the task is not paused, or if that is unknown. Do not modify it.
    /// </summary>
    public PauseMessage? Pause
    {
        get => _rare?.Pause;
        init => _rare = ReferenceEquals(value, Pause) ? _rare : (Rare with { Pause = value }).OrNull;
    }

    /// <summary>
    /// The runs that a rule has just ended, oldest first. The history may have no room for all of them. This is empty
    /// in a stored record: <c>StateTables.Change</c> takes them out and passes them on.
    /// </summary>
    public ImmutableArray<FinishedRun> JustEnded { get; init; } = [];

    /// <summary>
    /// The former result of a run that a rule has just turned into a success, or null. It is not stored.
    /// </summary>
    public FinishedRun? JustCorrected { get; init; }

    /// <summary>
    /// The <see cref="ForgottenMs"/> of the runs that the history has just dropped, or 0. It is not stored.
    /// </summary>
    public long JustForgottenMs { get; init; }

    public bool IsWatched => Ledger is not null;

    public bool IsInOrder => Ledger is not null && Definition.IsInOrder;

    public Ordering Ordering => new(this);

    /// <inheritdoc cref="EncodedDefinition.RetriesForTime"/>
    public bool RetriesForTime => Definition.RetriesForTime;

    /// <summary>
    /// The first run that <see cref="OpenRun.IsHeldAfterDismissal"/>, or null. Always null for a task without
    /// retry.for.
    /// </summary>
    public OpenRun? HeldAfterDismissal =>
        RetriesForTime ? Runs.FirstOrDefault(static run => run.IsHeldAfterDismissal) : null;

    /// <summary>Whether it is a finished one-time task that has failed, and that nobody has dismissed.</summary>
    public bool IsUnrepairedOneTime => IsFinished && HasFailed && Definition.Type == TaskType.OneShot;

    /// <summary>
    /// Whether it is a failed one-time task that is only kept until <see cref="KeptUntilMs"/>. It is removed earlier if
    /// something needs its name, its queue or its memory.
    /// </summary>
    public bool IsEvictable => KeptUntilMs != 0 && !IsNeverSwept;

    /// <summary>Whether a due time gets no run, because it was dismissed.</summary>
    public bool Skips(long timeMs)
    {
        if (timeMs == 0 || Ledger is null || !Ledger.Dismisses(timeMs))
            return false;

        // SkipUntilMs covers the times that had come when they were dismissed, and those that were dismissed before an
        // update turned in_order off.
        return timeMs <= Ledger.SkipUntilMs || Ordering.DismissalStopsSending;
    }

    /// <summary>
    /// Like <see cref="Skips"/>, for a due time of any task. One without a ledger lists such a time as unresolved.
    /// </summary>
    public bool SkipsDue(long timeMs) =>
        Skips(timeMs) || Unresolved?.Find(timeMs) is { IsDismissed: true, HasFailed: false };

    /// <summary>Whether the owner has yet to record the skip of this time. The skip waits for no other run.</summary>
    public bool IsAboutToSkip(long timeMs) => timeMs == NextDueMs && Skips(timeMs);

    /// <summary>The task after which this one runs; 0 for none.</summary>
    public TaskId Predecessor => Links?.Predecessor ?? default;

    public bool IsFollower => Predecessor != default;

    public ImmutableArray<TaskId> Followers => Links?.Followers ?? [];

    /// <summary>The last claimed open run, which is usually the only one. Setting it replaces all open runs.</summary>
    public OpenRun? Run
    {
        get => Runs.First;
        init => Runs = value is null ? default : OpenRuns.Of([value]);
    }

    /// <summary>The last finished run or skipped due time.</summary>
    public FinishedRun? LastRun
    {
        get => History?.Last;
        init => History = value is null ? null : RunHistory.Of(value);
    }

    /// <summary>When the next run starts, including jitter, or 0.</summary>
    public long NextRunMs => NextDueMs == 0 ? 0 : NextDueMs + NextDelayMs;

    /// <summary>Whether the task is new: it has no runs and no skipped due times, and is not finished.</summary>
    public bool IsNew => this is
    {
        Runs.IsEmpty: true, History: null, QueuedDueMs: 0, ExpireAtMs: 0, RunSequence: 0, RunCount: 0, FailCount: 0,
        MissedCount: 0, Links: null, Plan: null, KeptFailure: null, HasForgotten: false, Ledger: null, Pause: null,
        ForgottenMs: 0, Taken: null, OwnBodies: null, Backfill: null, KeptUntilMs: 0, Settled: null, FormerName: "",
        Unresolved: null, BusyUntilMs: 0,
    };

    /// <summary>Whether the task is finished and will be removed.</summary>
    public bool IsFinished => Phase is TaskPhase.Completed or TaskPhase.Failed or TaskPhase.Expired;

    /// <summary>Records with equal content are equal, and so are their bytes.</summary>
    public bool Equals(TaskRecord? other) =>
        ReferenceEquals(this, other)
        || (other is not null && TaskFrame.ToBytes(this).AsSpan().SequenceEqual(TaskFrame.ToBytes(other)));

    public override int GetHashCode() => HashCode.Combine(Id, Revision);

    /// <summary>The body that an open run sends in place of the task's, or null.</summary>
    public ReadOnlyMemory<byte>? BodyOf(OpenRun run)
    {
        if (run.HasOwnBody)
            return OwnBodies!.Find(run.ScheduledMs)!.Body.Memory;

        // A run can keep the body that the task had before an update.
        return run.Body is { } kept ? kept : default(ReadOnlyMemory<byte>?);
    }

    /// <summary>
    /// The earliest time at which a claimed attempt could have been sent. For the first attempt of a due time, that is
    /// when the run was due, or when the previous run ended if it had to wait for that run. A pause is not considered,
    /// because the record does not show when a pause ended.
    /// </summary>
    public long SendableSinceMs(OpenRun run)
    {
        if (run is not { Attempt: 1, IsFromSchedule: true })
            return Math.Max(run.NotBeforeMs, run.ClaimedMs);

        var sinceMs = Math.Max(Math.Max(run.NotBeforeMs, CreateTimeMs), Math.Min(BusyUntilMs, run.ClaimedMs));
        if (Definition.Overlap == Overlap.Allow || LastRun is not { Status: not RunStatus.Skipped } previous)
            return sinceMs;
        return Math.Max(sinceMs, Math.Min(previous.EndMs, run.ClaimedMs));
    }

    /// <summary>
    /// The done_within and only_latest of the task or of its chain. The default if the task is not watched.
    /// </summary>
    public WatchSpec Watch => Ledger?.Spec ?? default;

    public bool HasFollower(TaskId task) => Followers.BinarySearch(task) >= 0;

    /// <summary>Returns the record with the given run as <see cref="Run"/>, or null if the run is not open.</summary>
    public TaskRecord? WithCurrentRun(long runSequence)
    {
        if (Runs.Find(runSequence) is not { } run)
            return null;
        return ReferenceEquals(Runs.First, run) ? this : this with { Runs = Runs.With(run) };
    }

    /// <summary>Returns the next revision with this run, which is new or replaces its previous version.</summary>
    public TaskRecord WithRun(OpenRun run) => this with { Revision = Revision + 1, Runs = Runs.With(run) };

    /// <summary>Returns the record with one more entry in its history. A full history drops its oldest.</summary>
    public TaskRecord WithEnded(FinishedRun run)
    {
        // The first entry fits into any history, so keep_runs need not be read from the definition.
        var keptRuns = LastRun is null ? EncodedDefinition.DefaultKeptRuns : Definition.KeptRuns;
        return this with
        {
            History = RunHistory.Add(History, run, keptRuns, Ledger is null ? 0 : Ledger.MaxMessageBytes),
            JustEnded = JustEnded.Add(run),
            JustForgottenMs = Math.Max(JustForgottenMs, History?.PushedOutUntilMs(keptRuns) ?? 0),
        };
    }

    /// <summary>Whether more runs can come: from a due time, from the ends of other runs, or with @manual.</summary>
    public bool HasFuture
    {
        get
        {
            if (NextDueMs != 0 || QueuedDueMs != 0)
                return true;
            return !IsFinished && (IsFollower || Definition.DelayMs != 0 || Definition.IsManual);
        }
    }

    public bool IsPausedByRestore => Phase == TaskPhase.Paused && !IsPausedOnPurpose;

    /// <summary>
    /// Whether the task is paused, but not by a restore. Any other pause can replace the pause of a restore.
    /// </summary>
    public bool IsPausedOnPurpose => Phase == TaskPhase.Paused && Pause?.By != TaskWords.PausedByRestore;

    /// <summary>
    /// Whether the task is paused, but neither by a restore nor because its service has answered HTTP 410.
    /// </summary>
    public bool IsPausedByPerson => IsPausedOnPurpose && Pause?.By != TaskWords.PausedBy410;

    /// <summary>
    /// Whether it is paused on purpose and the pause has no end time, so that another pause changes nothing.
    /// </summary>
    public bool IsPausedWithoutEnd => IsPausedOnPurpose && Pause is not { UntilMs: not 0 };

    /// <summary>Whether a pause would hold back a run.</summary>
    public bool CanPause(ClusterVersion version)
    {
        if (HasFuture || Phase == TaskPhase.Paused)
            return true;
        if (Runs.IsEmpty)
            return false;
        return version.Has(Rule.RetriesObeyPeople)
            || Ordering.HasEndlessRetries || RetriesForTime || Runs.FindNotBegun() is { IsByHand: false };
    }

    /// <summary>Whether it has open runs, and its pause holds all of them back.</summary>
    public bool HasOnlyHeldRuns => Phase == TaskPhase.Paused && Runs.AreHeldByPause;

    /// <summary>
    /// Whether the task stays after it has finished. Otherwise, its owner removes (sweeps) it at
    /// <see cref="ExpireAtMs"/>.
    /// </summary>
    public bool IsNeverSwept =>
        !Followers.IsEmpty // Followers need their predecessor.
        || !Definition.Set.IsEmpty // The next apply of the set would start the task again.
        || Ledger is { HasDebts: true } // Debts must be settled first.
        || (IsFollower && Ordering.SendsEveryTime) // The follower can still get times from before its end_at.
        || Backfill is { FirstTask.Value: not 0 }; // A backfill needs its steps.

    /// <summary>The failed run that makes the task a failing one, or null. See <c>FailureRules</c>.</summary>
    public FinishedRun? OpenFailure => ScheduledFailure ?? OwnBodies?.LatestFailure;

    /// <summary>The open failure among the runs that send the task's body, or null.</summary>
    public FinishedRun? ScheduledFailure => HasAnyFailure ? KeptFailure ?? History?.FailureAtEnd() : null;

    /// <summary>
    /// Whether runTask can give a run a body of its own. A GET has no body, and all runs of a one-time task do the same
    /// work.
    /// </summary>
    public bool TakesOwnBodies =>
        EncodedDefinition.Decode(DefinitionBytes) is { Type: TaskType.Periodic, Method: not "GET" };

    /// <summary>A quick check. If it is false, the task has no failure, and its history need not be searched.</summary>
    public bool HasAnyFailure =>
        FailCount != 0 || Runs.HasFailure || OwnBodies?.LatestFailure is not null;

    /// <summary>Whether the schedule has yet to use this time. A paused task does that after its resume.</summary>
    public bool IsStillDue(long timeMs) =>
        QueuedDueMs == timeMs || (NextDueMs != 0 && NextDueMs <= timeMs && !IsTaken(timeMs));

    /// <summary>Whether a time is sent however late it is, because it has waited for the run of a backfill.</summary>
    public bool IsDelayedByBackfill(long timeMs) => timeMs <= Backfill?.DelayedUntilMs;

    /// <summary>Whether this time is among the <see cref="Taken"/> times.</summary>
    public bool IsTaken(long timeMs) => Taken?.Find(timeMs) is not null;

    public bool HasFailed => OpenFailure is not null;

    /// <summary>
    /// A run that keeps the task from being deleted, because a worker has it or may have it. Before
    /// <see cref="Rule.JobsInDoubt"/>, only a run that a worker has counts. Any such run will do, so the end of an
    /// outage, which only moves their expiry, does not matter.
    /// </summary>
    public OpenRun? FindJobAtWork(ClusterVersion version) =>
        version.Has(Rule.JobsInDoubt) ? Runs.FindAtWork() : Runs.FindFirstToExpire(outageEndMs: 0);

    /// <summary>The answer to a change, with the state of the task before the change.</summary>
    public ChangeResult ToChangeResult()
    {
        // The answer names the open run, or else the last run. RunSequence is only the fallback, because the last run
        // does not have the highest sequence if it makes up for a past time, or follows a repetition.
        var openRun = Runs.Find(RunSequence) ?? Run;
        var lastSequence = openRun?.Sequence ?? LastRun?.Sequence ?? 0;
        return new(Id, lastSequence != 0 ? lastSequence : RunSequence) { Running = !Runs.IsEmpty };
    }

    /// <summary>
    /// When the owner of the task has to do something for it: claim a due time, a retry or a run of a lost session, or
    /// remove the task. 0 means never and 1 means now.
    /// </summary>
    /// <param name="owner">The current owner. A run of another session has to be claimed again.</param>
    public long WakeAtMs(OwnerSession owner)
    {
        var isPaused = Phase == TaskPhase.Paused;
        if (Runs.IsEmpty)
            return isPaused ? Never : WakeWithoutRunsAtMs();
        if (Runs.HasAttemptToTakeOver(owner))
            return AtOnce;

        // A queued time does not wait for the run of a backfill while that run has no attempt under way.
        if (QueuedDueMs != 0 && !isPaused && Runs.IdleBackfill is not null)
            return AtOnce;

        // The next due time wakes the task also during a run, because that time must be queued or skipped.
        var nextRunMs = isPaused ? Never : NextRunMs;
        var retryAtMs = Runs.FirstRetryMs(isPaused);
        return (nextRunMs, retryAtMs) switch
        {
            (Never, _) => retryAtMs,
            (_, Never) => nextRunMs,
            _ => Math.Min(nextRunMs, retryAtMs),
        };
    }

    /// <summary>
    /// When a follower finishes: 1 (now) if it has had its max_runs, otherwise its end_at. 0 means never.
    /// </summary>
    public long FollowerEndMs(in ScheduleSpec spec) =>
        spec.MaxRuns != 0 && CountedRuns >= spec.MaxRuns ? AtOnce : spec.EndAtMs;

    private RareFields Rare => _rare ?? RareFields.None;

    /// <summary>About how much memory this object holds. Whoever keeps many records must limit the sum.</summary>
    public int EstimateBytes()
    {
        const int ObjectBytes = 128;
        var bytes = ObjectBytes + DefinitionBytes.Length;
        bytes += (History?.Earlier.Length ?? 0) + BytesOf(LastRun) + BytesOf(KeptFailure);
        bytes += (sizeof(long) * Followers.Length) + (sizeof(char) * FormerName.Length);
        if (Plan is not null)
            bytes += ObjectBytes;
        if (Ledger is not null)
            bytes += ObjectBytes + (Ledger.Count * Unsafe.SizeOf<Debt>());
        if (Taken is not null)
            bytes += ObjectBytes + (Taken.Ranges.Count * ObjectBytes / 2);
        if (Backfill is not null)
            bytes += ObjectBytes + (2 * Backfill.ToMessage().CalculateSize());
        if (Settled is not null)
            bytes += ObjectBytes + Settled.Bytes.Length;
        if (Unresolved is not null)
            bytes += ObjectBytes + (Unresolved.All.Length * Unsafe.SizeOf<UnresolvedTime>());
        if (Pause is not null)
            bytes += ObjectBytes + (sizeof(char) * Pause.CalculateSize());

        foreach (var run in Runs)
        {
            bytes += ObjectBytes + (run.Body?.Length ?? 0) + BytesOf(run.LastAttempt) + BytesOf(run.DecidingAttempt);
            if (run.Job is { } job)
            {
                var characters = job.Message.Length + job.Address.Length + job.Worker.Length + job.Log.Length;
                bytes += ObjectBytes + job.Secrets.Length + (sizeof(char) * characters);
            }
        }

        foreach (var own in OwnBodies is null ? [] : OwnBodies.All.AsSpan())
            bytes += ObjectBytes + own.Body.Length + BytesOf(own.Failure);

        return bytes;

        static int BytesOf(FinishedRun? run) =>
            run is null
                ? 0
                : ObjectBytes + (sizeof(char) * (run.Error.Length + run.Answer.Length + run.Message.Length))
                    + (sizeof(char) * (run.Address.Length + run.Worker.Length + run.Log.Length))
                    + BytesOf(run.DecidingAttempt);
    }

    /// <summary><see cref="WakeAtMs"/> for a task that is not paused and has no open run.</summary>
    private long WakeWithoutRunsAtMs()
    {
        if (QueuedDueMs != 0)
            return AtOnce;
        if (NextDueMs != 0)
            return NextRunMs;
        if (IsFollower && !IsFinished)
            return FollowerEndMs(Definition.Spec);
        return IsNeverSwept ? Never : Math.Max(ExpireAtMs, KeptUntilMs);
    }

    /// <summary>The fields that most tasks do not have. A record without any of them has no such object.</summary>
    private sealed record RareFields(
        PauseMessage? Pause, TakenTimes? Taken, OwnBodies? OwnBodies, BackfillState? Backfill, long KeptUntilMs,
        SettledTimes? Settled, string FormerName, UnresolvedTimes? Unresolved, long BusyUntilMs)
    {
        public static readonly RareFields None = new(null, null, null, null, 0, null, "", null, 0);

        internal RareFields? OrNull => this == None ? null : this;
    }
}

internal enum TaskPhase
{
    Scheduled = 0,
    Paused = 1,

    /// <summary>There is no due time left, and the last run succeeded, or there was none.</summary>
    Completed = 2,

    /// <summary>There is no due time left, and the last run failed.</summary>
    Failed = 3,

    /// <summary>There is no due time left and never was a run, because the deadline or end_at passed before.</summary>
    Expired = 4,
}
