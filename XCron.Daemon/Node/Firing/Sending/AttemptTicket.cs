using System.Runtime.InteropServices;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// A granted attempt that has to be sent. The revision is that of the record after the claim was granted.
/// </summary>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct AttemptTicket(TaskId Task, long RunSequence, int Attempt, long Revision)
{
    /// <summary>Whether this machine lacked a resource, such as a file descriptor, at the last try.</summary>
    public bool LackedResource { get; init; }

    /// <summary>The lane in which it counts as open. A later change of the task's URL does not move it.</summary>
    public required Lane Lane { get; init; }

    /// <summary>Its number in the order in which attempts came to its target. The numbers wrap around.</summary>
    public int Arrival { get; init; }

    /// <summary>What the adaptive limit knows about its request. Null until it has a slot.</summary>
    public BegunRequest? Request { get; init; }

    /// <summary>How many more slots it takes because its body is large.</summary>
    public ushort ExtraSlots { get; init; }

    /// <summary>The max_concurrent of its queue when it was granted, or 0.</summary>
    public int QueueSlots { get; init; }

    /// <summary>Whether its call can become one of the <see cref="SlowCalls"/>.</summary>
    public bool MayBeSlow { get; init; }

    /// <summary>Whether its slot is one of <see cref="SlotLimits.ForQueues"/>.</summary>
    public bool HasQueueSlot { get; init; }

    /// <summary>
    /// The rate limiter of the queue in which it was claimed; null for the default queue. The attempt counts there
    /// until its last <see cref="SendPermit"/> is closed.
    /// </summary>
    public QueueLimiter? Limiter { get; init; }
}
