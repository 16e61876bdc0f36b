using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>The data of listChanges.</summary>
internal sealed record JournalResponse
{
    [Description("Newest first.")]
    public required IReadOnlyList<JournalChange> Changes { get; init; }

    [Description("The cursor for the next page. Null on the last page.")]
    public required string? NextCursor { get; init; }

    [Description("False if older changes may match that the journal has forgotten, or that were made before 0.4.")]
    public required bool Complete { get; init; }
}

internal sealed record JournalChange
{
    [Description("When the call began, by the clock of its node.")]
    public required Moment Time { get; init; }

    [Description(
        "One of create, update, pause, resume, delete, run, retry, cancel, dismiss, restore and apply. "
        + "For a node: drain, resume, add, remove or lead.")]
    [OneOf(ValueSet.JournalAction)]
    public required string Action { get; init; }

    [Description("One of task, queue, calendar and node.")]
    public required string Kind { get; init; }

    [Description("The name of the task, queue or calendar after the change, or the address of the node.")]
    public string? Name { get; init; }

    [Description("The task's id.")]
    public string? TaskId { get; init; }

    [Description("The run that was started, retried or cancelled.")]
    public string? RunId { get; init; }

    [Description("The time of that run, or the one that was dismissed.")]
    public Moment? ScheduledTime { get; init; }

    [Description("For a dismissal of all times up to this one.")]
    public Moment? Until { get; init; }

    [Description("Only if the entry stands for many changes of one call: the number of their tasks.")]
    public long? Count { get; init; }

    [Description("With count: what all their names begin with.")]
    public string? NamePrefix { get; init; }

    [Description("How many due times that had not succeeded are no longer waited for after this change.")]
    public long Debts { get; init; }

    [Description("\"user NAME\" for a token, or the label of the API key, or else the address of the client.")]
    public required string By { get; init; }

    [Description("The header X-Xcron-User, as the client claims it. Nobody has checked it.")]
    public string? User { get; init; }

    [Description("The note of the request.")]
    public string? Note { get; init; }

    [Description("The fields that an update has changed, such as format or callback.headers.Authorization.")]
    public IReadOnlyList<string>? Fields { get; init; }

    [Description("The old values by field. Long values are cut, and the value of a header is hidden.")]
    public IReadOnlyDictionary<string, RawJson>? Before { get; init; }

    [Description("The new values, in the same form. For a create, those that are not the default.")]
    public IReadOnlyDictionary<string, RawJson>? After { get; init; }
}
