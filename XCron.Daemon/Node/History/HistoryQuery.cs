using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.History;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.History;

/// <summary>Selects rows. A value of 0, empty or null selects all.</summary>
/// <remarks>since and until are compared with <see cref="TimeOf"/>.</remarks>
internal sealed record HistoryQuery : RunSelector
{
    /// <summary>If more tasks have a matching title, their rows are frequent enough to find without a list.</summary>
    public const int MaxTitledTasks = 1000;

    public HistoryQuery()
    {
    }

    public HistoryQuery(RunSelector selector)
        : base(selector)
    {
    }

    /// <summary>Not included.</summary>
    public Position After { get; init; }

    public Position Until { get; init; } = Position.Last;

    /// <summary>With <see cref="Name"/>, a row needs only one of the two. So a renamed task keeps its rows.</summary>
    public long TaskId { get; init; }

    public string Name { get; init; } = "";

    public long Run { get; init; }

    /// <summary>Not included.</summary>
    public long EndedUntilMs { get; init; } = long.MaxValue;

    public HistoryStatus Status { get; init; }

    public bool LeavesOutAttempts { get; init; }

    /// <summary>The prefix of names to which the key of the caller is limited.</summary>
    public string Team { get; init; } = "";

    /// <summary>Rows have no title. This returns the title that a task has now, or null if it is gone.</summary>
    public Func<long, string?>? TitleOf { get; init; }

    /// <summary>
    /// The ids of the tasks whose title has <see cref="RunSelector.Part"/>. The list is cut if it is longer than
    /// <see cref="MaxTitledTasks"/>.
    /// </summary>
    public IReadOnlyList<long> TitledTasks { get; init; } = [];

    /// <summary>
    /// The time by which since and until select a row. It is the scheduled time, unless the row ended before that, as
    /// when Friday's run is deleted on Monday. So no row has ended before its time, and a search since Wednesday can
    /// skip the files that ended earlier.
    /// </summary>
    public static long TimeOf(long scheduledMs, long endedMs) => Math.Min(scheduledMs, endedMs);

    public static string QueueOf(HistoryRow row) => row.Queue.Length == 0 ? TaskQueue.Default : row.Queue;

    public bool Matches(HistoryRow row) =>
        Position.Of(row) is var position && After < position && position <= Until
        && ((TaskId, Name) is (0, "") || row.TaskId == TaskId || (Name.Length > 0 && row.Name == Name))
        && (Run == 0 || row.Run == Run) && (Status == HistoryStatus.Unspecified || row.Status == Status)
        && !(LeavesOutAttempts && row.Status == HistoryStatus.AttemptFailed)
        && row.Name.StartsWith(Team, StringComparison.Ordinal)
        && MatchesTask((TaskType)row.Type, row.Name, row.Url, QueueOf(row), TitleOf?.Invoke(row.TaskId))
        && Covers(TimeOf(row.ScheduledMs, row.EndedMs), TimeOf(Math.Max(row.ScheduledMs, row.UntilMs), row.EndedMs))
        && row.EndedMs >= EndedSinceMs && row.EndedMs < EndedUntilMs;
}
