using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;

namespace XCron.Daemon.Api.Operations.Writes;

/// <summary>
/// Makes a change that is planned from the current state. The command says what it expects, and the state refuses it if
/// somebody else was faster. Then the change is planned again.
/// </summary>
/// <param name="replica">Brings this node up to date before each attempt.</param>
/// <param name="maxAttempts">How often the change is planned.</param>
/// <param name="keptChanging">The error if the state has refused all attempts.</param>
internal sealed class OptimisticChange(IReplica replica, int maxAttempts, ApiError keptChanging)
{
    /// <summary>
    /// The maxAttempts for <see cref="RunQueuedAsync"/>. It is high, because changes that arrive at the leader are
    /// faster, so a change on another node can lose many times in a row.
    /// </summary>
    public const int MaxQueuedAttempts = 256;

    private readonly Lock _lock = new();

    // For each task, the change that arrived last. Its result says whether it has found a leader.
    private readonly Dictionary<TaskKey, Task<bool>> _lastChanges = [];

    /// <summary>
    /// Runs the changes of one task in the order of their arrival. If they ran at once, the state would accept only
    /// one. They still compete with changes on other nodes.
    /// </summary>
    public async Task<ApiResult<TResponse>> RunQueuedAsync<TResponse>(
        TaskKey task, Func<Task<ApiResult<TResponse>?>> attempt, CancellationToken cancellationToken)
    {
        var own = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<bool>? previous;
        lock (_lock)
        {
            previous = _lastChanges.GetValueOrDefault(task);
            _lastChanges[task] = own.Task;
        }

        var hasLeader = true;
        try
        {
            // If the previous change has found no leader, fail at once. Otherwise each would wait for its own timeout.
            var mayProceed = previous is null || await previous;
            var result = mayProceed ? await RunAsync(attempt, cancellationToken) : WriteOutcome.NoMajority;

            // A call whose client has left says nothing about the leader.
            hasLeader = result.Error?.Code != ApiCode.NoLeader || cancellationToken.IsCancellationRequested;
            return result;
        }
        finally
        {
            lock (_lock)
            {
                if (_lastChanges[task] == own.Task)
                    _lastChanges.Remove(task);
            }

            own.SetResult(hasLeader);
        }
    }

    /// <summary>Repeats an attempt until it has a result.</summary>
    /// <param name="attempt">Reads, plans and proposes. Returns null if the state has changed in between.</param>
    /// <param name="cancellationToken">Abandons the wait for the current state.</param>
    public async Task<ApiResult<TResponse>> RunAsync<TResponse>(
        Func<Task<ApiResult<TResponse>?>> attempt, CancellationToken cancellationToken)
    {
        for (var attempts = 0; attempts < maxAttempts; attempts++)
        {
            if (!await replica.ReadBarrierAsync(cancellationToken))
                return WriteOutcome.NoMajority;
            if (await attempt() is { } result)
                return result;
        }

        return keptChanging;
    }
}
