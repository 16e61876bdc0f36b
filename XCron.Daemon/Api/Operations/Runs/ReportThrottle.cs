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
    private readonly ChangeSignal _used = new();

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
                _used.Set();

            // The loop ends a round late if its last writes are slow. No report must wait for that.
            if (!_runs.TryGetValue(key, out var run) || time.GetElapsedTime(run.Since) > 1.5 * Round)
                run = (time.GetTimestamp(), 0, null);
            var passes = run.Writes < MaxWritesInRound;
            _runs[key] = (run.Since, run.Writes + 1, passes ? null : Merge(run.Waiting, report));
            return passes;
        }
    }

    /// <summary>Copies the worker and the log from a waiting report, which this report may overtake.</summary>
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
            await _used.WaitAsync(stopping);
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

    /// <summary>Returns the reports that wait. Their runs get no other write in the next round.</summary>
    private List<ReportRun> EndRound()
    {
        lock (_gate)
        {
            var now = time.GetTimestamp();
            var busy = _runs.Where(static run => run.Value.Waiting is not null).ToList();
            _runs = busy.ToDictionary(static run => run.Key, _ => (now, MaxWritesInRound, (ReportRun?)null));
            if (_runs.Count > 0)
                _used.Set();
            return busy.ConvertAll(static run => run.Value.Waiting!);
        }
    }
}
