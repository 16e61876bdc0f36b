namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// The attempt that one runner is making, if it can become one of the <see cref="SlowCalls"/>. Either the dispatcher
/// finds it slow, or the runner ends it before that. A runner reuses this object, so a call needs no timer of its own.
/// </summary>
internal sealed class OpenCall
{
    // Interlocked: the dispatcher changes it under its lock, and the runner without.
    private CallState _state;

    private enum CallState
    {
        Ended,
        Open,
        Slow,
    }

    /// <summary>Guarded by the lock of the dispatcher.</summary>
    public AttemptTicket Ticket { get; private set; }

    public bool IsOpen => _state == CallState.Open;

    public void Begin(in AttemptTicket ticket)
    {
        Ticket = ticket;
        Interlocked.Exchange(ref _state, CallState.Open);
    }

    /// <summary>False if the call has ended.</summary>
    public bool TryMakeSlow() =>
        Interlocked.CompareExchange(ref _state, CallState.Slow, CallState.Open) == CallState.Open;

    /// <summary>Returns whether the call had become slow.</summary>
    public bool End() => Interlocked.Exchange(ref _state, CallState.Ended) == CallState.Slow;
}
