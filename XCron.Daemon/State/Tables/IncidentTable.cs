using System.Runtime.InteropServices;
using XCron.Daemon.Contract;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>What an incident is about. The table has at most one incident for a key.</summary>
internal readonly record struct IncidentKey(IncidentKind Kind, ulong Subject);

/// <summary>Stores the incidents for which alerts are sent, and numbers their notifications. Not thread-safe.</summary>
/// <remarks>
/// An incident is open from <see cref="Begin"/> to <see cref="End"/>. It then stays as ended, until all addresses have
/// received its end. The beginning, each reminder and the end are notifications. For example, a task fails on Monday
/// (notification 7) and succeeds on Tuesday (notification 8). An address that has received notification 7 still needs
/// notification 8.
/// </remarks>
internal sealed class IncidentTable(AlertDeliveries deliveries)
{
    // Invariant: both have the same incidents, and no end that all addresses have received. An incident is never
    // modified, but replaced by a changed copy.
    private readonly SortedDictionary<long, Incident> _byBeginning = [];
    private readonly Dictionary<IncidentKey, Incident> _byKey = [];

    // Invariant: exactly those incidents of _byBeginning for which IsOfFinishedTask holds.
    private readonly SortedDictionary<long, Incident> _finished = [];

    // Invariant: how many incidents of tasks each family has. It has no entry with 0.
    private readonly Dictionary<(IncidentKind Kind, string Family), int> _familyCounts = [];

    public event Action<Incident>? Removed;

    /// <summary>Oldest first.</summary>
    public IReadOnlyCollection<Incident> All => _byBeginning.Values;

    /// <summary>The incidents of tasks that have ended, or that no future run can end. Oldest first.</summary>
    public IReadOnlyCollection<Incident> Finished => _finished.Values;

    /// <summary>How many incidents are about tasks.</summary>
    public int TaskCount { get; private set; }

    public long LastNotification { get; private set; }

    /// <summary>Rises whenever an incident begins, becomes final, ends, is removed, or may have been sent.</summary>
    public long Revision { get; private set; }

    public static void RequireKnown(IncidentKind kind)
    {
        if (kind == IncidentKind.Unspecified || !Enum.IsDefined(kind))
            throw new InvalidDataException($"This version does not know the incident kind {(int)kind}.");
    }

    /// <summary>Whether the invariants hold. An empty table allocates nothing for this.</summary>
    public bool IsSound() => _byKey.Count == All.Count && (All.Count == 0 || All.All(incident =>
        ReferenceEquals(_byKey.GetValueOrDefault(incident.Key()), incident) && !IsEndDelivered(incident))
        && All.Where(IsOfFinishedTask).SequenceEqual(Finished));

    /// <summary>Whether there is an open or an ended incident.</summary>
    public bool Contains(IncidentKey key) => _byKey.ContainsKey(key);

    /// <summary>How many incidents of this kind are about tasks in the family of this name.</summary>
    public int CountOfFamily(IncidentKind kind, string name) =>
        _familyCounts.GetValueOrDefault((kind, Family.Of(name, url: "")));

    public Incident? FindOpen(IncidentKey key) => _byKey.GetValueOrDefault(key) is { Closed: 0 } open ? open : null;

    public void Load(AlertState state)
    {
        var last = 0L;
        foreach (var incident in state.Incidents)
        {
            RequireKnown(incident.Kind);
            if (incident.Opened <= last || incident.LastNotification() > state.News || Contains(incident.Key()))
                throw new InvalidDataException($"Incident {incident.Opened} of the snapshot is out of its order.");
            Update(incident);
            last = incident.Opened;
        }

        LastNotification = state.News;
    }

    /// <summary>
    /// From none or ended to open. If no address has received the previous end, the new incident takes over its start
    /// and its count. So a task that keeps changing between failure and success does not fill the table.
    /// </summary>
    public Incident Begin(IncidentKey key, string name, long nowMs, string detail = "", string finding = "")
    {
        var incident = new Incident
        {
            Opened = ++LastNotification,
            Kind = key.Kind,
            Subject = key.Subject,
            Name = name,
            BeganMs = nowMs,
            Detail = detail,
            Finding = finding,
        };
        if (_byKey.TryGetValue(key, out var ended))
        {
            if (ended.Closed > deliveries.ToAny)
            {
                incident.BeganMs = ended.BeganMs;
                incident.Count = ended.Count;
            }

            Remove(ended);
        }

        Update(incident);
        return incident;
    }

    /// <summary>Stores a changed copy of an incident. The change needs no notification.</summary>
    public void Update(Incident changed)
    {
        var before = _byKey.GetValueOrDefault(changed.Key());
        if (before is null && changed.IsOfTask())
            CountTask(changed, 1);
        if ((before?.Final, before?.Closed) != (changed.Final, changed.Closed))
            Revision++;
        _byBeginning[changed.Opened] = changed;
        _byKey[changed.Key()] = changed;
        if (IsOfFinishedTask(changed))
            _finished[changed.Opened] = changed;
        else
            _finished.Remove(changed.Opened);
    }

    /// <summary>An open incident stays open, and is reported again.</summary>
    public void Renew(Incident open, long nowMs) =>
        Update(new Incident(open) { Renewed = ++LastNotification, RenewedMs = nowMs, HasNews = false });

    /// <summary>From open to ended, or to none if no address is left to tell.</summary>
    public void End(Incident open, long nowMs, bool needsNotification)
    {
        var ended = new Incident(open)
        {
            // When closing without a notification, reuse the opening number so that nothing is left to send.
            Closed = needsNotification ? ++LastNotification : open.Opened,
            EndedMs = nowMs,
            Renewed = 0,
            RenewedMs = 0,
            HasNews = false,
        };
        if (IsEndDelivered(ended))
            Remove(ended);
        else
            Update(ended);
    }

    /// <summary>From ended to none. Call this whenever the deliveries have changed.</summary>
    public void RemoveDeliveredEnds()
    {
        Revision++;
        foreach (var ended in All.Where(IsEndDelivered).ToArray())
            Remove(ended);
    }

    /// <summary>From any state to none, without a notification.</summary>
    public void Remove(Incident incident)
    {
        _byBeginning.Remove(incident.Opened);
        _byKey.Remove(incident.Key());
        _finished.Remove(incident.Opened);
        if (incident.IsOfTask())
            CountTask(incident, -1);
        Revision++;
        Removed?.Invoke(incident);
    }

    private static bool IsOfFinishedTask(Incident incident) =>
        incident.IsOfTask() && (incident.Closed != 0 || incident.Final);

    private void CountTask(Incident incident, int change)
    {
        TaskCount += change;
        var key = (incident.Kind, Family.Of(incident.Name, url: ""));
        ref var count = ref CollectionsMarshal.GetValueRefOrAddDefault(_familyCounts, key, out _);
        count += change;
        if (count == 0)
            _familyCounts.Remove(key);
    }

    private bool IsEndDelivered(Incident incident) =>
        incident.Closed != 0 && incident.LastNotification() <= deliveries.ToAll;
}
