using System.Text.Json;

namespace XCron.Client;

/// <summary>The periodic tasks of an application, with the queues and calendars that they use.</summary>
public sealed record XCronTaskSet
{
    /// <summary>Written like the name of a task. No other application may use it.</summary>
    public required string Name { get; init; }

    /// <summary>Up to 2000 tasks from <see cref="XCronTask.Cron"/> and <c>Manual</c>, in any order.</summary>
    public IReadOnlyList<XCronTask> Tasks { get; init; } = [];

    /// <summary>They belong to no set, so <see cref="Prune"/> never deletes them.</summary>
    public IReadOnlyList<XCronQueue> Queues { get; init; } = [];

    /// <summary>They belong to no set, so <see cref="Prune"/> never deletes them.</summary>
    public IReadOnlyList<XCronCalendar> Calendars { get; init; } = [];

    /// <summary>
    /// Deletes the tasks of this set that are not listed, with their history. An older version of your application that
    /// starts again also deletes the tasks that only the newer one lists. A set without tasks is refused if it
    /// would delete any.
    /// </summary>
    public bool Prune { get; init; }

    /// <summary>Takes over listed tasks that exist and belong to no set. Without it, they are refused.</summary>
    public bool Adopt { get; init; }

    /// <summary>Returns the changes, and writes nothing.</summary>
    public bool DryRun { get; init; }

    /// <summary>Whether its warnings were logged by an earlier apply.</summary>
    internal bool IsQuiet { get; init; }
}

/// <summary>The result of <see cref="IXCronClient.ApplyAsync"/>.</summary>
/// <param name="Changes">Empty if the cluster already matched the set.</param>
/// <param name="Warnings">Why a task may not do what you expect. The client also logs them.</param>
public sealed record XCronApplied(IReadOnlyList<XCronChange> Changes, IReadOnlyList<string> Warnings)
{
    internal static XCronApplied Read(JsonElement data) => new(
        [
            .. data.Items("changes").Select(static change => new XCronChange(
                change.Text("action")!, change.Text("kind")!, change.Text("name")!, change.Texts("fields"))),
        ],
        data.Texts("warnings"));
}

/// <summary>A change that an apply makes.</summary>
/// <param name="Action"><c>create</c>, <c>update</c> or <c>delete</c>.</param>
/// <param name="Kind"><c>task</c>, <c>queue</c> or <c>calendar</c>.</param>
/// <param name="Name">The name of the item.</param>
/// <param name="Fields">What an update changes, such as <c>format</c>.</param>
public sealed record XCronChange(string Action, string Kind, string Name, IReadOnlyList<string> Fields);
