namespace XCron.Raft;

/// <summary>
/// The one list of what makes a node unfit to serve. Every proposal and every read barrier of the application asks it.
/// Thread-safe.
/// </summary>
/// <param name="ofCluster">What is wrong with the node's place in its cluster, or null.</param>
/// <param name="servesWhile">Whether the application goes on despite a reason.</param>
internal sealed class Fitness(Func<Unfitness?> ofCluster, Func<RejectReason, bool> servesWhile)
{
    private static readonly TimeSpan DirectoryInterval = TimeSpan.FromSeconds(0.5);

    // Set at most once.
    private volatile Unfitness? _ofDirectory;

    /// <summary>For a node whose host forms the cluster itself.</summary>
    public Fitness()
        : this(static () => null, static _ => false)
    {
    }

    /// <summary>What messages call the data directory.</summary>
    public string DirectoryName { get; init; } = "The data directory";

    public Unfitness? Problem => _ofDirectory ?? ofCluster();

    public Unfitness? AgainstReads => Problem is { } problem && !servesWhile(problem.Reason) ? problem : null;

    /// <summary>No application can make a write durable without its directory.</summary>
    public Unfitness? AgainstProposals => _ofDirectory ?? AgainstReads;

    public void RestoreIsUnfinished(RaftDirectory directory) =>
        _ofDirectory = new(RejectReason.RestoreUnfinished, directory.WhyUnfinished);

    /// <summary>
    /// Looks for the directory until the timer is disposed. Writes to its open files still succeed after it is gone,
    /// but the next start finds nothing. A member of a cluster then fails, because the others must not count on its
    /// log. A single node stays up, because the only copy of its state is in its memory.
    /// </summary>
    public ITimer Watch(RaftDirectory directory, Func<bool> isAlone, Action<Exception> fail, Action<string> warn)
    {
        // The file system does not follow the clock of a test.
        return TimeProvider.System.CreateTimer(_ => Look(), null, DirectoryInterval, DirectoryInterval);

        void Look()
        {
            if (_ofDirectory is not null || !directory.IsGone)
                return;

            var gone = $"{DirectoryName} was deleted or moved while this node was running ({directory.Path})";
            var why = $"{gone}, so it stores nothing. Its state is only in its memory now, and is lost when it stops";
            var staysUp = isAlone();
            _ofDirectory = new(RejectReason.DirectoryGone, staysUp ? why : gone);
            if (staysUp)
                warn(why);
            else
                fail(new IOException($"{gone}."));
        }
    }
}
