using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// How much status and alerts tell apart. These limits decide what has a name, and never what is counted or when an
/// alert ends. Tests lower them.
/// </summary>
internal sealed record ProblemLimits
{
    public static ProblemLimits Default { get; } = new();

    /// <summary>How many items of a kind status lists. One further item counts the rest.</summary>
    public int MaxListed { get; init; } = Findings.MaxOfKind;

    /// <summary>How many families a search keeps apart, beside those that have an open alert.</summary>
    public int MaxGroups { get; init; } = 1000;

    /// <summary>If more periodic tasks of a family have the same trouble, they share one item.</summary>
    public int MaxSingles { get; init; } = Findings.MaxNamedTasks;
}
