namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>The attempts to one host and port.</summary>
internal sealed class CallbackTarget(TargetId id)
{
    public TargetId Id => id;

    public Queue<AttemptTicket> Waiting { get; } = new(capacity: 1);

    public int InFlight { get; set; }

    /// <summary>Whether it is in the ring of targets that can be served.</summary>
    public bool IsInRing { get; set; }
}
