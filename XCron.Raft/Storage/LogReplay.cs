using System.Runtime.InteropServices;

namespace XCron.Raft.Storage;

/// <summary>Replays the batches of a log in order, and checks each of them against the state of the log.</summary>
/// <param name="snapshot">The snapshot in the state machine. Entries up to it are skipped.</param>
/// <param name="apply">Receives committed entries while the log is read, so that a long log does not need more
/// memory than a short one. Null: all entries are kept.</param>
internal sealed class LogReplay(SnapshotMark? snapshot, Action<LogEntry[]>? apply = null)
{
    private readonly LogIndex _covered = snapshot?.Index ?? LogIndex.Zero;
    private LogPosition _position = new();
    private bool _begun;

    /// <summary>The state of the log after the batches so far.</summary>
    public LogPosition Position => _position;

    /// <summary>Whether anything has been read.</summary>
    public bool HasBegun => _begun;

    /// <summary>The snapshot's index, or the last entry that was applied.</summary>
    public LogIndex Applied { get; private set; } = snapshot?.Index ?? LogIndex.Zero;

    /// <inheritdoc cref="LogRecovery.Landmarks"/>
    public List<LogEntry> Landmarks { get; } = [];

    /// <summary>The entries behind what is applied.</summary>
    public List<LogEntry> Entries { get; } = [];

    public BatchExtent Apply(string file, long offset, in FrameHeader header, ReadOnlySpan<byte> body, LogFormat format)
    {
        // This frame was written after the sync of the one before it.
        ApplyCommitted();
        try
        {
            body = format.CurrentRecords(body);
            var extent = new BatchExtent();
            var problem = header.Kind switch
            {
                FrameKind.Opening => ApplyOpening(body),
                FrameKind.Batch => ApplyBatch(body, header.Records, ref extent),
                _ => $"a frame of kind {header.Kind} where none may stand.",
            };
            if (problem is not null)
                throw new LogDamagedException(file, offset, problem);

            return extent;
        }
        catch (FormatException malformed)
        {
            throw new LogDamagedException(file, offset, malformed.Message);
        }
    }

    /// <summary>
    /// Call this when all frames so far are durable. A killed process may not have synced its last one, and a power
    /// failure must not take away an entry that the state machine has seen.
    /// </summary>
    public void ApplyCommitted()
    {
        // After a gap nothing is applied. Such a log is rejected at the end.
        if (apply is null || Entries.Count == 0 || Entries[0].Index != Applied.Next || _position.Commit <= Applied)
            return;

        var committed = CollectionsMarshal.AsSpan(Entries)[..(int)(_position.Commit - Applied)].ToArray();
        apply(committed);
        foreach (var entry in committed)
            KeepLandmark(entry);
        Applied = _position.Commit;
        Entries.RemoveRange(0, committed.Length);
    }

    private string? ApplyOpening(ReadOnlySpan<byte> body)
    {
        var records = new RecordReader(body);
        if (!records.Next() || records.Kind != RecordKind.Position || records.First < 0)
            return "a segment's opening does not say where the log stands.";

        var opened = LogPosition.At(new(records.First), new(records.Second));
        while (records.Next())
        {
            var problem = records.Kind switch
            {
                RecordKind.HardState => opened.Put(StateOf(records)),
                RecordKind.Commit => opened.CommitUpTo(new(records.First)),
                _ => $"a segment's opening has a record {records.Kind}.",
            };
            if (problem is not null)
                return problem;
        }

        if (_begun)
            return opened.IsSameAs(_position) ? null : "the segment continues another log than the one before it left.";

        _begun = true;
        _position = opened;
        return null;
    }

    private string? ApplyBatch(ReadOnlySpan<byte> body, int count, ref BatchExtent extent)
    {
        byte[]? copy = null;
        var records = new RecordReader(body);
        while (records.Next())
        {
            count--;
            if (ApplyRecord(records, body, ref copy, ref extent) is { } problem)
                return problem;
        }

        return count == 0 ? null : "a batch has another number of records than its head says.";
    }

