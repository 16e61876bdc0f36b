namespace XCron.Raft.Cluster;

/// <summary>
/// Makes a learner a voter when it has caught up and the rules allow it. Runs on every node, but acts only on the
/// leader.
/// </summary>
internal sealed class LearnerPromotion(
    IMemberAccess raft, ClusterRules rules, TimeProvider timeProvider, ClusterTrace trace)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    public async Task RunAsync(CancellationToken stopping)
    {
        using var changed = new MemberWatch(raft, timeProvider);
        while (true)
            await changed.WaitAsync(await StepAsync(stopping) ? Interval : null, stopping);
    }

    /// <returns>Whether there are learners left to check again.</returns>
    public async Task<bool> StepAsync(CancellationToken cancellationToken)
    {
        if (!raft.IsLeader)
            return false;

        var learners = raft.Membership.Members.Where(member => member.Suffrage == Suffrage.Learner).ToArray();
        foreach (var learner in learners.Where(learner => raft.IsCaughtUp(learner.Id) && rules.MayVote(learner.Id)))
        {
            if (await raft.PromoteAsync(learner.Id, cancellationToken) is ChangeOutcome.Changed)
                trace.LearnerPromoted(learner.Id, learner.Address);
        }

        return learners.Length > 0;
    }
}
