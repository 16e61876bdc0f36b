using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// What the <see cref="Reconciler"/> has seen of each open incident since its alert. A node that takes over begins
/// again. Not thread-safe.
/// </summary>
internal sealed class IncidentMemory
{
    // Both are by the number of the incident.
    private readonly Dictionary<long, Finding> _merged = [];
    private readonly Dictionary<long, long> _lowestCounts = [];

    public void KeepOnly(IEnumerable<OpenIncident> open)
    {
        foreach (var ended in _lowestCounts.Keys.Except(open.Select(static one => one.Stored.Opened)).ToArray())
        {
            _merged.Remove(ended);
            _lowestCounts.Remove(ended);
        }
    }

    /// <summary>
    /// What the incident has reported, with its lowest count since then. For example, an outage makes 500 runs retry.
    /// All but one recover, and that one keeps the incident open for days. A second outage with 500 runs needs a
    /// notification.
    /// </summary>
    /// <param name="activeCount">See <see cref="Finding.ActiveCount"/>.</param>
    public Finding AtLowest(OpenIncident open, long activeCount)
    {
        var lowest = Math.Min(_lowestCounts.GetValueOrDefault(open.Stored.Opened, open.Reported.Count), activeCount);
        _lowestCounts[open.Stored.Opened] = lowest;
        return open.Reported with { Count = lowest };
    }

    /// <summary>
    /// Groups the findings by their incident, which may not be open yet. A problem keeps its incident when its name
    /// changes. For example, order/abc/cancel fails. Then more orders fail, and the problem is merged into
    /// order/*/cancel. At last only order/xyz/cancel still fails. All three have the same incident.
    /// </summary>
    public ILookup<IncidentKey, Finding> Match(Finding[] current, OpenIncident[] open, string share)
    {
        var byOwnKey = current.ToLookup(found => StoredFindings.KeyOf(found, share));

        // An incident whose own problem is still there stands for no other. That one only has a name that fits, and
        // calls another service.
        var orphans = Array.FindAll(open, one => !byOwnKey.Contains(one.Key));
        return byOwnKey.SelectMany(same => same.Select(found => (Key: KeyOf(found, same.Key), Found: found)))
            .ToLookup(static one => one.Key, static one => one.Found);

        IncidentKey KeyOf(Finding found, IncidentKey own)
        {
            var incident = Array.Find(open, one => one.Key == own) ?? Array.Find(
                orphans, one => StoredFindings.Includes(found, one.Reported) || IsRemainderOf(found, one));
            if (incident is not null && found is { Match: not null } or { Type: not null })
                _merged[incident.Stored.Opened] = found;
            return incident?.Key ?? own;
        }

        // Whether the problem is what remains after the merged problem of the incident has fallen apart.
        bool IsRemainderOf(Finding found, OpenIncident former)
        {
            var merged = _merged.GetValueOrDefault(former.Stored.Opened) ?? former.Reported;
            return StoredFindings.Includes(merged, found) && !Array.Exists(
                current, other => other.Kind == found.Kind && other.IsOfMany && other.Name == merged.Name);
        }
    }
}

/// <param name="Reported">What its alert has said.</param>
internal sealed record OpenIncident(Incident Stored, Finding Reported)
{
    public IncidentKey Key => Stored.Key();

    /// <summary>Empty unless the incident is only for the alert address of one team.</summary>
    public string Share => Stored.IsShare() ? Stored.Name : "";
}
