using System.Runtime.ExceptionServices;

namespace XCron.Raft.Tests.Simulation;

/// <summary>What a simulated node would give to the thread pool: writing and fetching snapshots.</summary>
internal sealed class BackgroundWork
{
    private readonly Queue<Func<Task>> _waiting = new();

    public bool HasWork => _waiting.Count > 0;

    public void Add(Func<Task> work) => _waiting.Enqueue(work);

    public bool RunOne()
    {
        if (!_waiting.TryDequeue(out var work))
            return false;

        var done = work();
        Assert.That(done.IsCompleted, "background work of a simulated node is synchronous");
        if (done.Exception?.InnerException is { } failure)
            ExceptionDispatchInfo.Throw(failure);
        return true;
    }
}
