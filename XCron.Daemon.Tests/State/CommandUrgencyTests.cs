using Google.Protobuf;
using XCron.Daemon.Planning.Proposals;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.State;

/// <summary>What goes on while disk space is low.</summary>
internal sealed class CommandUrgencyTests
{
    [Test]
    public void Claims_results_and_owners_are_urgent_what_stops_runs_comes_next_and_all_else_is_ordinary()
    {
        var urgencies = new Dictionary<TaskCommand.KindOneofCase, ProposalUrgency>();
        foreach (var kind in TaskCommand.Descriptor.Oneofs[0].Fields)
        {
            var command = new TaskCommand();
            kind.Accessor.SetValue(command, kind.MessageType.Parser.ParseFrom([]));
            urgencies.Add(command.KindCase, CommandUrgency.Of(command.ToByteArray()));
        }

        Assert.That(
            urgencies.Where(static kind => kind.Value != ProposalUrgency.Ordinary),
            Is.EquivalentTo(new Dictionary<TaskCommand.KindOneofCase, ProposalUrgency>
            {
                [TaskCommand.KindOneofCase.Claim] = ProposalUrgency.Urgent,
                [TaskCommand.KindOneofCase.Finish] = ProposalUrgency.Urgent,
                [TaskCommand.KindOneofCase.Renew] = ProposalUrgency.Vital,
                [TaskCommand.KindOneofCase.End] = ProposalUrgency.Vital,
                [TaskCommand.KindOneofCase.Drain] = ProposalUrgency.Urgent,
                [TaskCommand.KindOneofCase.Node] = ProposalUrgency.Elevated,
                [TaskCommand.KindOneofCase.Raise] = ProposalUrgency.Urgent,
                [TaskCommand.KindOneofCase.Report] = ProposalUrgency.Urgent,
                [TaskCommand.KindOneofCase.Cancel] = ProposalUrgency.Elevated,
                [TaskCommand.KindOneofCase.CancelBackfill] = ProposalUrgency.Elevated,
                [TaskCommand.KindOneofCase.Watch] = ProposalUrgency.Elevated,
                [TaskCommand.KindOneofCase.Remind] = ProposalUrgency.Elevated,
                [TaskCommand.KindOneofCase.Delete] = ProposalUrgency.Elevated,
                [TaskCommand.KindOneofCase.Pause] = ProposalUrgency.Elevated,
                [TaskCommand.KindOneofCase.Incident] = ProposalUrgency.Elevated,
                [TaskCommand.KindOneofCase.Alert] = ProposalUrgency.Urgent,
                [TaskCommand.KindOneofCase.SetQueue] = ProposalUrgency.Elevated,
            }));
    }

    [Test]
    public void A_create_as_it_is_written_by_hand_is_ordinary()
    {
        var bytes = StateFixture.CreateCommand(StateFixture.NewTask(new byte[10]));

        Assert.That(CommandUrgency.Of(bytes), Is.EqualTo(ProposalUrgency.Ordinary));
        Assert.That(CommandUrgency.Of([]), Is.EqualTo(ProposalUrgency.Ordinary), "refused later, for what it is");
    }
}
