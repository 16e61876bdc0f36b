using System.Diagnostics;
using Google.Protobuf;
using Google.Protobuf.Collections;
using XCron.Raft.Core;
using XCron.Raft.Grpc.Wire;

namespace XCron.Raft.Grpc;

/// <summary>
/// Converts the core's messages to protobuf and back. Appends are written by <see cref="AppendBatch"/> and read here.
/// </summary>
internal static class WireCodec
{
    public static Envelope Encode(Message message)
    {
        var envelope = new Envelope { From = message.From.Value, To = message.To.Value, Term = message.Term.Value };
        switch (message)
        {
            case Message.AppendResponse response:
                envelope.AppendResponse = new AppendResponse
                {
                    Accepted = response.Accepted,
                    MatchIndex = response.Match.Value,
                    RejectedPrev = response.RejectedPrev.Value,
                    ConflictTerm = response.ConflictTerm.Value,
                    ConflictIndex = response.ConflictIndex.Value,
                };
                break;
            case Message.Heartbeat heartbeat:
                envelope.Heartbeat = new Heartbeat
                {
                    Commit = heartbeat.Commit.Value,
                    Match = heartbeat.Match.Value,
                    MatchTerm = heartbeat.MatchTerm.Value,
                    MatchLeadership = heartbeat.MatchLeadership,
                    Receiver = heartbeat.Receiver ?? "",
                    Round = heartbeat.Round,
                    Process = heartbeat.Proposal.Process,
                    Proposal = heartbeat.Proposal.Number,
                    News = heartbeat.IsNews,
                    LedMs = heartbeat.LedMs,
                    Ahead = heartbeat.IsAhead,
                    Trial = heartbeat.Trial.Number,
                    TrialBytes = heartbeat.Trial.Bytes,
                    Digests = { Array.ConvertAll(heartbeat.Digests, Encode) },
                };
                break;
            case Message.HeartbeatResponse response:
                envelope.HeartbeatResponse =
                    new HeartbeatResponse
                    {
                        Round = response.Round,
                        LastIndex = response.LastIndex.Value,
                        LastTerm = response.LastTerm.Value,
                        Commit = response.Commit.Value,
                        Disk = (uint)response.Disk,
                        HeldUp = response.IsHeldUp,
                        ApplyStalled = response.IsApplyStalled,
                        Unreached = { Array.ConvertAll(response.Unreached, static id => id.Value) },
                        Leaderless = { Array.ConvertAll(response.Leaderless, static id => id.Value) },
                        StuckProposalBytes = response.StuckProposalBytes,
                        Trial = response.Trial,
                        TrialSenders = { Array.ConvertAll(response.TrialSenders, static id => id.Value) },
                        Digest = response.Digest == default ? null : Encode(response.Digest),
                    };
                break;
            case Message.TrialLoad load:
                envelope.TrialLoad = new TrialLoad
                {
                    Trial = load.Order.Number, Padding = UnsafeByteOperations.UnsafeWrap(new byte[load.Order.Bytes]),
                };
                break;
            case Message.VoteRequest request:
                envelope.VoteRequest = new VoteRequest
                {
                    PreVote = request.PreVote,
                    LastIndex = request.LastIndex.Value,
                    LastTerm = request.LastTerm.Value,
                    Lineage = { Encode(request.Lineage) },
                    Transfer = request.Transfer,
                };
                break;
            case Message.VoteResponse response:
                envelope.VoteResponse = new VoteResponse
                {
                    PreVote = response.PreVote, Granted = response.Granted, Receiver = response.Receiver ?? "",
                };
                break;
            case Message.ProposeRequest request:
                envelope.ProposeRequest = new ProposeRequest
                {
                    Process = request.Process, After = request.After, ExpiresMs = request.ExpiresMs,
                };
                foreach (var proposed in request.Proposals)
                {
                    envelope.ProposeRequest.Proposals.Add(new Proposal
                    {
                        Number = proposed.Number,
                        Urgency = (uint)proposed.Urgency,
                        Payload = UnsafeByteOperations.UnsafeWrap(proposed.Payload),
                    });
                }

                break;
            case Message.ProposeRefusal refusal:
                envelope.ProposeRefusal = new ProposeRefusal { Process = refusal.Process };
                foreach (var (number, reason) in refusal.Refused)
                    envelope.ProposeRefusal.Refused.Add(new RefusedProposal { Number = number, Reason = (uint)reason });
                break;
            case Message.ReadIndexRequest request:
                envelope.ReadIndexRequest = new ReadIndexRequest { ReadId = request.ReadId };
                break;
            case Message.ReadIndexResponse response:
                envelope.ReadIndexResponse = new ReadIndexResponse
                {
                    ReadId = response.ReadId,
                    Accepted = response.Accepted,
                    Index = response.Index.Value,
                };
                break;
            case Message.SnapshotOffer offer:
                envelope.SnapshotOffer = new SnapshotOffer
                {
                    Index = offer.Index.Value, EntryTerm = offer.EntryTerm.Value, Lineage = { Encode(offer.Lineage) },
                };
                break;
            case Message.TimeoutNow order:
                envelope.TimeoutNow = new TimeoutNow { LastIndex = order.LastIndex.Value };
                break;
            default:
                throw new UnreachableException(message.GetType().Name);
        }

        return envelope;
    }

