namespace XCron.Daemon.Basics.Contract;

/// <summary>
/// The reasons of errors, by which programs tell the meanings of a code apart. They are public, so a word must never
/// change. docs/reference/errors.md explains each.
/// </summary>
internal static class ApiReason
{
    public const string RunNotFound = "run_not_found";
    public const string QueueNotFound = "queue_not_found";
    public const string CalendarNotFound = "calendar_not_found";
    public const string MethodNotAllowed = "method_not_allowed";
    public const string NameTaken = "name_taken";
    public const string IdTaken = "id_taken";
    public const string UpgradePending = "upgrade_pending";
    public const string HasFollowers = "has_followers";
    public const string RunInProgress = "run_in_progress";
    public const string RunEnded = "run_ended";
    public const string RunInDoubt = "run_in_doubt";
    public const string NotPaused = "not_paused";
    public const string NotWatched = "not_watched";
    public const string NoSuchTime = "no_such_time";
    public const string TimeSettled = "time_settled";
    public const string EarlierTimeOpen = "earlier_time_open";
    public const string SkipRequired = "skip_required";
    public const string BodyForgotten = "body_forgotten";
    public const string BackfillInProgress = "backfill_in_progress";
    public const string InUse = "in_use";
    public const string LimitReached = "limit_reached";
    public const string ConcurrentChange = "concurrent_change";
    public const string OutcomeUnknown = "outcome_unknown";
    public const string NotWritten = "not_written";
    public const string PartlyWritten = "partly_written";
    public const string MemoryFull = "memory_full";

    /// <summary>An import has read its whole file. The code is that of the first rejected line.</summary>
    public const string LinesRejected = "lines_rejected";

    /// <summary>
    /// The reasons of each code. An error that states none has the first, so the first must not promise that nothing
    /// was written.
    /// </summary>
    public static IReadOnlyDictionary<int, string[]> ByCode { get; } = new SortedList<int, string[]>
    {
        [ApiCode.BadRequest] = ["invalid_request"],
        [ApiCode.BadTimestamp] = ["invalid_time"],
        [ApiCode.PastTimestamp] = ["time_in_past"],
        [ApiCode.BadUrl] = ["invalid_url"],
        [ApiCode.TargetNotAllowed] = ["target_not_allowed"],
        [ApiCode.BadExpression] = ["invalid_schedule"],
        [ApiCode.UnknownTimezone] = ["unknown_timezone"],
        [ApiCode.BadType] = ["invalid_type"],
        [ApiCode.NoSuchTask] = ["task_not_found", RunNotFound, QueueNotFound, CalendarNotFound, NoSuchTime],
        [ApiCode.NoSuchPath] = ["path_not_found", MethodNotAllowed],
        [ApiCode.Conflict] =
        [
            "conflict", NameTaken, IdTaken, UpgradePending, HasFollowers, RunInProgress, RunEnded, RunInDoubt,
            NotPaused, NotWatched, InUse, LimitReached, ConcurrentChange, TimeSettled, EarlierTimeOpen, SkipRequired,
            BodyForgotten, BackfillInProgress,
        ],
        [ApiCode.TooLarge] = ["too_large"],
        [ApiCode.NoLeader] = [OutcomeUnknown, NotWritten, PartlyWritten],
        [ApiCode.Overloaded] = ["overloaded", MemoryFull],
        [ApiCode.DiskFull] = ["disk_full"],
        [ApiCode.NoKey] = ["unauthenticated"],
        [ApiCode.NotAllowed] = ["not_allowed"],
        [ApiCode.Defect] = ["internal_error"],
    };

    /// <summary>All reasons, for the OpenAPI document.</summary>
    public static string Describe() =>
        string.Concat(ByCode.Select(static code => $"{code.Key}: {string.Join(", ", code.Value)}. "))
        + $"An import, with any code: {LinesRejected}. Later versions can add reasons.";
}
