using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations;

/// <summary>What an operation uses to read and change the replicated state, as far as one API key may do so.</summary>
internal sealed record StateAccess
{
    public required IReplica Replica { get; init; }

    public required ITaskReader Tasks { get; init; }

    /// <summary>The clock for the times in commands.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>Raises the cluster version, or says which members prevent that.</summary>
    public required Func<CancellationToken, Task<MemberOutcome>> RaiseVersion { get; init; }

    /// <summary>Waits until no node can start an attempt of a deleted task any more.</summary>
    public required Func<CancellationToken, Task> AwaitSendBarrier { get; init; }

    /// <summary>Null unless the key is limited to a prefix.</summary>
    public PrefixGuard? Guard { get; init; }

    public long NowMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    public TaskRunsView ViewOf(TaskRecord task) => Tasks.ViewOf(task);

    public RepairCheck CheckOf(TaskRecord task) => new(Tasks, ViewOf(task), NowMs);

    public IEnumerable<TaskQueue> AllQueues() => VisibleQueues.Of(Tasks, Guard?.Prefix, NowMs);

    public TaskQueue? FindQueue(string name) =>
        Guard is null ? Tasks.Queues.Find(name) : AllQueues().FirstOrDefault(queue => queue.Name == name);

    /// <summary>Whether a response may mention this task, to which another task or a calendar refers.</summary>
    public bool Shows(TaskId task) => Guard is null || Tasks.Find(task) is not null;
}
