using Google.Protobuf;
using XCron.Raft.Core;
using XCron.Raft.Grpc;
using XCron.Raft.Grpc.Wire;
using XCron.Raft.Tests.Core;

namespace XCron.Raft.Tests.Grpc;

/// <summary>
/// Messages on the wire, also between versions: what a peer does not say has a default, and what it says besides is
/// passed over.
/// </summary>
internal sealed class WireCodecTests
{
    private const int UnknownField = 40;

    private static readonly (NodeId From, NodeId To, Term Term) Way = (new NodeId(7), new NodeId(8), new Term(9));

    private static readonly Lineage Leaderships = new([new(Make.At(1), new(1), 0), new(Make.At(3), new(4), 77)]);

    private static readonly Message[] Messages =
    [
        new Message.VoteRequest
        {
            From = Way.From, To = Way.To, Term = Way.Term, PreVote = true, LastIndex = Make.At(5),
            LastTerm = new Term(4), Transfer = true, Lineage = Leaderships,
        },
        new Message.VoteResponse
        {
            From = Way.From, To = Way.To, Term = Way.Term, PreVote = true, Granted = true, Receiver = "a:1",
        },
        new Message.AppendRequest
        {
            From = Way.From, To = Way.To, Term = Way.Term, PrevIndex = Make.At(2), PrevTerm = new Term(1),
            PrevLeadership = ulong.MaxValue, Commit = Make.At(3),
            Entries = [Make.Command(3, 4), new LogEntry(Make.At(4), new Term(9), EntryKind.NoOp, default)],
        },
        new Message.AppendResponse
        {
            From = Way.From, To = Way.To, Term = Way.Term, Accepted = true, Match = Make.At(4),
            RejectedPrev = Make.At(3), ConflictTerm = new Term(2), ConflictIndex = Make.At(1),
        },
        new Message.ProposeRequest
        {
            From = Way.From, To = Way.To, Term = Way.Term, Process = 3, After = 4, ExpiresMs = 9,
            Proposals = [new(5, ProposalUrgency.Urgent, new byte[] { 1, 2 }), new(7, default, default)],
        },
        new Message.ProposeRefusal
        {
            From = Way.From, To = Way.To, Term = Way.Term, Process = 3, Refused = [(5, RejectReason.DiskFull)],
        },
        new Message.Heartbeat
        {
            From = Way.From, To = Way.To, Term = Way.Term, Commit = Make.At(3), Match = Make.At(2), Round = 6,
            Proposal = new ProposalId(Way.To, 3, 4), IsNews = true, LedMs = 8, MatchTerm = new Term(4),
            Receiver = "a:1", MatchLeadership = 77, IsAhead = true, Trial = new(2, 300),
            Digests = [new(Way.From, Make.At(2), 11), new(Way.To, Make.At(1), 12)],
        },
        new Message.TrialLoad { From = Way.From, To = Way.To, Term = Way.Term, Order = new(2, 300) },
        new Message.HeartbeatResponse
        {
            From = Way.From, To = Way.To, Term = Way.Term, Round = 6, LastIndex = Make.At(5), Commit = Make.At(4),
            Disk = DiskHealth.Stalled, IsHeldUp = true, IsApplyStalled = true, LastTerm = new Term(4),
            StuckProposalBytes = 300, Trial = 2, TrialSenders = [Way.To], Digest = new(Way.From, Make.At(2), 11),
        },
        new Message.ReadIndexRequest { From = Way.From, To = Way.To, Term = Way.Term, ReadId = long.MaxValue },
        new Message.ReadIndexResponse
        {
            From = Way.From, To = Way.To, Term = Way.Term, ReadId = 5, Accepted = true, Index = Make.At(3),
        },
        new Message.SnapshotOffer
        {
            From = Way.From, To = Way.To, Term = Way.Term, Index = Make.At(5), EntryTerm = new Term(4),
            Lineage = Leaderships,
        },
        new Message.TimeoutNow { From = Way.From, To = Way.To, Term = Way.Term, LastIndex = Make.At(5) },
    ];

