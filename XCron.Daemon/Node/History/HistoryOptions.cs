namespace XCron.Daemon.Node.History;

/// <summary>The section [history].</summary>
internal sealed record HistoryOptions
{
    /// <summary>A shorter retention is a mistake of units, such as 30 for 30 days, or "6m" for six months.</summary>
    public static readonly TimeSpan ShortestMeant = TimeSpan.FromHours(1);

    /// <summary>For how long rows are kept. Zero: the node has no history.</summary>
    public TimeSpan Keep { get; init; } = TimeSpan.FromDays(30);

    public long MaxBytes { get; init; } = 1024 * 1024 * 1024;

    /// <summary>The newest file has no index, so a search reads all its rows.</summary>
    public int MaxFileRows { get; init; } = 200_000;
}
