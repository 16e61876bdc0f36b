namespace XCron.Raft.Storage;

/// <summary>Reads entries from disk for followers that need older entries than those in memory. Thread-safe.</summary>
internal sealed class LogReader(LogSegments segments)
{
    private const int WindowBytes = 64 * 1024;

    // The cost of an entry in addition to its payload, so that empty entries are limited too.
    private const int EntryBytes = 32;

    /// <summary>
    /// Returns entries from an index on, without gaps: at least one, and at most this many bytes. Each entry counts as
    /// its payload plus 32 bytes. Empty if there is no entry.
    /// </summary>
    public LogEntry[] Read(LogIndex from, int maxBytes)
    {
        var entries = new List<LogEntry>();
        var budget = (long)maxBytes;
        long? cuts = null;
        while (budget > 0 || entries.Count == 0)
        {
            // If the log was truncated between two reads, the parts do not belong together. Return only the first part.
            if (segments.Pin(from, cuts) is not { } chunk)
                break;

            try
            {
                cuts = chunk.Cuts;
                if (!ReadPiece(chunk, from, entries, ref budget))
                    break;
            }
            finally
            {
                segments.Unpin(chunk.Segment);
            }

            from = entries[^1].Index.Next;
        }

        return [.. entries];
    }

    /// <summary>False if the limit is reached.</summary>
    private static bool ReadPiece(LogChunk chunk, LogIndex from, List<LogEntry> entries, ref long budget)
    {
        var segment = chunk.Segment;
        var reader = new FrameReader(segment.File, chunk.End, segment.Seed, WindowBytes);
        var found = new List<(LogEntry Entry, int Offset, int Bytes)>();
        for (var offset = chunk.Offset; offset < chunk.End && from <= chunk.Last;)
        {
            if (!reader.TryRead(offset, out var header, out _, out var body))
                throw new LogDamagedException(segment.Name, offset, "a batch that was durable fails its check.");

            Collect(body, from, chunk.Last, found);
            foreach (var (entry, payloadOffset, payloadBytes) in found)
            {
                if (payloadBytes + EntryBytes > budget && entries.Count > 0)
                    return false;

                budget -= payloadBytes + EntryBytes;
                entries.Add(entry with { Payload = body.Slice(payloadOffset, payloadBytes).ToArray() });
                from = entry.Index.Next;
            }

            offset += header.FrameBytes;
        }

        Invariant.Require(entries.Count > 0 && from > chunk.Last, "a piece of the log has the entries it says");
        return true;
    }

    /// <summary>The requested entries that are valid after a batch.</summary>
    private static void Collect(
        ReadOnlySpan<byte> body, LogIndex from, LogIndex last, List<(LogEntry Entry, int Offset, int Bytes)> found)
    {
        found.Clear();
        var records = new RecordReader(body);
        while (records.Next())
        {
            switch (records.Kind)
            {
                case RecordKind.Reset:
                    found.Clear();
                    break;
                case RecordKind.Truncate:
                    var cut = records.First;
                    found.RemoveAll(item => item.Entry.Index.Value >= cut);
                    break;
                case RecordKind.Entry when records.First >= from.Value && records.First <= last.Value:
                    var entry = new LogEntry(new(records.First), new(records.Second), records.EntryKind, default)
                    {
                        Proposal = records.Proposal,
                    };
                    found.Add((entry, records.PayloadOffset, records.PayloadBytes));
                    break;
                default:
                    break;
            }
        }
    }
}
