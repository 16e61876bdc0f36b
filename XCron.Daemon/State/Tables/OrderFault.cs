namespace XCron.Daemon.State.Tables;

/// <summary>
/// Why a task with in_order cannot rely on a task that it needs or follows. <see cref="OrderCheck"/> finds these
/// faults, and the API turns them into refusals and warnings.
/// </summary>
/// <param name="Kind">What is wrong with the other task.</param>
/// <param name="Task">The name of the task with in_order.</param>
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
    /// <summary>The task follows a task that has no in_order.</summary>
    PredecessorNotInOrder,

    /// <summary>No task has the needed name.</summary>
    Missing,

    /// <summary>A step before the needed task is missing.</summary>
    ChainBroken,

    /// <summary>The needed task has no done_within, so it does not record which times it owes.</summary>
    NotWatched,

    /// <summary>The needed task has only_latest, so it does not owe every time.</summary>
    OnlyLatest,

    /// <summary>The calendar of the needed task moves the run of a day off to the next working day.</summary>
    MovesToNextDay,

    /// <summary>The needed task waits for this task, directly or through others.</summary>
    Cycle,

    /// <summary>The two tasks use different calendars. This is only a warning.</summary>
    OtherCalendar,
}
