using Google.Protobuf;
using XCron.Daemon.Node.Cluster;
using XCron.Proto.History;
using XCron.Raft;

namespace XCron.Daemon.Node.History;

/// <summary>
/// Fills the gaps of this node from the others, newest rows first, and answers when they ask. A gap is a part of the
/// log of which a node's history has no rows. All nodes make the same rows from the same log, so any node will do.
/// </summary>
internal sealed class HistoryCopier(
    HistoryWriter writer, HistoryReader reader, Func<IEnumerable<Member>> others, IPeerDialer dialer,
    PeerOptions peer, TimeProvider time)
{
    /// <summary>If no node has the rows of a gap, one may get them later. They are asked again after so many
    /// iterations.
    /// </summary>
    private const int IterationsBetweenTries = 60;

    // The gaps of which every other node has said that it has nothing. Replaced by each iteration, read by status.
    private volatile HashSet<Gap> _unavailable = [];
    private int _iterations;

    /// <summary>
    /// Whether another node may have rows that this one lacks. The files show the gap that a snapshot has left only
    /// after their next write.
    /// </summary>
    public bool IsCopying => others().Any()
        && (writer.Coverage.Until < writer.Recorder.RestoredAt
            || writer.Wanted.Any(gap => !_unavailable.Contains(gap)));

    /// <summary>Copies until no node gives more. Call this from one thread at a time.</summary>
    public async Task RunOnceAsync(CancellationToken stopping)
    {
        // The unavailable gaps count as tried, except in the iterations that ask for them again.
        HashSet<Gap> tried = ++_iterations % IterationsBetweenTries == 0 ? [] : [.. _unavailable];
        HashSet<NodeId> silent = [];
        while (writer.Wanted.FirstOrDefault(gap => !tried.Contains(gap)) is var gap && gap != default)
        {
            if (await FindAsync(gap, silent, stopping) is { } chunk)
            {
                if (!await writer.FillAsync(chunk, stopping))
                    return;
                continue;
            }

            tried.Add(gap);

            // If all others have answered, nobody has these rows. Gaps that are no longer wanted leave the set.
            if (silent.Count == 0 && others().Any())
                _unavailable = [gap, .. _unavailable.Intersect(writer.Wanted)];
        }
    }

    /// <summary>
    /// Returns the newest part of the gap that this node has. An empty reply says that it has none, and AskAgain that
    /// it cannot tell yet.
    /// </summary>
    public async Task<CopyReply> AnswerAsync(CopyRequest request, CancellationToken cancellationToken)
    {
        var gap = new Gap(Position.Of(request.After), Position.Of(request.Until));

        // This node can tell only if it is in the same cluster, and has applied and written the log to the gap's end.
        var reply = new CopyReply { AskAgain = true };
        if (writer.ClusterId?.ToString() != request.Cluster || writer.Recorder.Applied.Until < gap.Until)
            return reply;
        await writer.CatchUpAsync(gap.Until, cancellationToken);
        if (writer.Coverage.Until < gap.Until)
            return reply;
        if (writer.Coverage.Files.FirstOrDefault(file => file.Span.Within(gap) is not null) is not { } newest)
            return new CopyReply();
        await reader.SearchAsync(() => reply = ReadPiece(newest, gap) ?? reply, cancellationToken);
        return reply;
    }

    /// <summary>Returns the newest rows of the gap in this file, or null if the file cannot be read.</summary>
    private CopyReply? ReadPiece(HistoryFile file, Gap gap)
    {
        var span = file.Span.Within(gap)!.Value;
        var bytes = 0;
        var newestFirst = new List<HistoryRow>();
        var query = new HistoryQuery { After = span.After, Until = span.Until };
        if (reader.Read(file, query, Take) is not null)
            return null;

        newestFirst.Reverse();
        return new CopyReply
        {
            After = span.After.ToMessage(),
            Until = span.Until.ToMessage(),
            SinceMs = span.SinceMs,
            UntilMs = span.UntilMs,
            OldestMs = span.OldestMs,
            ImportedMs = span.ImportedMs,
            Rows = new HistoryRows { Rows = { newestFirst } }.ToByteString(),
        };

        bool Take(HistoryRow row)
        {
            if (!query.Matches(row))
                return true;
            if (bytes >= HistoryRecorder.ChunkBytes)
            {
                // The chunk is full, so its span begins after this row. The other node then asks for the rest.
                span = span.Within(gap with { After = Position.Of(row) })!.Value;
                return false;
            }

            newestFirst.Add(row);
            bytes += row.CalculateSize();
            return true;
        }
    }

    /// <summary>Returns the first chunk of the gap that a node has and that is not too old to keep, or null.</summary>
    /// <param name="silent">Gets the nodes that cannot answer now. They are not asked again in this iteration.</param>
    private async Task<HistoryChunk?> FindAsync(Gap gap, HashSet<NodeId> silent, CancellationToken stopping)
    {
        var request = new CopyRequest
        {
            SharedSecret = peer.Secrets.Presented,
            Cluster = writer.ClusterId.ToString(),
            After = gap.After.ToMessage(),
            Until = gap.Until.ToMessage(),
        };
        foreach (var member in others().Where(member => !silent.Contains(member.Id)))
        {
            var reply = await AskAsync(member, request, stopping);
            var span = new HistorySpan(
                Position.Of(reply.After), Position.Of(reply.Until), reply.SinceMs, reply.UntilMs, reply.OldestMs);
            if (reply.AskAgain)
                silent.Add(member.Id);
            else if (span.After < span.Until && span.Within(gap) is not null && span.UntilMs > writer.KeptSinceMs)
                return new HistoryChunk(span with { ImportedMs = reply.ImportedMs }, reply.Rows.Memory);
        }

        return null;
    }

    private async Task<CopyReply> AskAsync(Member member, CopyRequest request, CancellationToken stopping)
    {
        using var late = new CancellationTokenSource(peer.RequestTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stopping);
        try
        {
            return await dialer.CopyHistoryAsync(member.Address, request, either.Token);
        }
        catch (Exception failure) when (failure is PeerCallException or OperationCanceledException)
        {
            stopping.ThrowIfCancellationRequested();
            return new CopyReply { AskAgain = true };
        }
    }
}
