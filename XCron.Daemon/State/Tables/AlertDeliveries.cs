using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Records which alert address has received what, and which node has which address. One number for each address shows
/// what is left to send, so the sending node can die at any time. Not thread-safe.
/// </summary>
internal sealed class AlertDeliveries
{
    /// <summary>How many of the last messages are kept for users.</summary>
    public const int MaxMessages = 20;

    // For the hash of each alert address, the last notification that the address has received.
    private readonly SortedDictionary<ulong, long> _received = [];
    private readonly Queue<RecordAlert> _messages = [];
    private AlertRoute[] _routes = [];

    /// <summary>
    /// The last notification that all addresses have received. Without an address, all notifications are delivered.
    /// </summary>
    public long ToAll => _received.Count == 0 ? long.MaxValue : _received.Values.Min();

    /// <summary>The last notification that at least one address has received.</summary>
    public long ToAny => _received.Count == 0 ? long.MaxValue : _received.Values.Max();

    public void WriteTo(AlertState state)
    {
        foreach (var (hash, told) in _received)
            state.Addresses.Add(new ToldAddress { Hash = hash, Told = told });
        state.Messages.AddRange(_messages);
        state.Routes.AddRange(_routes);
    }

    public void Load(AlertState state)
    {
        foreach (var address in state.Addresses)
            _received[address.Hash] = address.Told;
        foreach (var message in state.Messages)
            _messages.Enqueue(message);
        _routes = [.. state.Routes];
    }

    public void Record(RecordAlert alert)
    {
        // The first addresses must get all notifications from here on, also of incidents that end before any node
        // sends. Commands from before the cluster version 0.5 have no node id.
        if (_received.Count == 0 && alert.NodeId != 0)
        {
            foreach (var first in alert.Configured.Where(static address => address != AlertFailover.Heartbeat))
                _received[first] = 0;
        }

        if (alert.Error.Length == 0 && alert.Address != AlertFailover.Heartbeat)
            _received[alert.Address] = Math.Max(alert.Told, _received.GetValueOrDefault(alert.Address));
        UpdateAddresses(alert);
        if (alert.SentMs != 0)
            KeepMessage(alert);
    }

    /// <summary>Updates which node has which address, and forgets the addresses that no node has any longer.</summary>
    private void UpdateAddresses(RecordAlert alert)
    {
        IEnumerable<ulong> mayBeGone;
        if (alert.NodeId == 0)
        {
            // Before the cluster version 0.5, the command lists the addresses of the whole cluster.
            mayBeGone = _received.Keys.Except(alert.Configured);
        }
        else
        {
            // A node speaks only for itself. After an upgrade, others may not have listed their addresses yet.
            mayBeGone = _routes.Select(static route => route.Address).Append(alert.Address);
            _routes = AlertFailover.Apply(_routes, alert);
        }

        foreach (var gone in mayBeGone.Except(_routes.Select(static route => route.Address)).ToArray())
            _received.Remove(gone);
    }

    private void KeepMessage(RecordAlert alert)
    {
        var message = alert.Clone();
        message.Configured.Clear();
        _messages.Enqueue(message);
        if (_messages.Count > MaxMessages)
            _messages.Dequeue();
    }
}
