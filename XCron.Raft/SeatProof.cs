namespace XCron.Raft;

/// <summary>
/// Knows whether another node has reached this process at its own address. A clone of a machine has the id and the
/// address of the original, but calls to that address do not lead to it. Thread-safe.
/// </summary>
/// <param name="address">The address that this process states.</param>
internal sealed class SeatProof(string address)
{
    private readonly TaskCompletionSource _given = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes at the first such call. The proof then holds for the life of the process.</summary>
    public Task Given => _given.Task;

    /// <summary>Another node has called.</summary>
    /// <param name="dialled">The address that it has dialled.</param>
    public void Called(string dialled)
    {
        if (dialled == address)
            _given.TrySetResult();
    }
}
