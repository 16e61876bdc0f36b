using System.Runtime.InteropServices;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>A granted attempt that has to be sent.</summary>
/// <param name="Task">The task.</param>
/// <param name="RunSequence">The run's number.</param>
/// <param name="Attempt">The number of the attempt in the run.</param>
/// <param name="Revision">The revision of the record after the claim was granted.</param>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct AttemptTicket(TaskId Task, long RunSequence, int Attempt, long Revision)
{
    /// <summary>Whether this machine lacked something when the attempt was last tried.</summary>
    public bool WasShort { get; init; }

    /// <summary>Where it counts as open: at the endpoint of its task when it was granted.</summary>
    public required Lane Lane { get; init; }

    /// <summary>Counts the attempts that come to its target, and wraps around.</summary>
    public int Arrival { get; init; }

    /// <summary>Null unless it has a slot.</summary>
    public BegunRequest? Request { get; init; }

    /// <summary>How many more slots it takes because its body is large.</summary>
    public ushort ExtraSlots { get; init; }

    /// <summary>The max_concurrent of its queue when it was granted, or 0.</summary>
    public int QueueSlots { get; init; }

    /// <summary>Whether its slot is one of <see cref="SlotLimits.ForQueues"/>.</summary>
    public bool HasQueueSlot { get; init; }

    /// <summary>
    /// The rate limiter of the queue in which it was claimed; null for the default queue. A ticket has one holder at a
    /// time. It counts for the rate limiter until its last <see cref="SendPermit"/> is closed.
    /// </summary>
    public QueueLimiter? Limiter { get; init; }
}