    private string? ApplyRecord(
        in RecordReader record, ReadOnlySpan<byte> body, ref byte[]? copy, ref BatchExtent extent)
    {
        var index = new LogIndex(record.First);
        switch (record.Kind)
        {
            case RecordKind.Entry:
                if (_position.Append(index, new(record.Second)) is { } misplaced)
                    return misplaced;

                extent.OnEntry(index);
                if (index <= _covered)
                    return null;

                // One copy for the whole batch, because its entries are usually released together.
                copy ??= body.ToArray();
                var payload = copy.AsMemory(record.PayloadOffset, record.PayloadBytes);
                Entries.Add(new(index, new(record.Second), record.EntryKind, payload) { Proposal = record.Proposal });
                return null;
            case RecordKind.Truncate:
                extent.OnTruncate(index);
                var kept = Entries.Count == 0 ? 0 : (int)Math.Clamp(index - Entries[0].Index, 0, Entries.Count);
                Entries.RemoveRange(kept, Entries.Count - kept);
                return _position.Truncate(index, new Term(record.Second));
            case RecordKind.Reset:
                extent.OnReset();
                Entries.Clear();
                return _position.Reset(index, new(record.Second));
            case RecordKind.HardState:
                return _position.Put(StateOf(record));
            case RecordKind.Commit:
                return _position.CommitUpTo(index);
            default:
                return $"a batch has a record {record.Kind}.";
        }
    }

    // A copy without a reference to the rest of the batch.
    private void KeepLandmark(LogEntry entry)
    {
        if (entry.Kind == EntryKind.Configuration || NoOps.LeadershipOf(entry) != 0)
            Landmarks.Add(entry with { Payload = entry.Payload.ToArray() });
        else if (Landmarks.Count == 0 || Landmarks[^1].Term != entry.Term)
            Landmarks.Add(entry with { Payload = default });
    }

    private static HardState StateOf(in RecordReader record) =>
        new(new(record.First), new((ulong)record.Second), record.Third);
}

/// <summary>The content of a log when it was opened. All of it is durable.</summary>
internal sealed record LogRecovery
{
    public required HardState HardState { get; init; }

    /// <summary>The last entry that was applied while the log was read, or the end of the snapshot.</summary>
    public LogIndex Applied { get; init; }

    /// <summary>Some of the applied entries: the first one of each term, and all configurations.</summary>
    public IReadOnlyList<LogEntry> Landmarks { get; init; } = [];

    /// <summary>The entries after the applied ones, without gaps.</summary>
    public required IReadOnlyList<LogEntry> Entries { get; init; }

    /// <summary>An entry that is known to be committed, between the snapshot and the last entry.</summary>
    public required LogIndex Commit { get; init; }

    /// <summary>
    /// The part that was cut off, or null. It was an incomplete write, or damaged batches at the end of the log. These
    /// look the same if nothing shows that the batches were durable: no later batch, and no watermark, which can be
    /// outdated after a power failure.
    /// </summary>
    public TornTail? Torn { get; init; }

    public long TornTailBytes => Torn?.Bytes ?? 0;

    /// <summary>
    /// The position of an invalid slot in the watermark file, or null. It was torn in a power failure, or is damaged.
    /// It is ignored, and no other data is lost.
    /// </summary>
    public int? WatermarkUnreadableAt { get; init; }

    /// <summary>
    /// The log ended before the snapshot, because of a crash between the two writes. It now starts after the snapshot.
    /// </summary>
    public bool WasReset { get; init; }
}

/// <summary>The incomplete last batch, which was never acknowledged. It was cut off at start.</summary>
/// <param name="File">The segment.</param>
/// <param name="Offset">Where it began.</param>
/// <param name="Bytes">How much was cut.</param>
internal sealed record TornTail(string File, long Offset, long Bytes);
