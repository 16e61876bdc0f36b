using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Decides whether one attempt is sent now. <see cref="AcquireAsync"/> checks the right to send, the task, its deadline
/// and its queue. <see cref="MayWrite"/> checks again right before the first byte. <see cref="Close"/> settles with the
/// queue, once. An attempt that is postponed gets a new permit for its next try.
/// </summary>
internal sealed class SendPermit(AttemptTicket ticket, SendCheck check, TimeProvider time)
{
    // A token is the right to send one request within the rate of a queue. This is the limiter from which this permit
    // has taken one, or null.
    private QueueLimiter? _tokenFrom;

    // Decided once, when the first byte is about to be written.
    private RateVerdict _rate = RateVerdict.NotAsked;
    private bool _isClosed;

    private enum RateVerdict
    {
        NotAsked,
        Allowed,
        Refused,
    }

    public AttemptTicket Ticket => ticket;

    /// <summary>
    /// The task as it was checked, with the run of the attempt as its <see cref="TaskRecord.Run"/>. Set as soon as the
    /// attempt is known to belong to this session, like <see cref="Definition"/>.
    /// </summary>
    public TaskRecord Record { get; private set; } = null!;

    public TaskDefinition Definition { get; private set; } = null!;

    /// <summary>Whether the connection got as far as the first byte of the request.</summary>
    public bool HasWritten => _rate == RateVerdict.Allowed;

    /// <summary>Whether it is one of the <see cref="SlowCalls"/>, and has left its target and its endpoint.</summary>
    public bool IsSlow { get; set; }

    /// <summary>The outcome of an attempt for which <see cref="MayWrite"/> returned false.</summary>
    public SendOutcome Withheld =>
        _rate == RateVerdict.Refused ? new SendOutcome.Requeued() : new SendOutcome.Postponed();

    /// <returns>Null if the request may be sent. Otherwise the outcome of the attempt.</returns>
    public async ValueTask<SendOutcome?> AcquireAsync(CancellationToken stopping) =>
        CheckClaim() ?? CheckQueue() ?? ReadDefinition() ?? CheckRetryWindow() ?? CheckDeadline()
        ?? await AnnounceAsync() ?? await TakeTokenAsync(stopping);

    /// <summary>
    /// Looking up a name and connecting can take seconds, so the connection asks again. If the target responds early,
    /// it asks once more before the body. The request counts only once towards the rate.
    /// </summary>
    public bool MayWrite()
    {
        if (!IsStillClear(out var latest))
            return false;
        if (_rate == RateVerdict.NotAsked)
            _rate = IsWithinRate(latest) ? RateVerdict.Allowed : RateVerdict.Refused;
        return _rate == RateVerdict.Allowed;
    }

    /// <summary>
    /// Returns an unused token. Unless the attempt is postponed, it stops counting towards the limits of its queue at
    /// once, and not when its result is recorded. Otherwise an attempt that is requeued would keep the queue
    /// overbooked while a slow disk writes, and <see cref="CheckQueue"/> would requeue all the others too.
    /// </summary>
    public void Close(SendOutcome outcome)
    {
        if (_isClosed)
            throw new InvalidOperationException("A permit is closed only once.");
        _isClosed = true;

        // A request that was refused for the rate spends its token too. If the next one got that token, it would also
        // come too early, and be refused.
        var isSpent = outcome is SendOutcome.Made or SendOutcome.CutOff || _rate == RateVerdict.Refused;
        if (!isSpent)
            _tokenFrom?.ReturnToken();
        if (outcome is not SendOutcome.Postponed)
            ticket.Limiter?.Ended(hasToken: isSpent && _tokenFrom is not null);
    }

    private SendOutcome? CheckClaim()
    {
        var verdict = check.Check(ticket, out var record);
        Record = record!;
        return verdict switch
        {
            SendVerdict.Clear => null,
            SendVerdict.Gone => new SendOutcome.Gone(),
            SendVerdict.Early or SendVerdict.Unsure => new SendOutcome.Postponed(),
            _ => throw new UnreachableException($"verdict {verdict}"),
        };
    }

