using XCron.Daemon.Tasks.Tables;
using XCron.Daemon.Timing;
using XCron.Raft;

namespace XCron.Daemon.Cluster;

/// <summary>
/// Makes a learner a voter when it has caught up and its session asks for a vote. Runs on every node, but acts only on
/// the leader.
/// </summary>
internal sealed class LearnerPromotion(
    IMemberAccess raft, ITaskReader tasks, TimeProvider timeProvider, PeersTrace trace)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    public async Task RunAsync(CancellationToken stopping)
    {
        var changed = new ChangeSignal();
        raft.Changed += changed.Set;
        try
        {
            while (!stopping.IsCancellationRequested)
            {
                var hasLearners = await StepAsync(stopping);
                await changed.WaitAsync(hasLearners ? Interval : Timeout.InfiniteTimeSpan, timeProvider, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Stopping.
        }
        finally
        {
            raft.Changed -= changed.Set;
        }
    }

    /// <returns>Whether there are learners left to check again.</returns>
    public async Task<bool> StepAsync(CancellationToken cancellationToken)
    {
        if (!raft.IsLeader)
            return false;

        var learners = raft.Membership.Members.Where(member => member.Suffrage == Suffrage.Learner).ToArray();
        foreach (var learner in learners.Where(learner => raft.IsCaughtUp(learner.Id)))
        {
            if (tasks.Ownership.Find(learner.Id) is { LastRenewal.StaysLearner: false }
                && await raft.PromoteAsync(learner.Id, cancellationToken) is ChangeOutcome.Changed)
                trace.LearnerPromoted(learner.Id, learner.Address);
        }

        return learners.Length > 0;
    }
}
