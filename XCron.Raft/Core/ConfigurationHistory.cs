namespace XCron.Raft.Core;

/// <summary>
/// The configurations in the log, newest last. A configuration takes effect when it is appended. If it is truncated,
/// the previous one takes effect again (Raft §6), so older ones are kept until the newer one is committed.
/// </summary>
internal sealed class ConfigurationHistory
{
    // Invariant: indexes rise; never empty.
    private readonly List<(LogIndex Index, Membership Membership)> _configurations = [];

    public ConfigurationHistory(RecoveredState recovered)
    {
        if (recovered.Told is { } told)
            _configurations.Add((LogIndex.Zero, told));
        if (recovered.Snapshot is { } snapshot)
            _configurations.Add((snapshot.MembershipIndex, snapshot.Membership));
        foreach (var entry in recovered.Landmarks.Concat(recovered.Entries))
            Appended(entry);
        Invariant.Require(_configurations.Count > 0, "a log begins with a configuration or a snapshot");
    }

    public Membership Current => _configurations[^1].Membership;

    public LogIndex CurrentIndex => _configurations[^1].Index;

    /// <summary>
    /// The newest configuration that is known to be committed. A leader appends one only after it has committed the one
    /// before.
    /// </summary>
    public (LogIndex Index, Membership Membership) LastCommitted(LogIndex commit) =>
        CurrentIndex <= commit || _configurations.Count == 1 ? _configurations[^1] : _configurations[^2];

    /// <summary>
    /// Whether a node votes in the current configuration, or in an older one that can take effect again.
    /// </summary>
    public bool MayBeNeeded(NodeId id) => _configurations.Exists(entry => entry.Membership.IsVoter(id));

    /// <returns>Whether another configuration is in force now.</returns>
    public bool Appended(LogEntry entry)
    {
        if (entry.Kind != EntryKind.Configuration)
            return false;

        _configurations.Add((entry.Index, Membership.Decode(entry.Payload.Span)));
        return true;
    }

    /// <returns>Whether another configuration is in force now.</returns>
    public bool TruncatedFrom(LogIndex index)
    {
        var before = _configurations.Count;
        while (_configurations.Count > 1 && _configurations[^1].Index >= index)
            _configurations.RemoveAt(_configurations.Count - 1);
        return _configurations.Count != before;
    }

    /// <summary>Committed entries are never truncated, so older configurations cannot take effect again.</summary>
    public void Committed(LogIndex index)
    {
        while (_configurations.Count > 1 && _configurations[1].Index <= index)
            _configurations.RemoveAt(0);
    }

    public void Reset(SnapshotMark mark)
    {
        _configurations.Clear();
        _configurations.Add((mark.MembershipIndex, mark.Membership));
    }
}
