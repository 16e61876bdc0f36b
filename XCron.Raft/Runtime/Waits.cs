using System.Runtime.CompilerServices;

namespace XCron.Raft.Runtime;

/// <summary>How the methods of a node wait, and where they continue.</summary>
/// <param name="time">For delays and timeouts.</param>
/// <param name="staysInContext">Only for a simulation, which runs everything in one thread through its own context.
/// Otherwise a wait continues in the thread pool.</param>
internal sealed class Waits(TimeProvider time, bool staysInContext)
{
    public ConfiguredTaskAwaitable<T> For<T>(Task<T> task) => task.ConfigureAwait(staysInContext);

    /// <exception cref="TimeoutException">The task has not ended in time.</exception>
    public ConfiguredTaskAwaitable<T> For<T>(Task<T> task, TimeSpan timeout, CancellationToken cancellationToken) =>
        For((staysInContext ? RelayAsync(task) : task).WaitAsync(timeout, time, cancellationToken));

    public ConfiguredTaskAwaitable Delay(TimeSpan delay, CancellationToken cancellationToken) =>
        Task.Delay(delay, time, cancellationToken).ConfigureAwait(staysInContext);

    /// <summary>WaitAsync hears of a task that continues asynchronously only through the thread pool.</summary>
    private static async Task<T> RelayAsync<T>(Task<T> task) => await task.ConfigureAwait(true);
}
