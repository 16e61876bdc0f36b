using XCron.Daemon.Node.Firing.Pacing;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>One path of a target, with ids replaced. Only <see cref="Endpoints"/> changes it, under its lock.</summary>
internal sealed class CallbackEndpoint
{
    public CallbackEndpoint(EndpointId id, bool isShared, int maxAtOnce)
    {
        (Id, IsShared, Pace) = (id, isShared, new EndpointPace(maxAtOnce));
        (Plain, Paced) = (new Lane(this, isPaced: false), new Lane(this, isPaced: true));
    }

    public EndpointId Id { get; }

    /// <summary>Whether it stands for all paths of its target that have found no room for their own.</summary>
    public bool IsShared { get; }

    public EndpointPace Pace { get; }

    public Lane Plain { get; }

    public Lane Paced { get; }

    /// <summary>Its lines and its open attempts.</summary>
    public int Users { get; set; }

    /// <summary>Its place among the endpoints without users, with the time since when. Null until it has had none.
    /// </summary>
    public LinkedListNode<(CallbackEndpoint Endpoint, double SinceMs)>? Idle { get; set; }

    // Copies of the pace for readers without the lock. Whoever has just missed a change is woken for it.
    public PaceState State { get; set; }

    public bool Hangs { get; set; }

    public int Stale { get; set; }
}

/// <summary>The attempts to an endpoint that wait for its pace, or those that do not.</summary>
internal sealed class Lane(CallbackEndpoint endpoint, bool isPaced)
{
    public CallbackEndpoint Endpoint => endpoint;

    public bool IsPaced => isPaced;

    /// <summary>The attempts that wait or are in flight.</summary>
    public int Open { get; set; }

    public int InFlight { get; set; }

    /// <summary>At which number of open attempts the timing loop wants to know.</summary>
    public int WakeAt { get; set; } = -1;

    /// <summary>The tasks of all its lines that are being claimed. Only for the timing loop.</summary>
    public int Turns { get; set; }
}

/// <param name="Target">The origin and the account.</param>
/// <param name="Hash">One of those of <c>EndpointUrl</c>.</param>
internal readonly record struct EndpointId(TargetId Target, uint Hash);
