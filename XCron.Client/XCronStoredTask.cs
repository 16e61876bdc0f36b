using System.Text.Json;

namespace XCron.Client;

/// <summary>A task as the server has it.</summary>
public sealed record XCronStoredTask
{
    /// <summary>The id that the server has given it.</summary>
    public required string Id { get; init; }

    /// <summary>Null for a task that was created without one.</summary>
    public string? Name { get; init; }

    /// <summary>Its name for people.</summary>
    public string? Title { get; init; }

    /// <summary>Its cron expression, or the time or delay of a one-time task.</summary>
    public string Schedule { get; init; } = "";

    /// <summary>The URL of its callback.</summary>
    public string Url { get; init; } = "";

    /// <summary>What it is doing.</summary>
    public XCronTaskState State { get; init; }

    /// <summary>Null if it is paused, has finished, or follows another task.</summary>
    public DateTimeOffset? NextRunTime { get; init; }

    /// <summary>If a run waits for another attempt: when that begins at the earliest.</summary>
    public DateTimeOffset? NextAttemptTime { get; init; }

    /// <summary>The last run that has ended.</summary>
    public XCronStoredRun? LastRun { get; init; }

    /// <summary>The long job that a worker has now.</summary>
    public XCronStoredRun? CurrentRun { get; init; }

    /// <summary>The failed run after which no run for the same or a later time has succeeded.</summary>
    public XCronStoredRun? OpenFailure { get; init; }

    /// <summary>How many due times have not succeeded within <see cref="XCronTaskOptions.DoneWithin"/>.</summary>
    public long Outstanding { get; init; }

    /// <summary>
    /// The latest failed time that is not settled. With <see cref="XCronTaskOptions.InOrder"/>, it is the time that
    /// holds back all others, and can be another task's.
    /// </summary>
    public XCronTaskTime? NextRepair { get; init; }

    /// <summary>The whole response of <c>queryTask</c>, with the body and all options.</summary>
    public JsonElement Json { get; init; }

    internal static XCronStoredTask Read(JsonElement task)
    {
        XCronStoredRun? Run(string field) =>
            task.Find(field) is { } run ? XCronStoredRun.Read(run) with { TaskName = task.Text("name") } : null;

        return new XCronStoredTask
        {
            Id = task.Text("task_id")!,
            Name = task.Text("name"),
            Title = task.Text("title"),
            Schedule = task.Text("format")!,
            Url = task.GetProperty("callback").Text("url")!,
            State = task.Word<XCronTaskState>("state") ?? default,
            NextRunTime = task.Time("next_run_time"),
            NextAttemptTime = task.Time("next_attempt_time"),
            LastRun = Run("last_run"),
            CurrentRun = Run("current_run"),
            OpenFailure = Run("open_failure"),
            Outstanding = task.Count("outstanding"),
            NextRepair = XCronTaskTime.Read(task.Find("next_repair")),
            Json = task,
        };
    }
}

/// <summary>What a task is doing.</summary>
public enum XCronTaskState
{
    /// <summary>A state of a later version of xcron.</summary>
    Unknown,

    /// <summary>It waits for its next run.</summary>
    Scheduled,

    /// <summary>A run is due, and waits for its queue, its service or another time.</summary>
    Waiting,

    /// <summary>A run is in progress, or waits for its retry.</summary>
    Running,

    /// <summary>It starts no new runs.</summary>
    Paused,

    /// <summary>It has finished, and is not failing.</summary>
    Completed,

    /// <summary>It has finished, and its last run failed or was cancelled.</summary>
    Failed,

    /// <summary>It has finished without a run, because its time had passed.</summary>
    Expired,
}