    /// <summary>The attempt may have been claimed before its queue was paused or got a lower limit.</summary>
    private SendOutcome.Requeued? CheckQueue()
    {
        if (Record.Queue is not { Limits: var limits } queue)
            return null;
        var isHeldBack = limits.IsPaused
            || (limits.MaxConcurrent > 0 && queue.Running > limits.MaxConcurrent)
            || (limits.MaxPerSecond > 0 && ticket.Limiter?.IsOverbooked(limits.MaxPerSecond) == true);
        return isHeldBack ? new SendOutcome.Requeued() : null;
    }

    /// <summary>A damaged definition fails its run, and not the node.</summary>
    private SendOutcome.Made? ReadDefinition()
    {
        try
        {
            Definition = EncodedDefinition.Decode(Record.DefinitionBytes);
            return null;
        }
        catch (InvalidDataException exception)
        {
            Definition = new TaskDefinition();
            var error = RunErrors.UnreadableTask.With(exception.Message);
            var failure = new CallbackAnswer { IsOk = false, IsFinal = true, Error = error };
            return new SendOutcome.Made(failure, time.GetUtcNow().ToUnixTimeMilliseconds(), TimeSpan.Zero);
        }
    }

    /// <summary>
    /// A retry is requeued if its time is over or a pause holds it. The owner then ends the run, or lets it wait. In
    /// a one-time task with retry.for, the same holds for the first attempt.
    /// </summary>
    private SendOutcome.Requeued? CheckRetryWindow() => IsInRetryWindow(Record) ? null : new SendOutcome.Requeued();

    private bool IsInRetryWindow(TaskRecord task)
    {
        var run = task.Run!;
        var isRetried = run.IsFailing || task.RetriesForTime;
        if (!isRetried && run.Attempt == 1)
            return true;

        var isHeld = isRetried && run is { IsHeld: true, IsAskedFor: false };
        return !isHeld
            && time.GetUtcNow().ToUnixTimeMilliseconds() <= RetryWindow.LastStartMs(task, run, check.Version);
    }

    /// <summary>A later attempt is not skipped, because its run may already have been sent.</summary>
    private SendOutcome.PastDeadline? CheckDeadline()
    {
        var run = Record.Run!;
        var isFirstRequest = !run.IsReopened && (run.Attempt == 1 || run.IsUnsent);
        if (Definition.DeadlineMs == 0 || !isFirstRequest)
            return null;
        if (run.IsOfBackfill || Record.IsDelayedByBackfill(run.ScheduledMs))
            return null;
        var lateMs = time.GetUtcNow().ToUnixTimeMilliseconds() - run.ScheduledMs - run.DelayMs;
        return lateMs > Definition.DeadlineMs ? new SendOutcome.PastDeadline() : null;
    }

    /// <summary>
    /// If the run is marked as never sent, as with max_attempts 1, writes to the log that it is about to be sent.
    /// </summary>
    private async ValueTask<SendOutcome?> AnnounceAsync()
    {
        if (!Record.Run!.IsUnsent)
            return null;
        return await check.AnnounceAsync(ticket) ? null : new SendOutcome.Postponed();
    }

    /// <summary>Comes last, so that attempts which waited for a slow disk do not go out all at once.</summary>
    private async ValueTask<SendOutcome?> TakeTokenAsync(CancellationToken stopping)
    {
        // The task may have left its queue since the claim.
        if (Record.Queue is null || ticket.Limiter is not { } limiter)
            return null;
        if (limiter.TakeToken() is not { } wait)
            return new SendOutcome.Requeued();

        _tokenFrom = limiter;
        if (wait == TimeSpan.Zero)
            return null;
        await Task.Delay(wait, time, stopping).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (stopping.IsCancellationRequested)
            return new SendOutcome.CutOff();

        // If the queue has a new owner, that one uses the rate now.
        if (!check.IsOwned(ticket))
            return new SendOutcome.Requeued();
        return IsStillClear(out _) ? null : new SendOutcome.Postponed();
    }

    private bool IsStillClear([NotNullWhen(true)] out TaskRecord? latest)
    {
        if (check.Check(ticket, out latest) != SendVerdict.Clear || latest!.Queue is { Limits.IsPaused: true })
            return false;
        return IsInRetryWindow(latest);
    }

    /// <summary>If a queue with a rate has a new owner, only that one may send.</summary>
    private bool IsWithinRate(TaskRecord latest)
    {
        if (_tokenFrom is null || latest.Queue is not { Limits.MaxPerSecond: > 0 })
            return true;
        return check.IsOwned(latest) && _tokenFrom.TryWrite();
    }
}
