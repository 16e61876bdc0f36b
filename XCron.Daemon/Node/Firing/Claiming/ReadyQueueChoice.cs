using System.Text;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Decides in which <see cref="ReadyQueue"/> a task waits for its next claim, and opens that if necessary. Only for the
/// thread of the timing loop.
/// </summary>
internal sealed class ReadyQueueChoice(TurnOrder order)
{
    /// <summary>How many ready queues there may be.</summary>
    public long MaxReadyQueues { get; set; }

    /// <summary>Returns in which kind of ready queue a task waits, if its next claim is at the given time.</summary>
    /// <param name="needsSlot">False if the claim must not wait for a free slot, as when it takes over an attempt from
    /// a lost owner.</param>
    /// <param name="isAfterOutage">Whether the end of an outage has given its run a turn.</param>
    public static Wait WaitOf(TaskRecord task, OwnerSession self, bool needsSlot, long atMs, bool isAfterOutage = false)
    {
        if (task.Definition.Type != TaskType.OneShot)
            return new(ReadyKind.Plain, needsSlot);

        // If no open run waits, a claim that needs a slot is for a first attempt. Only retry.for gives it its own kind.
        if (RetryWindow.FindWaiting(task, self) is not { } run)
            return new(needsSlot && task.RetriesForTime ? ReadyKind.First : ReadyKind.Plain, needsSlot);

        // An attempt that a lost owner has claimed was already paid for there, and needs no budget again.
        var lane = run.State == RunState.Claimed ? LaneKind.Plain : Lane.KindOf(task, run, atMs);
        return lane switch
        {
            LaneKind.Retry => new(ReadyKind.Retry, needsSlot)
            {
                Failures = isAfterOutage
                    ? RetryReadyQueues.AfterOutage
                    : Math.Clamp(run.Failures, 1, RetryReadyQueues.MaxFailures),
                UntilMs = LastAttempt.DueMs(task, run),
            },
            LaneKind.Last => new(ReadyKind.Last, needsSlot),
            LaneKind.First or LaneKind.Plain when !needsSlot => new(ReadyKind.Plain, NeedsSlot: false),
            LaneKind.First => new(ReadyKind.First, needsSlot),
            LaneKind.Plain => new(run.Failures > 0 ? ReadyKind.PlainRetry : ReadyKind.Plain, needsSlot),
        };
    }

    /// <summary>Null if there is no memory for a new ready queue.</summary>
    public ReadyQueue? Find(ReadyQueues readyQueues, EncodedDefinition definition, TaskQueue? queue, in Wait wait)
    {
        var ready = Choose(readyQueues, definition, queue, wait);

        // The first task enters its ready queue some seconds before its time, which leaves time to prepare for https.
        if (ready is { Count: 0, Key.NeedsSlot: true } && IsHttps(Endpoints.UrlOf(definition)))
            order.ExpectHttps();
        return ready;
    }

    private static bool IsHttps(ReadOnlySpan<byte> url) =>
        url.Length >= "https"u8.Length && Ascii.EqualsIgnoreCase(url[.."https"u8.Length], "https"u8);

    private ReadyQueue? Choose(ReadyQueues readyQueues, EncodedDefinition definition, TaskQueue? queue, in Wait wait)
    {
        var turns = queue is null ? null : order.Of(queue);
        if (wait.Kind.UsesBudget())
            return OfEndpoint(readyQueues, definition, turns, wait);

        // A queue with limits keeps its order across endpoints.
        if (queue is { Limits.AreNone: false })
            return WithoutLane(readyQueues, ReadyKey.OfQueue(turns!, wait.NeedsSlot));
        if (wait.NeedsSlot)
            return OfEndpoint(readyQueues, definition, turns, wait);

        // A claim that needs no slot needs no lane either. One ready queue serves all paths of its target.
        var target = new EndpointId(TargetId.Of(definition, order.Endpoints.Accounts), Hash: 0);
        return WithoutLane(readyQueues, new ReadyKey(turns, target, NeedsSlot: false, wait.Kind));
    }

    private static LaneKind LaneOf(ReadyKind kind) => kind switch
    {
        ReadyKind.Plain or ReadyKind.PlainRetry or ReadyKind.TooLate => LaneKind.Plain,
        ReadyKind.First => LaneKind.First,
        ReadyKind.Retry => LaneKind.Retry,
        ReadyKind.Last => LaneKind.Last,
    };

    private ReadyQueue? WithoutLane(ReadyQueues readyQueues, in ReadyKey key) =>
        readyQueues.Find(key) ?? readyQueues.TryOpen(key, lane: null, MaxReadyQueues);

    private ReadyQueue? OfEndpoint(
        ReadyQueues readyQueues, EncodedDefinition definition, QueueTurns? queue, in Wait wait)
    {
        var endpoints = order.Endpoints;
        var key = new ReadyKey(queue, endpoints.IdOf(definition), wait.NeedsSlot, wait.Kind, wait.Failures);
        if (readyQueues.Find(key) is { } usual)
            return usual;

        // A target with too many paths gives us its shared endpoint. That has another id, so search again.
        var lane = endpoints.Use(key.Endpoint, definition, LaneOf(wait.Kind), queue?.Name ?? "");
        key = key with { Endpoint = lane.Endpoint.Id };
        var known = readyQueues.Find(key);
        if (known is null && readyQueues.TryOpen(key, lane, MaxReadyQueues) is { } opened)
            return opened;

        // Only a new ready queue keeps the lane in use.
        endpoints.Release(lane);
        return known;
    }

    /// <summary>The parts of a <see cref="ReadyKey"/> that depend on the state of a task.</summary>
    internal readonly record struct Wait(ReadyKind Kind, bool NeedsSlot)
    {
        public int Failures { get; init; }

        /// <summary>
        /// When the task must go to another ready queue although it has not changed. long.MaxValue means never.
        /// </summary>
        public long UntilMs { get; init; } = long.MaxValue;
    }
}
