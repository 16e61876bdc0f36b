namespace XCron.Raft.Storage;

/// <summary>
/// Reads a whole data directory without changing it, and finds out what it contains, what is damaged, and what is still
/// readable. No process may write to it in the meantime.
/// </summary>
internal sealed class DirectoryExamination
{
    private readonly IDisk _disk;
    private readonly List<LogDamagedException> _damage = [];

    private DirectoryExamination(IDisk disk) => _disk = disk;

    /// <exception cref="UnsupportedFormatException">A newer version has written some of the files.</exception>
    public static DirectoryFindings Examine(IDisk disk) => new DirectoryExamination(disk).Examine();

    private DirectoryFindings Examine()
    {
        var names = _disk.List().Order(StringComparer.Ordinal).ToArray();
        var logs = Array.FindAll(names, static name => LogSegment.IsName(name, out _));
        var snapshots = Array.FindAll(names, static name => SnapshotName.TryParse(name, "", out _, out _));
        var identity = ReadIdentity(isExpected: logs.Length + snapshots.Length > 0);
        var owner = identity is null ? OwnerByFiles(logs, snapshots)
            : identity.IsFormed ? new LogIdentity(identity.ClusterId, identity.Node) : null;
        var seat = SeatFile.Load(_disk);
        if (seat.Loss == SeatLoss.Outdated)
            _damage.Add(new LogDamagedException(seat.Cause));
        var findings = new DirectoryFindings
        {
            Identity = identity, Owner = owner, Seat = seat, Verdict = VerdictFile.Load(_disk), Damage = _damage,
        };
        if (owner is null)
            return findings;

        var whole = WholeSnapshots(snapshots, owner.ClusterId);
        var watermark = Watermark.Read(_disk, owner);
        findings = findings with
        {
            Snapshot = whole.Count == 0 ? null : whole[^1].Mark,
            WholeSnapshots = [.. whole.Select(snapshot => snapshot.Name)],
            Promised = watermark.Last,
            PromisedTerm = watermark.LastTerm,
        };
        var best = BestReading(logs, owner, findings.Snapshot, watermark);
        if (best is null && (findings.Snapshot is not null || identity is not { HasLog: false }))
            _damage.Add(new(LogSegment.NameFor(1), 0, "the log is missing, or nothing of it can be read."));
        return WithMembership(best is null ? WithoutLog(findings) : best.PutInto(findings));
    }

    private NodeIdentity? ReadIdentity(bool isExpected)
    {
        try
        {
            return IdentityFile.TryLoad(_disk, isExpected);
        }
        catch (LogDamagedException damage)
        {
            _damage.Add(damage);
            return null;
        }
    }

    /// <summary>Each log file contains the node and the cluster, with its own checksum.</summary>
    private LogIdentity? OwnerByFiles(string[] logs, string[] snapshots)
    {
        foreach (var name in logs)
        {
            using var file = _disk.Open(name);
            if (SegmentHeader.TryReadOwner(file) is { } owner)
                return owner;
        }

        foreach (var name in snapshots)
        {
            using var file = _disk.Open(name);
            if (SnapshotHeader.TryReadCluster(file) is { } clusterId)
                return new(clusterId, NodeId.None);
        }

        return null;
    }

    private List<(string Name, SnapshotMark Mark)> WholeSnapshots(string[] names, Guid clusterId)
    {
        var whole = new List<(string, SnapshotMark)>();
        foreach (var name in names)
        {
            try
            {
                whole.Add((name, SnapshotCheck.Verify(_disk, name, clusterId)));
            }
            catch (LogDamagedException damage)
            {
                _damage.Add(damage);
            }
        }

        return whole;
    }

    /// <summary>
    /// Starts with the first segment. If there is damage in a part that the snapshot covers, tries again from a later
    /// segment, because each segment begins with the state of the log. Uses the result that reaches furthest.
    /// </summary>
    private LogReading? BestReading(
        string[] logs, LogIdentity owner, SnapshotMark? snapshot, in WatermarkReading watermark)
    {
        LogReading? best = null;
        for (var first = 0; first < logs.Length; first++)
        {
            var reading = LogReading.Of(_disk, owner, logs[first..], snapshot, watermark, LogFormat.Current);
            if (first == 0 && reading.Damage is { } damage)
                _damage.Add(damage);
            if (reading.IsUsable && (best is null || reading.Last > best.Last))
                best = reading;
            if (reading.Damage is null || snapshot is null)
                break;
        }

        return best;
    }

    private static DirectoryFindings WithoutLog(DirectoryFindings findings) => findings with
    {
        HardState = new(findings.Snapshot?.Term ?? default, NodeId.None),
        Commit = findings.Snapshot?.Index ?? LogIndex.Zero,
        Last = findings.Snapshot?.Index ?? LogIndex.Zero,
        LastTerm = findings.Snapshot?.Term ?? default,
    };

