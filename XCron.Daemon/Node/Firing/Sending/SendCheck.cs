using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// The last check before an attempt is sent, so that a node that was paused or cut off does not send runs that it no
/// longer owns. The state of this node can be outdated. But as long as its session may send, no other session can have
/// taken over its runs.
/// </summary>
internal sealed class SendCheck(
    ITaskReader tasks, IReplica replica, Func<bool> maySend, OwnerSession self, TimeProvider time)
{
    public ClusterVersion Version => tasks.Version;

    /// <inheritdoc cref="Ownership.IsLeaving"/>
    public bool IsLeaving => tasks.Ownership.IsLeaving(self);

    /// <summary>Whether this session still owns the task, so that it would also make the next claim.</summary>
    public bool IsOwned(in AttemptTicket ticket) => tasks.Find(ticket.Task) is { } record && IsOwned(record);

    /// <inheritdoc cref="IsOwned(in AttemptTicket)"/>
    public bool IsOwned(TaskRecord record) => tasks.Ownership.MayClaim(self, record);

    /// <summary>
    /// Checks an attempt. Returns the record with the run of the ticket as its <see cref="TaskRecord.Run"/>.
    /// </summary>
    public SendVerdict Check(in AttemptTicket ticket, out TaskRecord? record)
    {
        // Check the right to send first, and read the state afterwards. If the session ended and was opened again in
        // between, the state then contains every claim that was granted to others.
        var hasRight = maySend();
        record = tasks.Find(ticket.Task);
        if (record is null)
            return SendVerdict.Gone;

        // The state does not show the claim yet.
        if (record.Revision < ticket.Revision)
            return SendVerdict.Unsure;
        record = record.WithCurrentRun(ticket.RunSequence);
        if (record?.Run is not { } run || run.Attempt != ticket.Attempt || run.ClaimedBy != self)
            return SendVerdict.Gone;
        if (!hasRight || !tasks.Ownership.IsAlive(self))
            return SendVerdict.Unsure;
        return run.NotBeforeMs <= time.GetUtcNow().ToUnixTimeMilliseconds() ? SendVerdict.Clear : SendVerdict.Early;
    }

    /// <summary>
    /// For tasks with max_attempts 1: writes to the log that the attempt is about to be sent. After this entry, no node
    /// sends it again. If a node dies before this entry, another node can still send the attempt.
    /// </summary>
    /// <returns>False if the attempt must not be sent now.</returns>
    public async ValueTask<bool> AnnounceAsync(AttemptTicket ticket)
    {
        var sending = new FinishAttempt
        {
            TaskId = ticket.Task.Value,
            RunSequence = ticket.RunSequence,
            Attempt = ticket.Attempt,
            Outcome = AttemptOutcome.Sending,
        };
        var outcome = await replica.ProposeAsync(TaskCommands.EncodeFinish(self, [sending]));

        // The code of the result is the number of attempts that the state has accepted, here 1 or 0. The write took
        // some time, so check again.
        return outcome is ProposeOutcome.Applied { Result.Code: 1 } && Check(ticket, out _) == SendVerdict.Clear;
    }
}

/// <summary>Whether an attempt may be sent.</summary>
internal enum SendVerdict
{
    /// <summary>The attempt belongs to this session and can be sent.</summary>
    Clear,

    /// <summary>The attempt has ended or belongs to another session. This node must never send it.</summary>
    Gone,

    /// <summary>
    /// The attempt is not due yet by this node's clock, because it was claimed with a clock that was ahead.
    /// </summary>
    Early,

    /// <summary>
    /// This session may not send now. The attempt can be sent later if no other session claims it before.
    /// </summary>
    Unsure,
}
