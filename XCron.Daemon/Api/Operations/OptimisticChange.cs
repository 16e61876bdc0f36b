using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State;

namespace XCron.Daemon.Api.Operations;

/// <summary>
/// Makes a change that is planned from the current state. The command says what it expects, and the state refuses it if
/// somebody else was faster. Then the change is planned again.
/// </summary>
/// <param name="replica">Brings this node up to date before each attempt.</param>
/// <param name="maxAttempts">How often the change is planned.</param>
/// <param name="keptChanging">The error if the state has refused all attempts.</param>
internal sealed class OptimisticChange(IReplica replica, int maxAttempts, ApiError keptChanging)
{
    /// <param name="attempt">Reads, plans and proposes. Returns null if the state has changed in between.</param>
    /// <param name="cancellationToken">Abandons the wait for the current state.</param>
    public async Task<ApiResult<TResponse>> RunAsync<TResponse>(
        Func<Task<ApiResult<TResponse>?>> attempt, CancellationToken cancellationToken)
    {
        for (var attempts = 0; attempts < maxAttempts; attempts++)
        {
            if (!await replica.ReadBarrierAsync(cancellationToken))
                return WriteOutcome.OfBarrier;
            if (await attempt() is { } result)
                return result;
        }

        return keptChanging;
    }
}
