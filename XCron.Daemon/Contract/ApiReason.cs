namespace XCron.Daemon.Contract;

/// <summary>
/// The reasons of errors, by which programs tell the meanings of a code apart. They are public, so a word must never
/// change.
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
    public const string DifferentPauses = "different_pauses";
    public const string ExtraRequired = "extra_required";
    public const string RenameUnclear = "rename_unclear";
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
            BodyForgotten, BackfillInProgress, ExtraRequired, RenameUnclear, DifferentPauses,
        ],
        [ApiCode.TooLarge] = ["too_large"],
        [ApiCode.NoLeader] = [OutcomeUnknown, NotWritten, PartlyWritten],
        [ApiCode.Overloaded] = ["overloaded", MemoryFull],
        [ApiCode.DiskFull] = ["disk_full"],
        [ApiCode.NoKey] = ["unauthenticated"],
        [ApiCode.NotAllowed] = ["not_allowed"],
        [ApiCode.Defect] = ["internal_error"],
    };

    public static string Meaning(string reason) => reason switch
    {
        "invalid_request" => "the request or one of its fields is wrong",
        "invalid_time" => "format is not a time",
        "time_in_past" => "the time has passed",
        "invalid_url" => "callback.url is not a URL",
        "target_not_allowed" => "xcron may not call callback.url",
        "invalid_schedule" => "format is not a schedule that can run",
        "unknown_timezone" => "the time zone is unknown",
        "invalid_type" => "type is neither 1 nor 2",
        "task_not_found" => "the task does not exist",
        RunNotFound => "xcron does not know the run or the token",
        QueueNotFound => "the queue does not exist",
        CalendarNotFound => "the calendar does not exist",
        NoSuchTime => "the task has never had this scheduled time",
        "path_not_found" => "the path does not exist",
        MethodNotAllowed => "the HTTP method is wrong",
        "conflict" => "the current state does not allow the call, and no other reason applies",
        NameTaken => "a different task, queue or calendar has the name",
        IdTaken => "a different task has the id of an imported task",
        UpgradePending => "the call works only after the last node is upgraded",
        HasFollowers => "other tasks run after this one, or need it",
        RunInProgress => "a run of the task has not ended",
        RunEnded => "the run has already ended",
        RunInDoubt => "runFailed did not repeat a run, because its work may have been done",
        NotPaused => "the task is not paused",
        NotWatched => "the task has no done_within, and no run to dismiss",
        InUse => "the queue or calendar still has tasks",
        LimitReached => "there would be too many queues, calendars, followers or open runs",
        ConcurrentChange => "something changed during the call, or after its dry run",
        TimeSettled => "the run needs no success, or the task has forgotten it",
        EarlierTimeOpen => "the task is in order, and the call would overtake or drop a run that waits",
        SkipRequired => "the dismissal would keep a run from ever being sent; add skip if you want that",
        BodyForgotten => "the task can no longer send the body that this run had; call runTask with it",
        BackfillInProgress => "a backfill of this chain has not ended",
        DifferentPauses => "a resume by a filter would end different pauses; choose one, or add all_pauses",
        ExtraRequired => "the one-time task has yet to run, so it would run twice; add extra if you want that",
        RenameUnclear => "a new task of an apply may be an old one; add renamed_from, or delete the old task",
        "too_large" => "the request or the task is too large",
        OutcomeUnknown => "the change may have been written, or may be written later",
        NotWritten => "nothing was written",
        PartlyWritten => "import, changeTasks or runFailed wrote a part and did not write the rest",
        "overloaded" => "the node has too much to do at the moment",
        MemoryFull => "tasks use all of max_task_memory_bytes",
        "disk_full" => "the disk is full",
        "unauthenticated" => "the API key or token is missing or wrong",
        "not_allowed" => "the key or the client may not make this call",
        "internal_error" => "a bug in xcron",
        LinesRejected => "an import has read the whole file, and rejected some lines",
        _ => throw new System.Diagnostics.UnreachableException($"No reason: {reason}."),
    };

    /// <summary>All reasons, for the OpenAPI document.</summary>
    public static string Describe() =>
        string.Concat(ByCode.Select(static code => $"{code.Key}: {string.Join(", ", code.Value.Select(Explain))}. "))
        + $"With any code: {Explain(LinesRejected)}. Later versions can add reasons.";

    private static string Explain(string reason) => $"{reason} ({Meaning(reason)})";
}
