using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>The data of backfill.</summary>
internal sealed record BackfillResponse : ResponseWithWarnings
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("Whether the call has only planned.")]
    public required bool DryRun { get; init; }

    [Description("True if the backfill was accepted before, or if all its runs are done already.")]
    public bool Existing { get; init; }

    [Description("Names this backfill. Send it with the same request, to start exactly what a dry run has shown.")]
    public string? Plan { get; init; }

    [Description("The scheduled times that are still to be sent, oldest first. After a cancel, they are not sent.")]
    public required IReadOnlyList<Moment> Times { get; init; }

    [Description("The steps, in the order in which they run for each time.")]
    public required IReadOnlyList<BackfillStepResponse> Steps { get; init; }

    [Description("How far it is. Left out if nothing was started.")]
    public BackfillProgress? Backfill { get; init; }
}

internal sealed record BackfillStepResponse
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description("For how many of the times it has yet to run.")]
    public required int Runs { get; init; }
}

[Schema("Backfill")]
internal sealed record BackfillProgress : IExplained
{
    [Description("The id of the task at which the backfill begins.")]
    public required string TaskId { get; init; }

    [Description("The name of that task.")]
    public string? Name { get; init; }

    [Description("One of running, stopped, done and cancelled.")]
    [OneOf(ValueSet.BackfillState)]
    public required string State { get; init; }

    [Description("The beginning of its range.")]
    public required Moment Since { get; init; }

    [Description("The end of its range, which is not included.")]
    public required Moment Until { get; init; }

    [Description("The zone of the chain.")]
    public required string Timezone { get; init; }

    [Description("Whether its runs have new ids.")]
    public bool Again { get; init; }

    [Description("Its plan. A call with it goes on with this backfill, and never starts another one.")]
    public string? Plan { get; init; }

    [Description("How many scheduled times it has.")]
    public required int Total { get; init; }

    [Description("How many of them have passed all steps.")]
    public required int Done { get; init; }

    [Description("The time that it is at, until it has ended.")]
    public Moment? ScheduledTime { get; init; }

    [Description("The name or the id of the step that it is at.")]
    public string? Step { get; init; }

    [Description("Why it is stopped: run (one has not succeeded), pause, http_410 or restore.")]
    public string? StoppedBy { get; init; }

    [Description("While it is stopped: the run that has not succeeded.")]
    public TaskTime? Run { get; init; }

    [Description("While it is running: the time of a needed task for which its step waits.")]
    public TaskTime? WaitsFor { get; init; }

    [Description("While it is stopped or waits: what happened, and what to do.")]
    public string? Message { get; init; }

    [Description(MessageParts.Description)]
    public MessageParts? Parts { get; init; }

    [Description("With message: what to do.")]
    public NextStep? Next { get; init; }

    [Description("When it was accepted.")]
    public required Moment StartTime { get; init; }

    [Description("When it has ended.")]
    public Moment? EndTime { get; init; }
}

/// <summary>The fixed words of <see cref="BackfillProgress"/>.</summary>
internal static class BackfillWords
{
    public const string Running = "running";
    public const string Stopped = "stopped";
    public const string Done = "done";
    public const string Cancelled = "cancelled";

    // The causes of a stop, beside those in TaskWords.
    public const string Run = "run";
    public const string Pause = "pause";
}
