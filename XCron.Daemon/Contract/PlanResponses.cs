using System.ComponentModel;
using XCron.Daemon.Text;

namespace XCron.Daemon.Contract;

/// <summary>What a client shows of a dry run before it asks.</summary>
[Schema("PlanPreview")]
internal sealed record PlanPreview
{
    public const string OfPlan = "Only for a dry run. Send it with the same request, to do only what it has counted.";
    public const string OfPreview = "Only for a dry run: what a person should see before the real call.";

    [Description(
        "The first 200 of the runs that the call would send, dismiss or leave out. For a resume after a restore: of "
        + "those that may have been sent since the backup.")]
    public required IReadOnlyList<PlannedRun> Runs { get; init; }

    [Description("Sentences about what follows, such as the next steps of a chain and the runs that are blocked.")]
    public required IReadOnlyList<Wording> Effects { get; init; }

    [Description(
        $"What a person must agree to: {Confirmations.Succeeded}, {Confirmations.Dismissed}, {Confirmations.NotOwed}, "
        + $"{Confirmations.NotDue}, {Confirmations.LaterRuns}, {Confirmations.Unknown} or "
        + $"{Confirmations.DifferentPauses}. The warnings explain each.")]
    public required IReadOnlyList<string> Confirm { get; init; }
}

internal sealed record PlannedRun
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description("The time that the run is for.")]
    public required Moment ScheduledTime { get; init; }

    [Description("What the service may have done so far, as in listRuns.")]
    [OneOf(ValueSet.RunWork)]
    public string? Work { get; init; }

    [Description("The earlier attempt that work is due to.")]
    public string? WorkDetail { get; init; }

    [Description("True if the run has a body of its own.")]
    public bool OwnBody { get; init; }

    [Description("True if the task's URL has changed since the last attempt.")]
    public bool UrlChanged { get; init; }

    [Description("Why the call leaves this run out: a caution, as in listRuns.")]
    public string? LeftOut { get; init; }
}

/// <summary>The values of <see cref="PlanPreview.Confirm"/>.</summary>
internal static class Confirmations
{
    public const string Succeeded = "succeeded";
    public const string Dismissed = "dismissed";
    public const string NotOwed = "not_owed";
    public const string NotDue = "not_due";
    public const string LaterRuns = "later_runs";
    public const string Unknown = "unknown";
    public const string DifferentPauses = "different_pauses";
}
