using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>The data of stats, and the event stats.</summary>
internal sealed record StatsResponse
{
    [Description("The number of tasks in each state, and of all tasks ever created and deleted.")]
    public required TaskCounts Tasks { get; init; }

    [Description("The number of ended runs with each outcome, and the number of repeated attempts.")]
    public required RunCounts Runs { get; init; }

    [Description("Tasks whose last run failed.")]
    public required FailingCount Failing { get; init; }

    [Description("Due times that have not succeeded within done_within.")]
    public required OutstandingCount Outstanding { get; init; }

    [Description("How many followers do not run, because their predecessor is missing.")]
    public int PredecessorMissing { get; init; }

    [Description("Rates per second.")]
    public required RatesResponse? Rates { get; init; }

    [Description("The address of the node that sent this response.")]
    public required string Node { get; init; }

    [Description(ResponseTexts.Leader)]
    public required string? Leader { get; init; }

    [Description(ResponseTexts.Term)]
    public required long Term { get; init; }

    [Description("The number of nodes.")]
    public required int Members { get; init; }

    [Description("How long this node has been up, in seconds.")]
    public required long Uptime { get; init; }

    [Description("Its version of xcron.")]
    public required string Version { get; init; }
}

internal sealed record TaskCounts
{
    [Description("Tasks that wait for their next run.")]
    public required long Scheduled { get; init; }

    [Description("Tasks with a run that has not ended.")]
    public required long Running { get; init; }

    [Description("Tasks that are paused.")]
    public required long Paused { get; init; }

    [Description("Finished tasks in the state completed.")]
    public required long Completed { get; init; }

    [Description("Finished tasks in the state failed.")]
    public required long Failed { get; init; }

    [Description("Finished tasks in the state expired.")]
    public required long Expired { get; init; }

    [Description("All tasks that were ever created.")]
    public required long Created { get; init; }

    [Description("All tasks that were ever deleted.")]
    public required long Deleted { get; init; }
}

internal sealed record RunCounts
{
    [Description("Runs that succeeded.")]
    public required long Ok { get; init; }

    [Description("Runs that failed.")]
    public required long Failed { get; init; }

    [Description("Runs that were skipped.")]
    public required long Skipped { get; init; }

    [Description("Runs that were cancelled.")]
    public required long Cancelled { get; init; }

    [Description("Attempts that were repeated after a failure.")]
    public required long Retries { get; init; }

    [Description("Attempts that were claimed again, because their node had not ended them.")]
    public required long Reclaims { get; init; }
}

internal sealed record FailingCount
{
    [Description("How many there are.")]
    public required long Tasks { get; init; }

    [Description("Since when at least one task has been failing.")]
    public required Moment? Since { get; init; }
}

internal sealed record OutstandingCount
{
    [Description("How many there are.")]
    public required long Runs { get; init; }

    [Description("How many tasks have some.")]
    public required long Tasks { get; init; }
}

internal sealed record RatesResponse
{
    [Description("The period over which the rates were measured, in seconds.")]
    public required double Seconds { get; init; }

    [Description("Tasks that were created.")]
    public required double Created { get; init; }

    [Description("Tasks that were deleted.")]
    public required double Deleted { get; init; }

    [Description("Runs that succeeded.")]
    public required double Ok { get; init; }

    [Description("Runs that failed.")]
    public required double Failed { get; init; }

    [Description("Runs that were skipped.")]
    public required double Skipped { get; init; }

    [Description("Attempts that were repeated after a failure.")]
    public required double Retries { get; init; }
}

internal sealed record TimelineResponse
{
    [Description("The time on the node's clock.")]
    public required Moment Now { get; init; }

    [Description("The runs in each step. Numbers that are 0 are left out.")]
    public required IEnumerable<TimelineStep> Steps { get; init; }

    [Description("False if the future runs of some tasks are not counted yet.")]
    public bool? Complete { get; init; }
}

internal sealed record TimelineStep
{
    [Description("The start of the step.")]
    public required Moment Time { get; init; }

    [Description("Runs that succeeded.")]
    public int Ok { get; init; }

    [Description("Runs that failed.")]
    public int Failed { get; init; }

    [Description("Runs that were skipped.")]
    public int Skipped { get; init; }

    [Description("Runs in progress.")]
    public int Running { get; init; }

    [Description("Those of the runs in progress that have a failed attempt.")]
    public int Retrying { get; init; }

    [Description("Runs that started late, or are overdue.")]
    public int Late { get; init; }

    [Description("Late runs that have not started yet.")]
    public int Overdue { get; init; }

    [Description("Future runs.")]
    public int Due { get; init; }
}

/// <summary>The data of targets.</summary>
internal sealed record TargetListResponse
{
    [Description("The services that were called recently, slowest first.")]
    public required IEnumerable<TargetResponse> Targets { get; init; }

    [Description("Up to 200 endpoints. Those in trouble come first, and then the busiest.")]
    public required IEnumerable<EndpointResponse> Endpoints { get; init; }
}

internal sealed record TargetResponse
{
    [Description("Scheme, host and port.")]
    public required string Target { get; init; }

    [Description("The number of runs.")]
    public required int Runs { get; init; }

    [Description("How many of them failed.")]
    public required int Failed { get; init; }

    [Description("The median duration, in seconds.")]
    public required double P50 { get; init; }

    [Description("The 99th percentile of the duration, in seconds.")]
    public required double P99 { get; init; }

    [Description("Why the last one failed.")]
    public required string? LastError { get; init; }

    [Description("Since when all runs have failed.")]
    public required Moment? FailingSince { get; init; }
}

internal sealed record EndpointResponse
{
    [Description("The URL without its query, and with * in place of each id.")]
    public required string Endpoint { get; init; }

    [Description("healthy, or failing if its last request failed. While retries wait for their budget: backing_off if "
        + "nothing succeeds, and catching_up if they do.")]
    [OneOf(ValueSet.EndpointState)]
    public required string State { get; init; }

    [Description("Requests per second in the last minute.")]
    public required double Rate { get; init; }

    [Description("The requests of the last hour, or of the shorter time that this node remembers.")]
    public required int Requests { get; init; }

    [Description("How many of them failed.")]
    public required int Failed { get; init; }

    [Description("Their median duration, in seconds. A long job counts until its last report.")]
    public required double? P50 { get; init; }

    [Description("The 99th percentile of their duration, in seconds.")]
    public required double? P99 { get; init; }

    [Description("When the last request ended.")]
    public required Moment? LastTime { get; init; }

    [Description("The latest error.")]
    public string? Error { get; init; }

    [Description(ResponseTexts.ErrorText)]
    public string? ErrorText { get; init; }

    [Description("How many runs of one-time tasks are retrying.")]
    public required long Waiting { get; init; }

    [Description("Since when the oldest of them has waited.")]
    public Moment? WaitingSince { get; init; }
}

/// <summary>The values of <see cref="EndpointResponse.State"/>.</summary>
internal static class EndpointStates
{
    public const string Healthy = "healthy";
    public const string Failing = "failing";
    public const string BackingOff = "backing_off";
    public const string CatchingUp = "catching_up";
}
