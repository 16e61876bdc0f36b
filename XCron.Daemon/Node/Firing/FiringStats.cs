namespace XCron.Daemon.Node.Firing;

/// <summary>The current figures of firing.</summary>
/// <param name="Armed">Tasks of this node that are waiting for their due time.</param>
/// <param name="Overdue">Tasks that are due and not claimed yet.</param>
/// <param name="AttemptsWaiting">Claimed attempts that are waiting for a slot.</param>
/// <param name="AttemptsInFlight">Attempts on their way.</param>
/// <param name="ResultsWaiting">Results not yet recorded.</param>
/// <param name="LastIterationTimestamp">The timestamp of the last iteration of the timing loop, which runs at least
/// once a second.</param>
internal readonly record struct FiringStats(
    int Armed,
    int Overdue,
    int AttemptsWaiting,
    int AttemptsInFlight,
    int ResultsWaiting,
    long LastIterationTimestamp);
