namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>Lets <see cref="Endpoints"/> wake the timing loop, which may be holding due tasks back.</summary>
internal interface ICapacityListener
{
    /// <summary>An endpoint can take more attempts, or its retry budget has grown. Must return at once.</summary>
    void CapacityFreed();
}
