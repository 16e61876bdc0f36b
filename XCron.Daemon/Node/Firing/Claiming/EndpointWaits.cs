using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Node.Firing.Pacing;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Tells the other nodes, through <see cref="TargetWaits"/>, for which endpoints runs are waiting. That takes one note
/// for an endpoint every few seconds, however many runs wait. Runs that a note covers count for runs_retrying, and all
/// others for runs_late, so no late run is left out of both.
/// </summary>
internal static class EndpointWaits
{
    /// <summary>Adds the notes that are to be stored now.</summary>
    /// <param name="waits">Those that are stored.</param>
    /// <param name="lines">The lines of this session that have due tasks, each with the due time of its first.</param>
    /// <param name="nowMs">The wall clock.</param>
    /// <param name="notes">Gets them.</param>
    public static void AddNotes(
        TargetWaits waits, IEnumerable<(Line Line, long DueMs)> lines, long nowMs, List<TargetWait> notes)
    {
        var (noted, stored) = (new HashSet<uint>(), waits.EndpointsAt(nowMs));
        foreach (var (line, dueMs) in lines)
        {
            if (line.Lane is not { IsPaced: true, Endpoint: { Id.Hash: var hash } endpoint })
                continue;

            // After an outage, the wait lasts until the backlog is sent.
            var waitsForIt = endpoint.State != PaceState.Healthy
                || (stored.Contains(hash) && waits.IsWaitedFor(hash, dueMs, nowMs));
            if (waitsForIt && noted.Count < TargetWaits.MaxWaits / 2 && noted.Add(hash)
                && Math.Abs(nowMs - (waits.Find(hash, TargetWaits.OfEndpoint)?.UntilMs ?? 0))
                    >= TargetWaits.RenewedEveryMs)
                notes.Add(new() { Host = hash, Queue = TargetWaits.OfEndpoint, UntilMs = nowMs });
        }
    }

    /// <summary>Whether the task of a line that has been due since this time counts for runs_retrying.</summary>
    public static bool Covers(TargetWaits waits, Line line, long dueMs, long nowMs) => line.Key.Kind switch
    {
        LineKind.Plain => false,
        LineKind.PacedFirst => waits.IsWaitedFor(line.Key.Endpoint.Hash, dueMs, nowMs),
        LineKind.Retry or LineKind.PacedRetry or LineKind.PacedUrgent or LineKind.TooLate => true,
    };

    /// <summary>Whether a task with retry.for has waited for its endpoint, possibly at an earlier owner.</summary>
    public static bool HasWaited(TargetWaits waits, TaskRecord task, long dueMs, long nowMs)
    {
        var url = task.Definition.Utf8Url;
        var afterMs = dueMs - TargetWaits.RenewedEveryMs;
        return task.RetriesForTime && (waits.IsWaitedFor(EndpointUrl.HashOf(url), afterMs, nowMs)
            || waits.IsWaitedFor(EndpointUrl.HashOfOrigin(url), afterMs, nowMs));
    }
}
