using System.Text;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>Finds the line of a task, and opens it if necessary. Only for the thread of the timing loop.</summary>
internal sealed class LineChoice(TurnOrder order)
{
    /// <summary>How many lines there may be.</summary>
    public long MaxLines { get; set; }

    /// <summary>What a task waits for whose next claim is at the given time.</summary>
    /// <param name="task">The task.</param>
    /// <param name="self">Its owner.</param>
    /// <param name="needsPlace">See <see cref="LineKey.NeedsPlace"/>.</param>
    /// <param name="atMs">The wall clock.</param>
    public static Wait WaitOf(TaskRecord task, OwnerSession self, bool needsPlace, long atMs)
    {
        if (task.Definition.Type != TaskType.OneShot)
            return new(LineKind.Plain, needsPlace);
        if (RetryWindow.FindWaiting(task, self) is not { } run)
            return new(needsPlace && task.RetriesForTime ? LineKind.First : LineKind.Plain, needsPlace);

        // The attempt of a lost owner has had its turn there.
        var lane = run.State == RunState.Claimed ? LaneKind.Plain : Lane.KindOf(task, run, atMs);
        return lane switch
        {
            LaneKind.Retry => new(LineKind.Retry, needsPlace)
            {
                Failures = Math.Min(run.Failures, RetryLines.MaxFailures),
                UntilMs = LastAttempt.DueMs(task, run),
            },
            LaneKind.Last => new(LineKind.Last, needsPlace),
            LaneKind.First or LaneKind.Plain when !needsPlace => new(LineKind.Plain, NeedsPlace: false),
            LaneKind.First => new(LineKind.First, needsPlace),
            LaneKind.Plain => new(run.Failures > 0 ? LineKind.PlainRetry : LineKind.Plain, needsPlace),
        };
    }

    /// <summary>Null if there is no memory for a new line.</summary>
    public Line? Find(Lines lines, EncodedDefinition definition, TaskQueue? queue, in Wait wait)
    {
        var line = Choose(lines, definition, queue, wait);
        if (line is { Count: 0, Key.NeedsPlace: true } && IsHttps(Endpoints.UrlOf(definition)))
            order.ExpectsHttps();
        return line;
    }

    private static bool IsHttps(ReadOnlySpan<byte> url) =>
        url.Length >= "https"u8.Length && Ascii.EqualsIgnoreCase(url[.."https"u8.Length], "https"u8);

    private Line? Choose(Lines lines, EncodedDefinition definition, TaskQueue? queue, in Wait wait)
    {
        var turns = queue is null ? null : order.Of(queue);
        if (wait.Kind.UsesBudget())
            return OfEndpoint(lines, definition, turns, wait);

        // A queue with limits keeps its order across endpoints.
        if (queue is { Limits.AreNone: false })
            return WithoutLane(lines, LineKey.OfQueue(turns!, wait.NeedsPlace));
        if (wait.NeedsPlace)
            return OfEndpoint(lines, definition, turns, wait);
        var target = new EndpointId(TargetId.Of(definition, order.Endpoints.Accounts), 0);
        return WithoutLane(lines, new LineKey(turns, target, NeedsPlace: false, wait.Kind));
    }

    private static LaneKind LaneOf(LineKind kind) => kind switch
    {
        LineKind.Plain or LineKind.PlainRetry or LineKind.TooLate => LaneKind.Plain,
        LineKind.First => LaneKind.First,
        LineKind.Retry => LaneKind.Retry,
        LineKind.Last => LaneKind.Last,
    };

    private Line? WithoutLane(Lines lines, in LineKey key) =>
        lines.Find(key) ?? lines.TryOpen(key, lane: null, MaxLines);

    private Line? OfEndpoint(Lines lines, EncodedDefinition definition, QueueTurns? queue, in Wait wait)
    {
        var endpoints = order.Endpoints;
        var key = new LineKey(queue, endpoints.IdOf(definition), wait.NeedsPlace, wait.Kind, wait.Failures);
        if (lines.Find(key) is { } usual)
            return usual;

        // The endpoint may be the shared one, which has another id. Only a new line keeps its use of the endpoint.
        var lane = endpoints.Use(key.Endpoint, definition, LaneOf(wait.Kind), queue?.Name ?? "");
        key = key with { Endpoint = lane.Endpoint.Id };
        var known = lines.Find(key);
        var opened = known is null ? lines.TryOpen(key, lane, MaxLines) : null;
        if (opened is null)
            endpoints.Release(lane);
        return known ?? opened;
    }

    /// <summary>The parts of a <see cref="LineKey"/> that depend on the state of a task.</summary>
    internal readonly record struct Wait(LineKind Kind, bool NeedsPlace)
    {
        public int Failures { get; init; }

        /// <summary>When the task must go to another line although it has not changed. The maximum for never.</summary>
        public long UntilMs { get; init; } = long.MaxValue;
    }
}
