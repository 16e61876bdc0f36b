namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// What the two halves of firing share: how many runs are on their way, and what each endpoint and each named queue can
/// take. Claiming reads this to claim only a little more than can be sent. Sending updates it when attempts begin and
/// end. The pipeline creates it first, and hands it to both halves. Thread-safe.
/// </summary>
internal sealed class FiringLoad(Endpoints endpoints, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, QueueLimiter> _limiters = new(StringComparer.Ordinal);

    // Each count has one writer, which its property names. Any thread may read them.
    private volatile int _overdueTasks;
    private volatile int _openAttempts;
    private volatile int _unrecordedResults;

    public Endpoints Endpoints => endpoints;

    public Outages Outages { get; } = new(endpoints.Listener);

    /// <summary>The due tasks that are not claimed yet. The timing loop sets this after each iteration.</summary>
    public int OverdueTasks
    {
        get => _overdueTasks;
        set => _overdueTasks = value;
    }

    /// <summary>
    /// The granted attempts that wait, are in flight, or have an unrecorded result. <c>AttemptInbox</c> sets this under
    /// its lock.
    /// </summary>
    public int OpenAttempts
    {
        get => _openAttempts;
        set => _openAttempts = value;
    }

    /// <summary>The results that are not in the log yet. <c>ResultBatcher</c> sets this under its lock.</summary>
    public int UnrecordedResults
    {
        get => _unrecordedResults;
        set => _unrecordedResults = value;
    }

    /// <summary>The granted attempts that need a slot or have one, because they have no result yet.</summary>
    public int UnfinishedAttempts => Math.Max(0, OpenAttempts - UnrecordedResults);

    /// <summary>Returns the rate limiter of a named queue, and creates it at its first use.</summary>
    public QueueLimiter LimiterOf(string queue)
    {
        lock (_gate)
        {
            if (_limiters.TryGetValue(queue, out var known))
                return known;
            var limiter = new QueueLimiter(time);
            _limiters.Add(queue, limiter);
            return limiter;
        }
    }

    public void ForgetQueues(Func<string, bool> isDeleted)
    {
        lock (_gate)
        {
            foreach (var queue in _limiters.Keys)
            {
                if (isDeleted(queue))
                    _limiters.Remove(queue);
            }
        }
    }
}
