using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Throttling;

/// <summary>
/// Counts the attempts of one <see cref="LaneKind"/> to an endpoint. The lanes of a host take turns for its slots.
/// <see cref="Endpoints"/> changes the counts under its lock.
/// </summary>
internal sealed class Lane(CallbackEndpoint endpoint, LaneKind kind, Retries? retries = null)
{
    public CallbackEndpoint Endpoint => endpoint;

    public LaneKind Kind => kind;

    /// <summary>What a queue's two lanes of the kinds Retry and Last share. Null for the other kinds.</summary>
    public Retries? Retries => retries;

    /// <summary>Whether it is a lane of the kind Retry or Last, even if it is empty.</summary>
    public bool HasRetries => retries is not null;

    /// <summary>
    /// Whether its requests time out. All such lanes of a host share half of the slots. Timeouts of retries count only
    /// for the lanes of retries, because a run that hangs again and again says nothing about new runs.
    /// </summary>
    public bool Hangs => (HasRetries ? endpoint.AllRequests : endpoint.WithoutRetries).Hangs;

    /// <summary>The attempts that wait or are in flight.</summary>
    public int Open { get; set; }

    public int InFlight { get; set; }

    /// <summary>The timing loop is woken when <see cref="Open"/> falls to this number. -1 means never.</summary>
    public int WakeAt { get; set; } = -1;

    /// <summary>The tasks of all its ready queues that are being claimed. Only for the timing loop.</summary>
    public int Turns { get; set; }

    /// <summary>The lane for the next attempt of a run, if that is claimed at the given time.</summary>
    public static LaneKind KindOf(TaskRecord task, OpenRun run, long atMs)
    {
        if (!task.RetriesForTime || run.IsHastened)
            return LaneKind.Plain;
        var isFirstAttempt = run.RetrySinceMs == 0;
        if (isFirstAttempt)
            return LaneKind.First;
        return atMs < LastAttempt.DueMs(task, run) ? LaneKind.Retry : LaneKind.Last;
    }

    /// <summary>
    /// How many slots of a host the retries may hold when an attempt of this lane begins. Of 64 slots, last attempts
    /// may use 60 and ordinary retries 56. While requests time out, the numbers are 16 and 14.
    /// </summary>
    public int SlotsForRetries(int hostSlots)
    {
        var forAllRetries = Hangs ? Math.Max(1, hostSlots / 4) : hostSlots - (hostSlots / 16);
        if (kind == LaneKind.Last)
            return forAllRetries;
        var keptForLastAttempts = Hangs ? forAllRetries / 8 : hostSlots / 16;
        return forAllRetries - keptForLastAttempts;
    }
}

internal enum LaneKind
{
    /// <summary>Without retry.for, or brought forward by a person. Only the slots of the host limit these.</summary>
    Plain,

    /// <summary>First attempts of tasks with retry.for. The kinds below also belong to such tasks.</summary>
    First,

    /// <summary>Retries, which need a budget.</summary>
    Retry,

    /// <summary>See <see cref="LastAttempt"/>.</summary>
    Last,
}
