using System.Text.Json;

namespace XCron.Client;

/// <summary>A scheduled time of a task that has neither succeeded nor been dismissed.</summary>
public sealed record XCronTaskTime
{
    /// <summary>Null if its task has no name, or if your key does not see that task.</summary>
    public string? TaskName { get; init; }

    /// <summary>When it was due.</summary>
    public DateTimeOffset ScheduledTime { get; init; }

    /// <summary>For the next repair of a task in order: why it is not done, such as <c>retrying</c>.</summary>
    public string? Cause { get; init; }

    /// <summary>With <see cref="Cause"/>: how many due times wait behind it.</summary>
    public long Waiting { get; init; }

    /// <summary>With <see cref="Cause"/>: true if nothing more happens until a person acts.</summary>
    public bool NeedsPerson { get; init; }

    internal static XCronTaskTime? Read(JsonElement? field) => field is not { } time ? null : new()
    {
        TaskName = time.Text("name"),
        ScheduledTime = time.Time("scheduled_time") ?? default,
        Cause = time.Text("cause"),
        Waiting = time.Count("waiting"),
        NeedsPerson = time.Is("needs_person"),
    };
}
