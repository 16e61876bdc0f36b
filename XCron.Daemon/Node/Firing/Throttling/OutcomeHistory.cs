using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// How the attempts at one endpoint or host have ended, since one of them first failed. Times are Unix milliseconds,
/// and 0 means none. Not thread-safe.
/// </summary>
/// <param name="host">For an endpoint: the history of its host, whose outages also give turns to its runs.</param>
internal sealed class OutcomeHistory(OutcomeHistory? host = null)
{
    /// <summary>A busy or flaky service often fails a few calls in a row.</summary>
    private const long MinOutageMs = 3000;

    /// <summary>How fast the runs that have waited are released.</summary>
    private const int RunsPerMs = 2;

    /// <summary>How long startup runs wait for the result of the one that was sent ahead of them.</summary>
    private const long MaxProbeMs = 2000;

    /// <summary>After the last turn of an outage, its runs need this long to be claimed and sent.</summary>
    private const long LastTurnMs = 200;

    private long _lastSuccessMs;

    // Since when runs have failed and none has succeeded.
    private long _downSinceMs;

    // How many runs have begun to fail in that time, when the last of them did, and how long the slowest failure took.
    private long _downRuns;
    private long _slowestDownMs;
    private long _newestDownMs;

    // The runs of a long outage must keep their turns if a short one follows while they catch up.
    private Outage _longest;
    private Outage _latest;

    // When a startup run was sent ahead, to find out whether the outage from before the node's start still lasts.
    private long _probeMs;

    // False until this node applies the result of an attempt. Before that, it knows only what Recall has noted.
    private bool _hasSeenAttempt;

    public long LastFailureMs { get; private set; }

    /// <summary>
    /// Notes a stored run that is retrying, and assumes that its outage still lasts. This does nothing once the node
    /// has applied the result of an attempt, because that is newer.
    /// </summary>
    public void Recall(long failingSinceMs, long endMs)
    {
        if (_hasSeenAttempt)
            return;
        LastFailureMs = Math.Max(LastFailureMs, endMs);
        AddToOutage(failingSinceMs, isNewRun: true, busyMs: 0);
    }

    /// <summary>
    /// Returns how many startup runs may have their first attempt now. These are the runs that came due while the node
    /// was down. If there was an outage before its start, one of them goes ahead. If that fails, the others may go too.
    /// If it succeeds, they wait until the older runs of the outage have had their turns.
    /// </summary>
    public int TakeStartupRuns(int wanted, long startMs, long nowMs)
    {
        var needsProbe = _downSinceMs != 0 && LastFailureMs < startMs && _probeMs == 0;
        if (!needsProbe)
            return HoldsStartupRuns(nowMs) ? 0 : wanted;
        _probeMs = nowMs;
        return 1;
    }

    public bool HoldsStartupRuns(long nowMs)
    {
        var isProbeRecent = _probeMs <= nowMs && nowMs < _probeMs + MaxProbeMs;
        var awaitsProbe = isProbeRecent && _downSinceMs != 0 && LastFailureMs < _probeMs;
        return awaitsProbe || _latest.GivesTurnsAt(nowMs) || host?._latest.GivesTurnsAt(nowMs) == true;
    }

    /// <param name="failingSinceMs">When the first failed attempt of this run began.</param>
    /// <param name="busyMs">How long the attempt has kept its run from a further one.</param>
    public void Failed(long failingSinceMs, bool isFirstAttempt, long endMs, long busyMs)
    {
        _hasSeenAttempt = true;
        LastFailureMs = Math.Max(LastFailureMs, endMs);
        if (endMs > _lastSuccessMs)
            AddToOutage(failingSinceMs, isFirstAttempt, busyMs);
    }

    /// <summary>Returns whether this success ends an outage.</summary>
    public bool Succeeded(long endMs)
    {
        _hasSeenAttempt = true;
        _lastSuccessMs = Math.Max(_lastSuccessMs, endMs);

        // A node can be busy with calls that began in the outage for as long as such a call takes to fail.
        var neededMs = Math.Max(_downRuns / RunsPerMs, 2 * _slowestDownMs);
        var outage = new Outage(_downSinceMs, endMs, _newestDownMs, neededMs);
        _downSinceMs = 0;
        _downRuns = 0;
        _slowestDownMs = 0;
        _newestDownMs = 0;
        if (outage.FromMs == 0 || outage.LengthMs < MinOutageMs)
            return false;
        _latest = outage;
        if (outage.LengthMs >= _longest.LengthMs || endMs - _longest.EndMs > _longest.LengthMs)
            _longest = outage;
        return true;
    }

    /// <summary>When the end of an outage gives a waiting run its turn, or 0 if no outage does.</summary>
    public long TurnMs(OpenRun run, long nowMs)
    {
        foreach (var outage in (ReadOnlySpan<Outage>)[_latest, _longest])
        {
            // An end in the future shows that the clock was set back.
            if (outage.HasHeldUp(run) && run.LastAttempt!.StartMs < outage.EndMs && outage.EndMs <= nowMs)
                return outage.TurnMs(run);
        }

        return 0;
    }

    private void AddToOutage(long failingSinceMs, bool isNewRun, long busyMs)
    {
        var sinceMs = Math.Max(failingSinceMs, _lastSuccessMs);
        _downSinceMs = _downSinceMs == 0 ? sinceMs : Math.Min(_downSinceMs, sinceMs);
        _downRuns += isNewRun ? 1 : 0;
        _newestDownMs = Math.Max(_newestDownMs, sinceMs);
        _slowestDownMs = Math.Max(_slowestDownMs, busyMs);
    }

    /// <summary>A time in which runs have failed and none has succeeded. The default value is none.</summary>
    /// <param name="NewestMs">When the last of its runs began to fail.</param>
    /// <param name="NeededMs">About how long the nodes need to send them all.</param>
    private readonly record struct Outage(long FromMs, long EndMs, long NewestMs, long NeededMs)
    {
        private const long MinReplayMs = 300;
        private const long MaxReplayMs = 5000;
        private const int MinSpeed = 20;

        public long LengthMs => EndMs - FromMs;

        /// <summary>How long after the end the last run has its turn.</summary>
        private long ReplayMs => Math.Min(Math.Clamp(NeededMs, MinReplayMs, MaxReplayMs), LengthMs / MinSpeed);

        public bool GivesTurnsAt(long nowMs) => EndMs <= nowMs && nowMs < EndMs + ReplayMs + LastTurnMs;

        /// <summary>
        /// Whether the run has mostly failed during this outage. It may have begun a little earlier, because requests
        /// in flight still succeed while a service shuts down.
        /// </summary>
        public bool HasHeldUp(OpenRun run) => FromMs - LengthMs <= run.FailingSinceMs && run.FailingSinceMs < EndMs;

        /// <summary>
        /// The scheduled times of the outage are replayed from its end, in about the time that it takes to send its
        /// runs. So the oldest runs go first although each node knows only its own.
        /// </summary>
        public long TurnMs(OpenRun run)
        {
            var share = Math.Clamp((double)(run.ScheduledMs - FromMs) / Math.Max(1, NewestMs - FromMs), -1, 1);
            return EndMs + (long)(share * ReplayMs);
        }
    }
}
