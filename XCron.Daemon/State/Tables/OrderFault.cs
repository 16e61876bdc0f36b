namespace XCron.Daemon.State.Tables;

/// <summary>Why a task in order cannot rely on another one.</summary>
/// <param name="Kind">What is wrong with the other task.</param>
/// <param name="Task">The name of the task in order.</param>
/// <param name="Other">The name that it needs or follows.</param>
internal sealed record OrderFault(OrderFaultKind Kind, string Task, string Other)
{
    /// <summary>The name of the task whose change causes it.</summary>
    public string Cause { get; init; } = Task;

    public bool IsWarning => Kind == OrderFaultKind.OtherCalendar;

    /// <summary>Whether the task waits until somebody mends this.</summary>
    public bool Blocks => Kind
        is OrderFaultKind.Missing or OrderFaultKind.ChainBroken or OrderFaultKind.NotWatched or OrderFaultKind.Cycle;
}

internal enum OrderFaultKind
{
    PredecessorNotInOrder,
    Missing,

    /// <summary>A step before the needed task is missing.</summary>
    ChainBroken,
    NotWatched,
    OnlyLatest,
    MovesToNextDay,
    Cycle,
    OtherCalendar,
}
