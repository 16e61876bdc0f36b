namespace XCron.Daemon.Node.Firing;

/// <summary>
/// Says how many requests a node may have open. Each takes a <i>slot</i>. The max_concurrent of a queue can go beyond
/// both settings, as long as they have their defaults.
/// </summary>
/// <param name="MaxConcurrent">The setting for the node.</param>
/// <param name="MaxPerHost">The setting for each host.</param>
/// <param name="Spare">For how many further requests the node has descriptors and memory.</param>
internal readonly record struct SlotLimits(int MaxConcurrent, int MaxPerHost, int Spare)
{
    public const int DefaultConcurrent = 256;
    public const int DefaultPerHost = 64;
    public const int MaxForQueues = 1000;

    /// <summary>The slots beyond max_concurrent, which queues and <see cref="SlowCalls"/> share.</summary>
    public int Further => Math.Min(Spare, MaxForQueues);

    /// <summary>
    /// How many further slots the queues with a max_concurrent may use. None if the setting for the node differs from
    /// its default.
    /// </summary>
    public int ForQueues => MaxConcurrent == DefaultConcurrent ? Further : 0;

    public int All => MaxConcurrent + ForQueues;

    /// <summary>How many requests can be open, including slow calls.</summary>
    public int MaxOpen => MaxConcurrent + Further;

    /// <summary>The slots that are kept for hosts without any.</summary>
    public int Kept => MaxConcurrent / 4;

    /// <summary>What one host can get of the node's own slots: half of those that are not kept, 96 of 256.</summary>
    public int ShareOfOneHost => (MaxConcurrent - Kept + 1) / 2;

    /// <summary>Whether the max_concurrent of a queue can raise the limit of its host above max_per_host.</summary>
    public bool QueuesRaiseHosts => MaxPerHost == DefaultPerHost;

    /// <summary>
    /// The inverse of <see cref="ShareOfOneHost"/>: a max_concurrent that gives one host so many slots.
    /// </summary>
    public static int ConcurrentFor(int ofOneHost) => ((8 * ofOneHost) + 2) / 3;

    /// <summary>
    /// The limit of a host whose largest queue has this max_concurrent. Pass 0 if it has no such queue.
    /// </summary>
    public int OfHost(int queueSlots) => QueuesRaiseHosts ? Math.Max(MaxPerHost, Reach(queueSlots)) : MaxPerHost;

    /// <summary>How many requests of a queue with this max_concurrent can be open at one host.</summary>
    public int Reach(int queueSlots)
    {
        var allowedAtHost = QueuesRaiseHosts ? queueSlots : Math.Min(queueSlots, MaxPerHost);
        return Math.Min(allowedAtHost, ForQueues + ShareOfOneHost);
    }
}
