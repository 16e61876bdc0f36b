namespace XCron.Daemon.Node.Firing;

/// <summary>Receives the metrics of firing. Called from many threads. Must return immediately.</summary>
internal interface IFiringMetrics
{
    /// <summary>How long after its due time the first attempt of a run was sent.</summary>
    void Lateness(double seconds);

    /// <summary>How long an attempt took, including the connection and the response.</summary>
    void AttemptFinished(bool ok, double seconds);

    /// <summary>
    /// A command with this many claims has ended. If it was not applied, it was rejected or its outcome is unknown.
    /// </summary>
    void ClaimsProposed(int claims, bool applied);

    /// <summary>A command with this many results has ended.</summary>
    void ResultsProposed(int results, bool applied);
}
