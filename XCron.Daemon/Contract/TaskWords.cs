namespace XCron.Daemon.Contract;

/// <summary>The fixed words in the response for a task.</summary>
internal static class TaskWords
{
    /// <summary>For people and filters. Responses have "ok".</summary>
    public const string Succeeded = "succeeded";

    /// <summary>For people and filters. Responses have a next_attempt_time.</summary>
    public const string Retrying = "retrying";

    public const string Expired = "expired";

    // The values of paused_by that name no person.
    public const string PausedByRestore = "restore";
    public const string PausedBy410 = "http_410";

    /// <summary>Shown instead of the value of a header.</summary>
    public const string Masked = "***";

    /// <summary>All states that can be used as a filter.</summary>
    public static readonly string[] States =
        ["scheduled", "waiting", "running", "paused", "completed", "failed", Expired];

    /// <summary>What a filter takes as a state.</summary>
    public static readonly string[] StateFilters = [.. States, Retrying];

    /// <summary>The fields of the definition, in their order. A test compares them with TaskFields.</summary>
    public static readonly string[] Options =
    [
        "callback", "name", "title", "set", "timezone", "misfire", "overlap", "deadline", "jitter", "start_at",
        "end_at", "max_runs", "calendar", "day_off", "working_days", "done_within", "only_latest", "in_order", "needs",
        "alert", "queue", "retry", "async", "keep_runs", "tags",
    ];
}
