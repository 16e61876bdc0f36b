using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// The attempts of one kind to an endpoint. The lanes of a host take turns for its slots. <see cref="Endpoints"/>
/// changes the counts under its lock.
/// </summary>
/// <param name="endpoint">Where they go.</param>
/// <param name="kind">Which attempts these are.</param>
/// <param name="retries">Null unless they are retries or last attempts.</param>
internal sealed class Lane(CallbackEndpoint endpoint, LaneKind kind, Retries? retries = null)
{
    public CallbackEndpoint Endpoint => endpoint;

    public LaneKind Kind => kind;

    public Retries? Retries => retries;

    public bool HasRetries => retries is not null;

    /// <summary>Whether it shares the slots for requests that time out.</summary>
    public bool Hangs => (HasRetries ? endpoint.AllRequests : endpoint.WithoutRetries).Hangs;

    /// <summary>The attempts that wait or are in flight.</summary>
    public int Open { get; set; }

    public int InFlight { get; set; }

    /// <summary>At which number of open attempts the timing loop wants to know.</summary>
    public int WakeAt { get; set; } = -1;

    /// <summary>The tasks of all its ready queues that are being claimed. Only for the timing loop.</summary>
    public int Turns { get; set; }

    /// <summary>The lane for the next attempt of a run, if that is claimed at the given time.</summary>
    public static LaneKind KindOf(TaskRecord task, OpenRun run, long atMs) =>
        !task.RetriesForTime || run.IsHastened ? LaneKind.Plain
        : run.RetrySinceMs == 0 ? LaneKind.First
        : atMs < LastAttempt.DueMs(task, run) ? LaneKind.Retry
        : LaneKind.Last;

    /// <summary>
    /// How many slots of a host the retries may hold when one of this lane begins. They leave some to first attempts,
    /// and most of them while requests time out. Ordinary retries also leave some to last attempts.
    /// </summary>
    public int SlotsForRetries(int hostSlots)
    {
        var slots = Hangs ? Math.Max(1, hostSlots / 4) : hostSlots - (hostSlots / 16);
        return kind == LaneKind.Last ? slots : slots - (Hangs ? slots / 8 : hostSlots / 16);
    }
}

internal enum LaneKind
{
    /// <summary>Without retry.for, or brought forward by a person. Only the slots of the host limit these.</summary>
    Plain,

    /// <summary>With retry.for, like the following: first attempts.</summary>
    First,

    /// <summary>Retries, which need a budget.</summary>
    Retry,

    /// <summary>See <see cref="LastAttempt"/>.</summary>
    Last,
}