    /// <summary>
    /// Null if this version does not know the message or a kind of entry in it. Messages of a newer peer can safely be
    /// ignored, as if they were lost.
    /// </summary>
    public static Message? Decode(Envelope envelope)
    {
        var from = new NodeId(envelope.From);
        var to = new NodeId(envelope.To);
        var term = new Term(envelope.Term);
        return envelope.BodyCase switch
        {
            Envelope.BodyOneofCase.AppendRequest => DecodeAppend(envelope.AppendRequest, from, to, term),
            Envelope.BodyOneofCase.AppendResponse when envelope.AppendResponse is var body =>
                new Message.AppendResponse
                {
                    From = from,
                    To = to,
                    Term = term,
                    Accepted = body.Accepted,
                    Match = new LogIndex(body.MatchIndex),
                    RejectedPrev = new LogIndex(body.RejectedPrev),
                    ConflictTerm = new Term(body.ConflictTerm),
                    ConflictIndex = new LogIndex(body.ConflictIndex),
                },
            Envelope.BodyOneofCase.Heartbeat when envelope.Heartbeat is var body =>
                new Message.Heartbeat
                {
                    From = from,
                    To = to,
                    Term = term,
                    Commit = new LogIndex(body.Commit),
                    Match = new LogIndex(body.Match),
                    MatchTerm = new Term(body.MatchTerm),
                    MatchLeadership = body.MatchLeadership,
                    Receiver = NullIfEmpty(body.Receiver),
                    Round = body.Round,
                    Proposal = new ProposalId(to, body.Process, body.Proposal),
                    IsNews = body.News,
                    LedMs = body.LedMs,
                    IsAhead = body.Ahead,
                    Trial = new(body.Trial, Math.Clamp(body.TrialBytes, 0, RaftOptions.LargestEntryBytes)),
                    Digests = body.Digests.Count == 0 ? [] : [.. body.Digests.Select(DigestOf)],
                },
            Envelope.BodyOneofCase.HeartbeatResponse when envelope.HeartbeatResponse is var body =>
                new Message.HeartbeatResponse
                {
                    From = from,
                    To = to,
                    Term = term,
                    Round = body.Round,
                    LastIndex = new LogIndex(body.LastIndex),
                    LastTerm = new Term(body.LastTerm),
                    Commit = new LogIndex(body.Commit),
                    Disk = (DiskHealth)body.Disk,
                    IsHeldUp = body.HeldUp,
                    IsApplyStalled = body.ApplyStalled,
                    Unreached = IdsOf(body.Unreached),
                    Leaderless = IdsOf(body.Leaderless),
                    StuckProposalBytes = body.StuckProposalBytes,
                    Trial = body.Trial,
                    TrialSenders = IdsOf(body.TrialSenders),
                    Digest = body.Digest is { } digest ? DigestOf(digest) : default,
                },
            Envelope.BodyOneofCase.TrialLoad when envelope.TrialLoad is var body =>
                new Message.TrialLoad
                {
                    From = from, To = to, Term = term, Order = new(body.Trial, body.Padding.Length),
                },
            Envelope.BodyOneofCase.VoteRequest when envelope.VoteRequest is var body =>
                new Message.VoteRequest
                {
                    From = from,
                    To = to,
                    Term = term,
                    PreVote = body.PreVote,
                    LastIndex = new LogIndex(body.LastIndex),
                    LastTerm = new Term(body.LastTerm),
                    Lineage = LineageOf(body.Lineage),
                    Transfer = body.Transfer,
                },
            Envelope.BodyOneofCase.VoteResponse when envelope.VoteResponse is var body =>
                new Message.VoteResponse
                {
                    From = from, To = to, Term = term, PreVote = body.PreVote, Granted = body.Granted,
                    Receiver = NullIfEmpty(body.Receiver),
                },
            Envelope.BodyOneofCase.ProposeRequest when envelope.ProposeRequest is var body =>
                new Message.ProposeRequest
                {
                    From = from,
                    To = to,
                    Term = term,
                    Process = body.Process,
                    After = body.After,
                    ExpiresMs = body.ExpiresMs,
                    Proposals = [.. body.Proposals.Select(static proposed => new Proposed(
                        proposed.Number, (ProposalUrgency)proposed.Urgency, proposed.Payload.Memory))],
                },
            Envelope.BodyOneofCase.ProposeRefusal when envelope.ProposeRefusal is var body =>
                new Message.ProposeRefusal
                {
                    From = from,
                    To = to,
                    Term = term,
                    Process = body.Process,
                    Refused = [.. body.Refused.Select(static refused =>
                        (refused.Number, (RejectReason)refused.Reason))],
                },
            Envelope.BodyOneofCase.ReadIndexRequest =>
                new Message.ReadIndexRequest
                {
                    From = from, To = to, Term = term, ReadId = envelope.ReadIndexRequest.ReadId,
                },
            Envelope.BodyOneofCase.ReadIndexResponse when envelope.ReadIndexResponse is var body =>
                new Message.ReadIndexResponse
                {
                    From = from,
                    To = to,
                    Term = term,
                    ReadId = body.ReadId,
                    Accepted = body.Accepted,
                    Index = new LogIndex(body.Index),
                },
            Envelope.BodyOneofCase.SnapshotOffer when envelope.SnapshotOffer is var body =>
                new Message.SnapshotOffer
                {
                    From = from,
                    To = to,
                    Term = term,
                    Index = new LogIndex(body.Index),
                    EntryTerm = new Term(body.EntryTerm),
                    Lineage = LineageOf(body.Lineage),
                },
            Envelope.BodyOneofCase.TimeoutNow =>
                new Message.TimeoutNow
                {
                    From = from, To = to, Term = term, LastIndex = new LogIndex(envelope.TimeoutNow.LastIndex),
                },
            _ => null,
        };
    }

