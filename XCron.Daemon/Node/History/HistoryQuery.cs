using XCron.Daemon.State.Store;
using XCron.Proto.History;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.History;

/// <summary>Selects rows. A value of 0, empty or null selects all.</summary>
internal sealed record HistoryQuery
{
    /// <summary>Not included.</summary>
    public Position After { get; init; }

    public Position Until { get; init; } = Position.Last;

    /// <summary>With <see cref="Name"/>, a row needs only one of the two. So a renamed task keeps its rows.</summary>
    public long TaskId { get; init; }

    public string Name { get; init; } = "";

    public long Run { get; init; }

    public HistoryStatus Status { get; init; }

    public TaskType? Type { get; init; }

    public string? Family { get; init; }

    public string? Queue { get; init; }

    public string NamePrefix { get; init; } = "";

    /// <summary>The prefix of the key.</summary>
    public string Team { get; init; } = "";

    public string UrlPrefix { get; init; } = "";

    /// <summary>Compared with <see cref="TimeOf"/>, as is <see cref="UntilMs"/>.</summary>
    public long SinceMs { get; init; }

    /// <summary>Not included.</summary>
    public long UntilMs { get; init; } = long.MaxValue;

    public long EndedSinceMs { get; init; }

    /// <summary>No row that matches has ended earlier.</summary>
    public long BeginMs => Math.Max(SinceMs, EndedSinceMs);

    /// <summary>
    /// The scheduled time, or the time of a delete or a dismissal that came before it. So a span of time has no rows
    /// that were written before it began.
    /// </summary>
    public static long TimeOf(long scheduledMs, long endedMs) => Math.Min(scheduledMs, endedMs);

    public static string QueueOf(HistoryRow row) => row.Queue.Length == 0 ? TaskQueue.Default : row.Queue;

    public bool Matches(HistoryRow row) =>
        Position.Of(row) is var position && After < position && position <= Until
        && ((TaskId, Name) is (0, "") || row.TaskId == TaskId || (Name.Length > 0 && row.Name == Name))
        && (Run == 0 || row.Run == Run) && (Status == HistoryStatus.Unspecified || row.Status == Status)
        && (Type is null || row.Type == (int)Type) && (Queue is null || QueueOf(row) == Queue)
        && row.Name.StartsWith(NamePrefix, StringComparison.Ordinal)
        && row.Name.StartsWith(Team, StringComparison.Ordinal)
        && row.Url.StartsWith(UrlPrefix, StringComparison.Ordinal)
        && TimeOf(Math.Max(row.ScheduledMs, row.UntilMs), row.EndedMs) >= SinceMs
        && TimeOf(row.ScheduledMs, row.EndedMs) < UntilMs && row.EndedMs >= EndedSinceMs
        && (Family is null || (row.Type == (int)TaskType.OneShot && FamilyOf(row) == Family));

    private static string FamilyOf(HistoryRow row) => Basics.Contract.Family.Of(row.Name, row.Url);
}
