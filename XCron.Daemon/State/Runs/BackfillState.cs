using System.Collections.Immutable;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>What a task remembers about backfills. Immutable. Do not modify its messages.</summary>
internal sealed record BackfillState
{
    public const int MaxTimes = 1000;
    public const int MaxSteps = 200;

    /// <summary>For all steps of a backfill together.</summary>
    public const int MaxLeftOut = 10_000;

    /// <summary>How many of its backfills a task remembers.</summary>
    public const int MaxKept = 16;

    public static BackfillState None { get; } = new();

    /// <summary>While the task is a step of a backfill: the task that has that backfill. Otherwise 0.</summary>
    public TaskId FirstTask { get; init; }

    /// <summary>Its run at which the backfill has stopped, or null. The history may have forgotten that run.</summary>
    public FinishedRun? StoppedRun { get; init; }

    /// <summary>
    /// Times up to this one have waited for the run of a backfill, so none is skipped for being late.
    /// </summary>
    public long DelayedUntilMs { get; init; }

    /// <summary>Those that began at this task, oldest first. Invariant: all but the last have ended.</summary>
    public ImmutableArray<Backfill> All { get; init; } = [];

    /// <summary>The one that has not ended, or null.</summary>
    public Backfill? Active => All is [.., { Times.Count: > 0 } last] ? last : null;

    /// <summary>Null if there is nothing to store.</summary>
    internal BackfillState? OrNull =>
        this is { FirstTask.Value: 0, StoppedRun: null, DelayedUntilMs: 0, All: [] } ? null : this;

    /// <exception cref="InvalidDataException">The message is invalid.</exception>
    public static BackfillState Of(BackfillStateMessage message) => Refusal(message) is { } why
        ? throw new InvalidDataException($"A task is invalid: {why}.")
        : new()
        {
            FirstTask = new TaskId(message.FirstTask),
            StoppedRun = FinishedRunCodec.RunOf(message.StoppedRun),
            DelayedUntilMs = message.DelayedUntilMs,
            All = [.. message.Backfills],
        };

    /// <summary>Says in the words of a line why no task can have this state, or returns null.</summary>
    public static string? Refusal(BackfillStateMessage message) =>
        message.Backfills.Count > MaxKept || message.Backfills.SkipLast(1).Any(static one => one.Times.Count > 0)
            ? $"backfill.all must have at most {MaxKept} elements, and only the last can have times"
        : message.Backfills is [.., { Times.Count: > 0 } active] && !IsValid(active)
            ? "the last of backfill.all must have sorted times that fit total and done, and a step among its steps"
        : null;

    public static bool IsValid(Backfill active) =>
        active is { Times: [> 0, ..], Total: <= MaxTimes, Done: >= 0, Steps.Count: <= MaxSteps, Step: >= 0 }
        && active.Step < active.Steps.Count && active.Done + active.Times.Count == active.Total
        && active.Times.Zip(active.Times.Skip(1)).All(static pair => pair.First < pair.Second);

    public BackfillStateMessage ToMessage() => new()
    {
        FirstTask = FirstTask.Value,
        StoppedRun = StoppedRun is null ? null : FinishedRunCodec.MessageOf(StoppedRun),
        DelayedUntilMs = DelayedUntilMs,
        Backfills = { All },
    };

    /// <summary>Returns the state with a changed copy of its last backfill.</summary>
    public BackfillState WithLast(Action<Backfill> change)
    {
        var last = All[^1].Clone();
        change(last);
        return this with { All = All.SetItem(All.Length - 1, last) };
    }
}