    private static Message.AppendRequest? DecodeAppend(AppendRequest request, NodeId from, NodeId to, Term term)
    {
        var prevIndex = new LogIndex(request.PrevIndex);
        if (EntryBlock.Read(request.Entries.Memory, prevIndex.Next) is not { } entries)
            return null;

        return new Message.AppendRequest
        {
            From = from,
            To = to,
            Term = term,
            PrevIndex = prevIndex,
            PrevTerm = new Term(request.PrevTerm),
            PrevLeadership = request.PrevLeadership,
            Commit = new LogIndex(request.Commit),
            Entries = entries,
        };
    }

    private static IEnumerable<Leadership> Encode(Lineage lineage) => lineage.Starts.Select(
        static start => new Leadership { Index = start.Index.Value, Term = start.Term.Value, Id = start.Id });

    private static Lineage LineageOf(RepeatedField<Leadership> starts) => starts.Count == 0
        ? Lineage.Empty
        : new([.. starts.Select(static start => new LeadershipStart(new(start.Index), new(start.Term), start.Id))]);

    private static StateDigest Encode(Digest digest) =>
        new() { Node = digest.Node.Value, Index = digest.Index.Value, Value = digest.Value };

    private static Digest DigestOf(StateDigest digest) => new(new(digest.Node), new(digest.Index), digest.Value);

    private static string? NullIfEmpty(string text) => text.Length == 0 ? null : text;

    private static NodeId[] IdsOf(RepeatedField<ulong> ids) =>
        ids.Count == 0 ? [] : [.. ids.Select(static id => new NodeId(id))];
}
