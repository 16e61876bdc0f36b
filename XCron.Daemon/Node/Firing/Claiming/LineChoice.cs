using XCron.Daemon.Node.Firing.Pacing;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Finds the line of a task, and opens it if necessary. Each method returns null if there is no memory for a new line.
/// Only for the thread of the timing loop.
/// </summary>
internal sealed class LineChoice(Endpoints endpoints)
{
    /// <summary>How many lines there may be.</summary>
    public long MaxLines { get; set; }

    /// <summary>The kind of line for a task that needs a place, and when that changes by itself, or the maximum.
    /// </summary>
    public static (LineKind Kind, long UntilMs) KindOf(TaskRecord task, OwnerSession self, long nowMs)
    {
        if (task.Definition.Type != TaskType.OneShot)
            return (LineKind.Plain, long.MaxValue);
        if (RetryWindow.FindWaiting(task, self) is not { Failures: > 0 } run)
            return (task.RetriesForTime ? LineKind.PacedFirst : LineKind.Plain, long.MaxValue);
        if (!task.RetriesForTime || run.IsHastened)
            return (LineKind.Retry, long.MaxValue);
        var halfwayMs = run.RetrySinceMs + ((RetryWindow.LastStartMs(task, run) - run.RetrySinceMs) / 2);
        return nowMs < halfwayMs ? (LineKind.PacedRetry, halfwayMs) : (LineKind.PacedUrgent, long.MaxValue);
    }

    /// <summary>For a claim that needs no place.</summary>
    public Line? WithoutPlace(Lines lines, EncodedDefinition definition, QueueTurns? queue, LineKind kind)
    {
        var key = new LineKey(queue, new(TargetId.Of(definition, endpoints.Accounts), 0), NeedsPlace: false, kind);
        return lines.Find(key) ?? lines.TryOpen(key, lane: null, MaxLines);
    }

    /// <summary>A queue with limits keeps its order across endpoints.</summary>
    public Line? OfQueue(Lines lines, QueueTurns queue, bool needsPlace)
    {
        var key = new LineKey(queue, default, needsPlace, LineKind.Plain);
        return lines.Find(key) ?? lines.TryOpen(key, lane: null, MaxLines);
    }

    public Line? OfEndpoint(Lines lines, EncodedDefinition definition, QueueTurns? queue, LineKind kind)
    {
        var key = new LineKey(queue, endpoints.IdOf(definition), NeedsPlace: true, kind);
        return lines.Find(key) ?? Open(lines, key, endpoints.Use(key.Endpoint, definition));
    }

    /// <summary>
    /// For the first task in the line of a queue with limits: the line of its endpoint if it has to wait for that, so
    /// that it holds up no others. Otherwise null.
    /// </summary>
    public Line? AsideOfQueue(Lines lines, EncodedDefinition definition, QueueTurns queue, LineKind kind)
    {
        if (!kind.IsPaced())
            return null;
        var endpoint = endpoints.Use(endpoints.IdOf(definition), definition);
        var key = new LineKey(queue, endpoint.Id, NeedsPlace: true, kind);

        // It must not overtake those that have waited.
        if (endpoint.State != PaceState.Healthy || lines.HasDue(key with { Kind = LineKind.PacedFirst }))
            return Open(lines, key, endpoint);
        endpoints.Release(endpoint);
        return null;
    }

    /// <summary>Only a new line keeps its use of the endpoint.</summary>
    private Line? Open(Lines lines, LineKey key, CallbackEndpoint endpoint)
    {
        key = key with { Endpoint = endpoint.Id };
        var known = lines.Find(key);
        var opened = known is null
            ? lines.TryOpen(key, key.Kind.IsPaced() ? endpoint.Paced : endpoint.Plain, MaxLines)
            : null;
        if (opened is null)
            endpoints.Release(endpoint);
        return known ?? opened;
    }
}
