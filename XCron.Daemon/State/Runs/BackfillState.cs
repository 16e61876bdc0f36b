using System.Collections.Immutable;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// What a task remembers about backfills. A backfill sends a range of past times through a chain, one run after the
/// other. Each task that takes part is a step, and the first task stores the backfill itself. <c>Backfills</c> and
/// <c>BackfillRules</c> change this state. Immutable. Do not modify its messages.
/// </summary>
internal sealed record BackfillState
{
    public const int MaxTimes = 1000;
    public const int MaxSteps = 200;

    /// <summary>How many times all steps of a backfill together can leave out.</summary>
    public const int MaxLeftOut = 10_000;

    /// <summary>How many of its backfills a task remembers.</summary>
    public const int MaxKept = 16;

    public static BackfillState None { get; } = new();

    /// <summary>While this task is a step of a backfill: the task that stores the backfill. Otherwise 0.</summary>
    public TaskId FirstTask { get; init; }

    /// <summary>
    /// The run of this task at which the backfill has stopped, or null. The history may have forgotten it.
    /// </summary>
    public FinishedRun? StoppedRun { get; init; }

    /// <summary>
    /// Due times up to this time had to wait for a run of a backfill, so they are not skipped for being late.
    /// </summary>
    public long DelayedUntilMs { get; init; }

    /// <summary>The backfills that began at this task, oldest first. Invariant: all but the last have ended.</summary>
    public ImmutableArray<Backfill> All { get; init; } = [];

    /// <summary>The backfill that has not ended, or null. A backfill has ended when it has no times left.</summary>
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

    /// <summary>Returns why no task can have this state, or null. The text names the fields as a backup does.</summary>
    public static Wording? Refusal(BackfillStateMessage message)
    {
        var backfills = message.Backfills;
        if (backfills.Count > MaxKept || backfills.SkipLast(1).Any(static earlier => earlier.Times.Count > 0))
            return ImportRefusals.TooManyBackfills(MaxKept);
        if (backfills is [.., { Times.Count: > 0 } active] && !IsValid(active))
            return ImportRefusals.BadBackfill;
        return null;
    }

    /// <summary>
    /// Checks a backfill that has not ended. Its <c>Times</c> are the times that are not done yet, and its <c>Step</c>
    /// is the index of the step whose turn it is.
    /// </summary>
    public static bool IsValid(Backfill active)
    {
        if (active is not { Total: <= MaxTimes, Steps.Count: <= MaxSteps })
            return false;
        var times = active.Times;
        var hasCurrentStep = active.Step >= 0 && active.Step < active.Steps.Count;
        var countsAddUp = active.Done >= 0 && active.Done + times.Count == active.Total;
        var beginsWithValidTime = times.Count > 0 && times[0] > 0;
        return hasCurrentStep && countsAddUp && beginsWithValidTime
            && times.Zip(times.Skip(1)).All(static pair => pair.First < pair.Second);
    }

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
