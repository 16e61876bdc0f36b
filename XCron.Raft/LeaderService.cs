using Microsoft.Extensions.Hosting;

namespace XCron.Raft;

/// <summary>A hosted service that works only while its node leads. Add it with AddHostedService.</summary>
/// <param name="node">The node of this application.</param>
public abstract class LeaderService(ClusterNode node) : BackgroundService
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan FitnessInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Called for each term in which this node leads, when the state machine has all commands of earlier leaders. The
    /// next call waits until this one has ended. If it throws, the application stops with exit code 1. A leader that
    /// was paused learns late that its term is over, so propose through <paramref name="term"/>, and give its number to
    /// other systems as a fencing token. It is called again in one term only if the node was <see
    /// cref="ClusterNode.Unfit"/> in between.
    /// </summary>
    /// <param name="term">This term.</param>
    /// <param name="cancellationToken">Cancelled when the term has ended, the node is unfit, or it stops.</param>
    protected abstract Task LeadAsync(LeaderTerm term, CancellationToken cancellationToken);

    /// <inheritdoc/>
    protected sealed override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (await node.Started.WaitAsync(stoppingToken).ConfigureAwait(false) is not { } raft)
            return;

        Term led = default;
        await foreach (var change in raft.WatchLeadershipAsync(stoppingToken).ConfigureAwait(false))
        {
            if (change.Role == RaftRole.Leader && change.Term > led)
                await ServeAsync(raft, led = change.Term, stoppingToken).ConfigureAwait(false);
        }
    }

    private static bool Leads(LeadershipChange change, Term term) =>
        change.Role == RaftRole.Leader && change.Term == term;

    private static async Task CancelAtEndAsync(RaftNode raft, Term term, CancellationTokenSource ended)
    {
        await raft.WatchLeadershipAsync(ended.Token).AnyAsync(change => !Leads(change, term), ended.Token)
            .ConfigureAwait(false);
        await ended.CancelAsync().ConfigureAwait(false);
    }

    private async Task ServeAsync(RaftNode raft, Term term, CancellationToken stopping)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var watching = CancelAtEndAsync(raft, term, ended);
        try
        {
            do
            {
                while (raft.Fitness.AgainstProposals is not null
                    || !await raft.ReadBarrierAsync(ended.Token).ConfigureAwait(false))
                    await Task.Delay(RetryDelay, node.Time, ended.Token).ConfigureAwait(false);
            }
            while (Leads(raft.Leadership, term) && !await LeadWhileFitAsync(raft, term, ended.Token)
                .ConfigureAwait(false));
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            // The term is over.
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
            await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <returns>False if the work was cancelled because the node is unfit.</returns>
    private async Task<bool> LeadWhileFitAsync(RaftNode raft, Term term, CancellationToken ended)
    {
        using var fit = CancellationTokenSource.CreateLinkedTokenSource(ended);
        var watching = CancelWhenUnfitAsync(raft, fit);
        try
        {
            await LeadAsync(new LeaderTerm(raft, term), fit.Token).ConfigureAwait(false);
            return !fit.IsCancellationRequested || ended.IsCancellationRequested;
        }
        catch (OperationCanceledException) when (fit.IsCancellationRequested && !ended.IsCancellationRequested)
        {
            return false;
        }
        finally
        {
            await fit.CancelAsync().ConfigureAwait(false);
            await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task CancelWhenUnfitAsync(RaftNode raft, CancellationTokenSource fit)
    {
        while (raft.Fitness.AgainstProposals is null)
            await Task.Delay(FitnessInterval, node.Time, fit.Token).ConfigureAwait(false);
        await fit.CancelAsync().ConfigureAwait(false);
    }
}

/// <summary>One term in which this node leads. Thread-safe.</summary>
public sealed class LeaderTerm
{
    private readonly RaftNode _node;

    internal LeaderTerm(RaftNode node, Term term) => (_node, Term) = (node, term);

    /// <summary>Higher for each later leader.</summary>
    public Term Term { get; }

    /// <summary>
    /// Proposes a command that is applied before all commands of later leaders, or never. After the term, it is
    /// rejected with <see cref="RejectReason.TermEnded"/>.
    /// </summary>
    /// <inheritdoc cref="RaftNode.ProposeAsync(ReadOnlyMemory{byte}, ProposalUrgency)" path="/param"/>
    public ValueTask<ProposeOutcome> ProposeAsync(
        ReadOnlyMemory<byte> command, ProposalUrgency urgency = ProposalUrgency.Ordinary) =>
        _node.ProposeAsync(command, Term, urgency);
}
