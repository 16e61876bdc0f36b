using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Proto.Tasks;
using XCron.Raft;
using Kind = XCron.Proto.Tasks.TaskCommand.KindOneofCase;

namespace XCron.Daemon.Api.Operations.Teams;

/// <summary>
/// The replica for a key with a prefix. It lets only commands into the log that stay within the prefix. A command about
/// another task gets the same result as one about a task that does not exist. A kind of command that
/// <see cref="Check"/> does not list is refused.
/// </summary>
internal sealed class GuardedReplica(IReplica replica, GuardedTasks tasks, PrefixGuard guard) : IReplica
{
    /// <summary>
    /// Replaces a step of a batch whose task the key does not see. It names no task, so it changes nothing.
    /// </summary>
    private static readonly TaskCommand AboutNoTask = new() { Delete = new DeleteTask() };

    /// <exception cref="OutsidePrefixException">The key may not propose this command.</exception>
    public async ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> encoded)
    {
        var command = TaskCommand.Parser.ParseFrom(encoded.Span);
        if (command.Batch is { } batch)
        {
            // Its steps are about tasks that the key has just seen, but one may have been deleted or renamed since.
            for (var index = 0; index < batch.Steps.Count; index++)
                batch.Steps[index] = Check(batch.Steps[index]) == ResultCode.Ok ? batch.Steps[index] : AboutNoTask;
            return await replica.ProposeAsync(command.ToByteArray());
        }

        if (NamesUnreadTask(command) && !await replica.ReadBarrierAsync(CancellationToken.None))
            return new ProposeOutcome.Rejected(RejectReason.NoLeader);
        var code = Check(command);
        if (code != ResultCode.Ok)
            return new ProposeOutcome.Applied(default, default, new ApplyResult(code));
        return await replica.ProposeAsync(encoded);
    }

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) =>
        replica.ReadBarrierAsync(cancellationToken);

    /// <summary>
    /// Whether this node must catch up before it checks the command. The task with the command's id may just have been
    /// created or renamed through another node. Updates, resumes and repairs need no wait, because they have just read
    /// their task. The repairs include each Run command with the flag Waits, which make-ups and repetitions set. Many
    /// repairs are proposed at once, and catching up here could change their order.
    /// </summary>
    private static bool NamesUnreadTask(TaskCommand command) => command
        is { Delete.TaskId: not 0 } or { Pause.TaskId: not 0 } or { Run: { TaskId: not 0, Waits: false } }
        or { Cancel: not null };

    private static int Require(ApiError? error) =>
        error is null ? ResultCode.Ok : throw new OutsidePrefixException(error);

    /// <summary>Returns Ok if the command may pass, or the <see cref="ResultCode"/> for what does not exist.</summary>
    private int Check(TaskCommand command) => command.KindCase switch
    {
        Kind.Create => Require(command.Create.Tasks.Select(task => guard.RefuseTask(task.Definition.Span))
            .FirstOrDefault(static error => error is not null)),
        Kind.Update => tasks.Find(new TaskId(command.Update.TaskId)) is { } task
            ? Require(guard.RefuseTask(command.Update.Definition.Span, task.Definition))
            : ResultCode.UnknownTask,
        Kind.Delete => CheckTask(command.Delete.TaskId, command.Delete.Name),
        Kind.Pause => CheckTask(command.Pause.TaskId, command.Pause.Name),
        Kind.Run => CheckTask(command.Run.TaskId, command.Run.Name),
        Kind.Resume => CheckTask(command.Resume.TaskId),
        Kind.Cancel => CheckTask(command.Cancel.TaskId),
        Kind.Retry => CheckTask(command.Retry.TaskId),
        Kind.Dismiss => CheckTask(command.Dismiss.TaskId),
        Kind.Backfill => CheckTask(command.Backfill.TaskId),
        Kind.CancelBackfill => CheckTask(command.CancelBackfill.TaskId),
        Kind.SetQueue => Require(guard.RefuseName("name", command.SetQueue.Name)),
        Kind.DeleteQueue => guard.Prefix.Covers(command.DeleteQueue.Name) ? ResultCode.Ok : ResultCode.NoSuchQueue,
        _ => Require(guard.WholeCluster),
    };

    /// <summary>A command with the id 0 selects its task by name.</summary>
    private int CheckTask(long id, string name = "")
    {
        var isVisible = id == 0 ? guard.Prefix.Covers(name) : tasks.Find(new TaskId(id)) is not null;
        return isVisible ? ResultCode.Ok : ResultCode.UnknownTask;
    }
}