    private static DirectoryFindings WithMembership(DirectoryFindings findings)
    {
        var entry = findings.Entries.LastOrDefault(static entry => entry.Kind == EntryKind.Configuration);
        if (entry is not null)
            return findings with { Membership = Membership.Decode(entry.Payload.Span) };
        if (findings.Snapshot is { } snapshot)
            return findings with { Membership = snapshot.Membership };

        return findings.Identity is { IsFormed: true } identity
            ? findings with { Membership = Membership.Decode(identity.InitialMembership.Span) }
            : findings;
    }
}

/// <summary>The content of a data directory, and its damage.</summary>
internal sealed record DirectoryFindings
{
    /// <summary>Null: there is none, or it cannot be read.</summary>
    public NodeIdentity? Identity { get; init; }

    /// <summary>
    /// The owner of the files, from the identity file or from the other files. Null if they have none.
    /// </summary>
    public LogIdentity? Owner { get; init; }

    public SeatNotes Seat { get; init; } = new();

    /// <summary>What the <see cref="VerdictFile"/> says, or null.</summary>
    public string? Verdict { get; init; }

    /// <summary>The damage in the order in which it was found. Empty if there is none.</summary>
    public IReadOnlyList<LogDamagedException> Damage { get; init; } = [];

    /// <summary>The newest snapshot without any damage.</summary>
    public SnapshotMark? Snapshot { get; init; }

    /// <summary>The names of all undamaged snapshots, sorted by name.</summary>
    public IReadOnlyList<string> WholeSnapshots { get; init; } = [];

    public HardState HardState { get; init; }

    /// <summary>The entries after the snapshot, without gaps, up to the end or the first damage.</summary>
    public IReadOnlyList<LogEntry> Entries { get; init; } = [];

    /// <summary>The last readable entry that is known to be committed.</summary>
    public LogIndex Commit { get; init; }

    public LogIndex Last { get; init; }

    public Term LastTerm { get; init; }

    /// <summary>The last durable entry and its term, according to the watermark.</summary>
    public LogIndex Promised { get; init; }

    public Term PromisedTerm { get; init; }

    /// <summary>The newest configuration that can be read; null: none.</summary>
    public Membership? Membership { get; init; }
}

/// <summary>The undamaged part of a log. Nothing was changed on disk.</summary>
internal sealed class LogReading
{
    private readonly LogReplay _replay;
    private readonly SnapshotMark? _snapshot;

    private LogReading(LogReplay replay, SnapshotMark? snapshot, LogDamagedException? damage)
    {
        _replay = replay;
        _snapshot = snapshot;
        Damage = damage;
    }

    /// <summary>The damage that ends the readable part, if there is any.</summary>
    public LogDamagedException? Damage { get; }

    /// <summary>Whether the log starts at or before the end of the snapshot, so that there is no gap.</summary>
    public bool IsUsable => _replay.HasBegun && _replay.Position.Terms.Base <= Covered;

    public LogIndex Last => LogIndex.Max(_replay.Position.Last, Covered);

    private LogIndex Covered => _snapshot?.Index ?? LogIndex.Zero;

    public static LogReading Of(
        IDisk disk, LogIdentity owner, string[] names, SnapshotMark? snapshot, in WatermarkReading watermark,
        LogFormat format)
    {
        var replay = new LogReplay(snapshot);
        using var segments = new LogSegments();
        LogDamagedException? damage = null;
        try
        {
            new LogScan(disk, owner, segments, replay, watermark) { LeavesRemains = true, Format = format }.Run(names);
            if (replay.Position.Terms.Base > (snapshot?.Index ?? LogIndex.Zero))
                damage = new(names[0], 0, $"the log begins behind entry {replay.Position.Terms.Base}.");
        }
        catch (LogDamagedException found)
        {
            damage = found;
        }

        return new(replay, snapshot, damage);
    }

    public DirectoryFindings PutInto(DirectoryFindings findings)
    {
        var position = _replay.Position;
        if (_snapshot is { } snapshot
            && (position.Last < snapshot.Index
                || (position.Terms.Base <= snapshot.Index && position.Terms.At(snapshot.Index) != snapshot.Term)))
        {
            // The log ends before the snapshot, so the snapshot replaces it.
            return findings with
            {
                HardState = position.HardState,
                Commit = snapshot.Index,
                Last = snapshot.Index,
                LastTerm = snapshot.Term,
            };
        }

        return findings with
        {
            HardState = position.HardState,
            Entries = _replay.Entries,
            Commit = LogIndex.Max(position.Commit, Covered),
            Last = position.Last,
            LastTerm = position.Terms.LastTerm,
        };
    }
}
