using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>The data of listFamilies.</summary>
internal sealed record FamilyListResponse
{
    [Description("Up to 1,000 families. Those with failing tasks come first, and then the largest.")]
    public required IEnumerable<FamilyResponse> Families { get; init; }

    [Description("The number of matching one-time tasks in families that are not listed.")]
    public required long OtherTasks { get; init; }
}

internal sealed record FamilyResponse
{
    [Description("The name of its tasks, or their URL if they have none, with * in place of each id.")]
    public required string Family { get; init; }

    [Description("With merge, for a row of several families: the value for the filter match.")]
    public string? Match { get; init; }

    [Description("The number of its tasks that match.")]
    public required long Tasks { get; init; }

    [Description("How many of them are in each state. States without tasks are left out.")]
    public required IReadOnlyDictionary<string, long> States { get; init; }

    [Description("How many of them have a failure that is neither repaired nor dismissed.")]
    public required long Failing { get; init; }

    [Description("How many of them have a failed attempt, and get another.")]
    public long Retrying { get; init; }

    [Description("When the next of them runs.")]
    public required Moment? NextRunTime { get; init; }

    [Description("The commonest error of the failing tasks.")]
    public string? Error { get; init; }

    [Description(ResponseTexts.ErrorText)]
    public string? ErrorText { get; init; }

    [Description("Up to five causes of the failing tasks, the largest first.")]
    public IReadOnlyList<FailureCause>? Causes { get; init; }

    [Description(FailureCause.OthersDescription)]
    public long OtherCauses { get; init; }

    [Description("If only one task matches: its id.")]
    public string? TaskId { get; init; }

    [Description("If only one task matches: its name.")]
    public string? Name { get; init; }
}
