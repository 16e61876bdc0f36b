using System.Collections.Immutable;
using XCron.Daemon.Node.Callbacks;
using XCron.Raft;

namespace XCron.Daemon.Node.Reach;

/// <summary>
/// The services that some nodes reach and others <em>miss</em>, which means that they cannot reach them. In a sample, a
/// node that misses a service is <em>at fault</em> only if another node reaches it. So an outage of the service for all
/// nodes blames nobody, and its row stays. Not thread-safe.
/// </summary>
/// <remarks>
/// If this node has missed a service, it must reach the service for a while before the table believes it. That time is
/// the row's <em>proof</em>. For example, the first proof takes 10 s. If the node misses the same service again a
/// minute later, the next proof takes 20 s.
/// </remarks>
/// <param name="second">The length of a second. A simulation stretches it.</param>
internal sealed class ReachTable(NodeId self, TimeSpan second, TimeProvider time)
{
    /// <summary>
    /// How many services the table keeps that exactly the same nodes miss. More would change no verdict.
    /// </summary>
    private const int MaxAlike = 8;

    // For how many seconds this node must reach a service again. Each relapse within the longest proof doubles it.
    private const int FirstProof = 10;
    private const int MaxProof = 640;

    private readonly Dictionary<Service, Row> _all = [];
    private (Service Service, int Proof, long At)? _lastHealed;

    public IReadOnlyCollection<Service> Services => _all.Keys;

    public IEnumerable<Reachability> Rows =>
        _all.Select(static pair => new Reachability(pair.Key, pair.Value.Known));

    /// <summary>Whether a single sample says something new. It must then be confirmed before it is noted.</summary>
    public bool NeedsNotification(Service service, Sample sample)
    {
        if (!_all.TryGetValue(service, out var row))
            return !sample.AtFault.IsEmpty && HasRoomFor(sample);

        // That this node reaches the service again needs no report, because the row's proof decides that.
        return !sample.AtFault.IsSubsetOf(row.Known.Missing)
            || !sample.Reaching.Remove(self).IsSubsetOf(row.Known.Reaching);
    }

    public void Note(Service service, Sample sample)
    {
        if (!_all.TryGetValue(service, out var row))
        {
            if (!NeedsNotification(service, sample))
                return;
            row = new Row { Proof = ProofFor(service) };
            _all[service] = row;
        }

        var known = row.Known;
        var wasMissedHere = IsMissedHere(row);
        if (sample.Reaching.Contains(self))
            row.ReachedSince ??= time.GetTimestamp();
        else
            row.ReachedSince = null;

        // The sample replaces what was known about each node that reaches the service or is at fault. But if this node
        // has missed the service, it counts as reaching only after its proof.
        var isProven = row.ReachedSince is { } since && time.GetElapsedTime(since) >= second * row.Proof;
        var reaching = wasMissedHere && !isProven ? sample.Reaching.Remove(self) : sample.Reaching;
        row.Known = new Sample(
            known.Reaching.Except(sample.AtFault).Union(reaching),
            known.Missing.Except(reaching).Union(sample.AtFault),
            wasMissedHere ? known.OwnError : sample.OwnError);
        if (wasMissedHere && isProven)
            _lastHealed = (service, row.Proof, time.GetTimestamp());

        // This only drops the rows that no longer matter.
        Forget([]);
    }

    /// <summary>
    /// Removes these services, and those that no node misses any more. Services that only other nodes miss matter only
    /// for choosing takers, the nodes that get this node's shards. So they are removed too unless it seeks takers.
    /// </summary>
    public void Forget(IEnumerable<Service> services)
    {
        foreach (var service in services)
            _all.Remove(service);

        var seeksTakers = Verdict.Of(self, Rows, ImmutableHashSet<NodeId>.Empty).SeeksTakers;
        foreach (var (service, row) in _all)
        {
            var matters = seeksTakers || IsMissedHere(row);
            if (row.Known.Missing.IsEmpty || !matters)
                _all.Remove(service);
        }
    }

    private bool IsMissedHere(Row row) => row.Known.Missing.Contains(self);

    private bool HasRoomFor(Sample sample) =>
        _all.Values.Count(other => other.Known.Missing.SetEquals(sample.Missing)) < MaxAlike;

    private int ProofFor(Service service) =>
        _lastHealed is { } last && last.Service == service && time.GetElapsedTime(last.At) < second * MaxProof
            ? Math.Min(last.Proof * 2, MaxProof)
            : FirstProof;

    private sealed class Row
    {
        /// <summary>In seconds.</summary>
        public required int Proof { get; init; }

        public Sample Known { get; set; } = Sample.None;

        /// <summary>The timestamp since which this node has reached the service in every sample, or null.</summary>
        public long? ReachedSince { get; set; }
    }
}
