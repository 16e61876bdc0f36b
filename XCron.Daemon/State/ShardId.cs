namespace XCron.Daemon.State;

/// <summary>
/// One of the 256 groups into which the tasks are divided. Each shard has one owner, which sends its runs. A task is
/// stored in the shard of its id. If the task is in a queue, the owner of the queue's shard sends its runs.
/// </summary>
internal readonly record struct ShardId(int Value)
{
    public const int Count = 256;

    /// <summary>
    /// Fibonacci hashing of the id, so that consecutive ids spread evenly (Knuth, TAOCP vol. 3, §6.4).
    /// </summary>
    public static ShardId Of(TaskId id) => new((int)(((ulong)id.Value * 11400714819323198485UL) >> 56));

    /// <summary>The shard whose owner sends all callbacks of a queue. Uses FNV-1a, which must never change.</summary>
    /// <param name="name">The name of the queue in UTF-8.</param>
    public static ShardId OfQueue(ReadOnlySpan<byte> name)
    {
        var hash = 14695981039346656037UL;
        foreach (var letter in name)
            hash = (hash ^ letter) * 1099511628211UL;
        return Of(new TaskId((long)hash));
    }
}
