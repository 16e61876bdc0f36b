using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;

namespace XCron.Daemon.Contract;

/// <summary>The data of listAlerts.</summary>
internal sealed record AlertListResponse
{
    [Description("The addresses to which alerts are sent, without secrets.")]
    public required IEnumerable<string> Addresses { get; init; }

    [Description("Changes when an address changes, also in its secret part. It differs between nodes and restarts.")]
    public required string Revision { get; init; }

    [Description("The current incidents, newest first.")]
    public required IEnumerable<IncidentResponse> Incidents { get; init; }

    [Description("The number of incidents that are not in this list.")]
    public required int More { get; init; }

    [Description("The first 100 tasks without done_within whose next run has waited for an earlier one for longer than "
        + "late_after. This is no incident.")]
    public IEnumerable<HeldTask>? HeldBack { get; init; }

    [Description("The last messages, newest first.")]
    public required IEnumerable<SentAlert> Messages { get; init; }
}

internal sealed record IncidentResponse
{
    [Description("The kind of incident, such as task_failing.")]
    [OneOf(ValueSet.ProblemKind)]
    public required string Kind { get; init; }

    [Description("The name of the task or node.")]
    public required string? Name { get; init; }

    [Description("The title of the task.")]
    public string? Title { get; init; }

    [Description("The family of a one-time task.")]
    public string? Family { get; init; }

    [Description("The pattern that its task shares with failed tasks of other families.")]
    public string? Match { get; init; }

    [Description("When it began.")]
    public required Moment Since { get; init; }

    [Description("The error, the outstanding times with their causes, or a number.")]
    public required string? Detail { get; init; }

    [Description("The detail in Chinese, if Accept-Language asks for it and the text differs.")]
    public string? DetailText { get; init; }

    [Description("The task's id.")]
    public string? TaskId { get; init; }

    [Description("The last run that failed.")]
    public string? RunId { get; init; }

    [Description("The number of runs that have failed since then.")]
    public long FailedRuns { get; init; }

    [Description("How many times are outstanding. For more_failing, how many tasks have had some.")]
    public long Outstanding { get; init; }
}

internal sealed record HeldTask
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description("The task's title.")]
    public string? Title { get; init; }

    [Description("Since when a run has been held back.")]
    public required Moment Since { get; init; }
}

internal sealed record SentAlert
{
    [Description("When it was sent.")]
    public required Moment Time { get; init; }

    [Description("The address; null if it is no longer configured.")]
    public required string? Address { get; init; }

    [Description("The first line of the message.")]
    public required string Title { get; init; }

    [Description("Either ok or failed.")]
    [OneOf(ValueSet.AttemptStatus)]
    public required string Status { get; init; }

    [Description("Why it failed.")]
    public required string? Error { get; init; }

    [Description(ResponseTexts.ErrorText)]
    public string? ErrorText { get; init; }
}

/// <summary>The data of testAlert.</summary>
internal sealed record AlertTestResponse
{
    [Description("One for each address.")]
    public required IEnumerable<AddressTest> Results { get; init; }
}

internal sealed record AddressTest : CallbackTestResponse
{
    public AddressTest()
    {
    }

    [SetsRequiredMembers]
    public AddressTest(CallbackTestResponse test, string address)
        : base(test) => Address = address;

    [Description("The address, without secrets.")]
    public required string Address { get; init; }
}
