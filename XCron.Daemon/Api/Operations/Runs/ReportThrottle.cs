using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Platform.Timing;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Keeps a worker that reports "running" in a tight loop from filling the log. Time is divided into rounds. In each,
/// the first few reports of a run are written at once. Of the others, only the last one is written, when the round
/// ends. A crash can lose that one, but the log then has a report from the same round or the one before. Thread-safe.
/// </summary>
internal sealed class ReportThrottle(IReplica replica, TimeProvider time)
{
    private const int MaxWritesInRound = 4;

    /// <summary>
    /// Half of the shortest heartbeat, so that a report which waits cannot make its worker seem silent.
    /// </summary>
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly ChangeSignal _hasRuns = new();

    // Guarded by _gate: the runs that have reported in this round, by the secret of their token.
    private Dictionary<Guid, (long Since, int Writes, ReportRun? Waiting)> _runs = [];

    /// <summary>
    /// Returns true if the caller writes the report now. Otherwise it is written at the end of the round.
    /// </summary>
    /// <param name="report">A report with a valid token.</param>
    public bool TryPass(ReportRun report)
    {
        var key = new Guid(report.Secret.Span);
        lock (_gate)
        {
            if (_runs.Count == 0)
                _hasRuns.Set();

            // RunAsync ends a round late if the writes of the previous round are slow. Reports must not be held back
            // for that long, so a run whose round is clearly over begins a new one here.
            if (!_runs.TryGetValue(key, out var run) || time.GetElapsedTime(run.Since) > 1.5 * Round)
                run = (time.GetTimestamp(), 0, null);
            var passes = run.Writes < MaxWritesInRound;
            _runs[key] = (run.Since, run.Writes + 1, passes ? null : Merge(run.Waiting, report));
            return passes;
        }
    }

    /// <summary>
    /// Copies the worker's name and log from a waiting report, unless this report has its own. If this report ends the
    /// run, the waiting one comes too late, and they would be lost.
    /// </summary>
    public void AddWaitingDetails(ReportRun report)
    {
        lock (_gate)
        {
            if (_runs.GetValueOrDefault(new Guid(report.Secret.Span)).Waiting is not { } waiting)
                return;
            if (waiting.HasWorker && !report.HasWorker)
                report.Worker = waiting.Worker;
            if (waiting.HasLog && !report.HasLog)
                report.Log = waiting.Log;
        }
    }

    public async Task RunAsync(CancellationToken stopping)
    {
        while (true)
        {
            await _hasRuns.WaitAsync(stopping);
            await Task.Delay(Round, time, stopping);

            // If a write fails, the worker's next report replaces it.
            await Task.WhenAll(
                EndRound().Select(async report => await replica.ProposeAsync(TaskCommands.EncodeReport(report))));
        }
    }

    private static ReportRun Merge(ReportRun? earlier, ReportRun later)
    {
        earlier?.MergeFrom(later);
        return earlier ?? later.Clone();
    }

    /// <summary>
    /// Returns the reports that wait. Their runs begin the next round with all writes used up, so a worker that stays
    /// in its loop gets one write in each round. The other runs are forgotten.
    /// </summary>
    private List<ReportRun> EndRound()
    {
        lock (_gate)
        {
            var now = time.GetTimestamp();
            var busy = _runs.Where(static run => run.Value.Waiting is not null).ToList();
            _runs = busy.ToDictionary(static run => run.Key, _ => (now, MaxWritesInRound, (ReportRun?)null));
            if (_runs.Count > 0)
                _hasRuns.Set();
            return busy.ConvertAll(static run => run.Value.Waiting!);
        }
    }
}
