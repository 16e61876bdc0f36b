using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.State;

internal sealed class TaskCommandsTests
{
    private static readonly OwnerSession Session = new(new NodeId(3), 9);

    private static readonly StrictParser<TaskCommand> Parser = new(TaskCommand.Parser);

    [Test]
    public void A_delete_names_the_task_by_id_or_by_name()
    {
        var byId = Parser.Parse(TaskCommands.EncodeDelete(new TaskId(5)));
        var byName = Parser.Parse(TaskCommands.EncodeDelete("nightly"));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(byId.Delete, Is.EqualTo(new DeleteTask { TaskId = 5 }));
            Assert.That(byName.Delete, Is.EqualTo(new DeleteTask { Name = "nightly" }));
        }
    }

    [Test]
    public void Claims_and_results_carry_their_session()
    {
        var claim = new ClaimRun { TaskId = 1, Revision = 2, Action = ClaimAction.Start };
        var attempt = new FinishAttempt { TaskId = 1, RunSequence = 2, Attempt = 3 };

        var claims = Parser.Parse(TaskCommands.EncodeClaims(Session, 77, [claim])).Claim;
        var finish = Parser.Parse(TaskCommands.EncodeFinish(Session, [attempt])).Finish;

        using (Assert.EnterMultipleScope())
        {
            Assert.That(SessionMessage.Read(claims.Session), Is.EqualTo(Session));
            Assert.That(claims.NowMs, Is.EqualTo(77));
            Assert.That(claims.Claims, Is.EqualTo(new[] { claim }));
            Assert.That(SessionMessage.Read(finish.Session), Is.EqualTo(Session));
            Assert.That(finish.Attempts, Is.EqualTo(new[] { attempt }));
        }
    }

    [Test]
    public void A_delete_answer_is_read_as_it_was_written()
    {
        var read = ChangeResult.Decode(new ChangeResult(new TaskId(12), 5)
        {
            Running = true,
        }.Encode());

        Assert.That((read.Id, read.RunSequence, read.Running), Is.EqualTo((new TaskId(12), 5, true)));
        Assert.That(() => ChangeResult.Decode([0x0a, 0x09]), Throws.TypeOf<InvalidDataException>());
    }

    [Test]
    public void What_a_newer_version_adds_is_not_passed_over()
    {
        byte[] command = [.. TaskCommands.EncodeDelete(new TaskId(5)), 15 << 3, 1];

        Assert.That(() => Parser.Parse(command), Throws.TypeOf<InvalidDataException>());
    }
}