    [TestCaseSource(nameof(Messages))]
    public void A_message_arrives_as_it_was_sent(object sent)
    {
        var bytes = Encode((Message)sent);

        var arrived = WireCodec.Decode(Envelope.Parser.ParseFrom(bytes));

        if (sent is Message.AppendRequest append)
        {
            var entries = ((Message.AppendRequest)arrived!).Entries;
            Assert.That(entries, Is.EqualTo(append.Entries).Using<LogEntry>(Make.IsSame));
            arrived = (Message.AppendRequest)arrived with { Entries = append.Entries };
        }

        if (sent is Message.ProposeRequest request)
        {
            var proposals = ((Message.ProposeRequest)arrived!).Proposals;
            Assert.That(proposals.Select(Told), Is.EqualTo(request.Proposals.Select(Told)));
            arrived = (Message.ProposeRequest)arrived with { Proposals = request.Proposals };
        }

        if (sent is Message.ProposeRefusal refusal)
        {
            Assert.That(((Message.ProposeRefusal)arrived!).Refused, Is.EqualTo(refusal.Refused));
            arrived = (Message.ProposeRefusal)arrived with { Refused = refusal.Refused };
        }

        Assert.That(arrived, Is.EqualTo(sent).UsingPropertiesComparer());

        static (long, ProposalUrgency, string) Told(Proposed proposed) =>
            (proposed.Number, proposed.Urgency, Convert.ToHexString(proposed.Payload.Span));
    }

    [Test]
    public void Every_kind_of_message_is_tried()
    {
        var kinds = typeof(Message).GetNestedTypes().Where(static type => type.IsSubclassOf(typeof(Message)));

        Assert.That(Messages.Select(static message => message.GetType()), Is.EquivalentTo(kinds));
    }

    [Test]
    public void Every_field_is_tried_with_a_value_that_is_not_its_default()
    {
        using (Assert.EnterMultipleScope())
        {
            foreach (var message in Messages)
            {
                // The origin travels in the handshake.
                foreach (var field in message.GetType().GetProperties().Where(one => one.Name != nameof(Origin)))
                {
                    var type = field.PropertyType;
                    var ofNothing = type.IsValueType ? Activator.CreateInstance(type) : null;
                    Assert.That(field.GetValue(message), Is.Not.EqualTo(ofNothing), $"{message} {field.Name}");
                }
            }
        }
    }

    [Test]
    public void A_field_that_is_left_out_has_a_default_that_changes_nothing()
    {
        var vote = Decode(new Envelope { VoteRequest = new VoteRequest { LastIndex = 5, LastTerm = 4 } });
        var alive = Decode(new Envelope { HeartbeatResponse = new HeartbeatResponse { Round = 6, LastIndex = 5 } });

        Assert.That(((Message.VoteRequest)vote!).Transfer, Is.False);
        Assert.That(((Message.HeartbeatResponse)alive!).Commit, Is.EqualTo(LogIndex.Zero));
        Assert.That(((Message.HeartbeatResponse)alive).Disk, Is.EqualTo(DiskHealth.Well));
    }

    [Test]
    public void What_a_newer_peer_says_besides_is_passed_over()
    {
        var known = new Heartbeat { Commit = 3, Round = 6 }.ToByteArray();
        byte[] body = [.. known, .. Unknown()];
        byte[] envelope = [.. Field(Envelope.HeartbeatFieldNumber, body), .. Unknown()];

        var message = (Message.Heartbeat)WireCodec.Decode(Envelope.Parser.ParseFrom(envelope))!;

        Assert.That((message.Commit.Value, message.Round), Is.EqualTo((3L, 6L)));
    }

    [Test]
    public void A_message_that_only_a_newer_peer_knows_is_ignored()
    {
        Assert.That(WireCodec.Decode(Envelope.Parser.ParseFrom(Unknown())), Is.Null);
    }

    // An entry whose kind is not known here must not pass for another one.
    [TestCase(3)]
    [TestCase(255)]
    public void Entries_of_a_kind_that_only_a_newer_peer_knows_are_not_taken(byte kind)
    {
        var entries = new LogEntry[]
        {
            Make.Command(2, 1), new(Make.At(3), new Term(1), (EntryKind)kind, default), Make.Command(4, 1),
        };
        var block = new byte[EntryBlock.BytesOf(entries)];
        EntryBlock.Write(entries, block);
        var append = new AppendRequest { PrevIndex = 1, PrevTerm = 1, Entries = ByteString.CopyFrom(block) };

        Assert.That(Decode(new Envelope { AppendRequest = append }), Is.Null);
    }

    private static byte[] Encode(Message message)
    {
        if (message is not Message.AppendRequest append)
            return WireCodec.Encode(message).ToByteArray();

        var batch = new AppendBatch();
        batch.Begin(append);
        var bytes = batch.Encode().ToByteArray();
        batch.Return();
        return bytes;
    }

    private static Message? Decode(Envelope envelope) =>
        WireCodec.Decode(Envelope.Parser.ParseFrom(envelope.ToByteArray()));

    private static byte[] Unknown() => Field(UnknownField, [1, 2, 3]);

    private static byte[] Field(int number, byte[] content)
    {
        using var stream = new MemoryStream();
        using var output = new CodedOutputStream(stream);
        output.WriteTag(number, WireFormat.WireType.LengthDelimited);
        output.WriteBytes(ByteString.CopyFrom(content));
        output.Flush();
        return stream.ToArray();
    }
}
