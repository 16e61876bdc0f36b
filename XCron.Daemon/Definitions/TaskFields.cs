using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text.Errors;
using static XCron.Proto.Tasks.TaskDefinition;

namespace XCron.Daemon.Definitions;

/// <summary>
/// Declares every field of a task. Reading, checking, storing, updating, showing, export, import and OpenAPI all follow
/// from here. Rules about several fields are in <c>TaskValidator</c>.
/// </summary>
internal static class TaskFields
{
    private const long SecondMs = 1000;
    private const long DayMs = 86_400 * SecondMs;

    public static readonly TypeField Type = new("type", TypeFieldNumber)
    {
        Doc = "Whether the task is periodic or runs once.",
        IsRequired = true,
    };

    public static readonly TextField Format = new("format", FormatFieldNumber, FieldRefusals.Format)
    {
        Doc = "When the task runs. For type 1 also up to 8 cron expressions joined by \";\", @every, @delay, @manual, "
            + "or @after with the name of another task.",
        TakesNumber = true,
        IsRequired = true,
    };

    public static readonly TextField Url = new("url", UrlFieldNumber, FieldRefusals.Url)
    {
        Doc = "What is called.",
        IsRequired = true,
    };

    public static readonly ChoiceField Method =
        new("method", MethodFieldNumber, "POST", "PUT", "PATCH", "DELETE", "GET")
        {
            Doc = "The HTTP method. GET has no body.",
            StoresWord = true,
            IsAlwaysShown = true,
        };

    public static readonly BodyField Body = new("body", BodyFieldNumber) { Doc = "Sent unchanged." };

    public static readonly BodyTextField Text = new("text", Body)
    {
        Doc = "Sent as it is, in UTF-8, instead of a JSON body. For forms and XML, set the header Content-Type.",
    };

    public static readonly HeadersField Headers = new("headers", HeadersFieldNumber, most: 64)
    {
        Doc = "Extra request headers.",
        MayHaveSecrets = true,
    };

    public static readonly SecondsField Timeout = new("timeout", TimeoutMsFieldNumber, 100, 1800 * SecondMs)
    {
        Doc = "How long the service may work on one attempt, including the connection. After a lost contact, nothing "
            + "of the task starts until this time is over.",
        ByDefault = "120 for a one-time task, 600 for a periodic task, and 30 for a long job",
        Default = DefaultTimeout.LongJobMs,
        StoresDefault = true,
        IsAlwaysShown = true,
    };

    public static readonly ExpectField Expect = new("expect", ExpectFieldNumber)
    {
        Doc = "A 2xx response is a success only if its body is JSON and has the fields of this object with these "
            + "values, or is this text without the white space around it.",
    };

    public static readonly OkStatusField OkStatus = new("ok_status", OkStatusFieldNumber)
    {
        Doc = "Statuses that mean success beside 2xx. expect does not apply to them, and no redirect is followed.",
    };

    public static readonly ObjectField Callback =
        new("callback", FieldRefusals.Callback, Url, Method, Body, Text, Headers, Timeout, Expect, OkStatus)
        {
            Doc = "The HTTP request that each run sends.",
            MayHaveSecrets = true,
            IsRequired = true,
        };

    public static readonly TextField Name = new("name", NameFieldNumber, Names.Expected)
    {
        Holds = TextKind.Name,
        Doc = "Unique. If you repeat a create with the same name, you get the id of the existing task.",
        IsValid = Names.IsName,
        TakesNumber = true,
    };

    public static readonly TextField Title = new("title", TitleFieldNumber, FieldRefusals.Title)
    {
        Doc = "The task's name for people, in any language.",
        IsValid = TaskTitle.IsValid,
    };

    public static readonly TextField Set = new("set", SetFieldNumber, Names.Expected)
    {
        Holds = TextKind.Name,
        Doc = "For type 1 with a name: the set of apply that the task belongs to. Usually apply sets it.",
        NotForOneShot = TaskRefusals.BelongsToNoSet,
        IsValid = Names.IsName,
        TakesNumber = true,
    };

    public static readonly TextField Timezone =
        new("timezone", TimezoneFieldNumber, FieldRefusals.Timezone)
        {
            Doc = "For type 1, a new task gets default_timezone, and an existing one keeps its zone. For type 2, the "
                + "zone of a date and time without an offset.",
        };

    public static readonly ChoiceField Misfire = new("misfire", MisfireFieldNumber, "fire_once", "skip", "fire_all")
    {
        Doc = "For type 1: what happens to missed runs.",
        NotForOneShot = TaskRefusals.RunsEvenIfLate,
        IsAlwaysShown = true,
    };

    public static readonly ChoiceField Overlap = new("overlap", OverlapFieldNumber, "queue", "skip", "allow")
    {
        Doc = "For type 1: what happens if a run is due and the previous one has not ended.",
        NotForOneShot = TaskRefusals.RunsOnce,
        IsAlwaysShown = true,
    };

    public static readonly SecondsField Deadline = new("deadline", DeadlineMsFieldNumber, 100, 365 * DayMs)
    {
        Doc = "A run is skipped if it cannot start within this time. By default no run is skipped. No automatic "
            + "retry starts after it either.",
    };

    public static readonly SecondsField Jitter = new("jitter", JitterMsFieldNumber, 0, 3600 * SecondMs)
    {
        Doc = "Each run is delayed by a part of this time. By default no run is delayed.",
        MovesRuns = true,
    };

    public static readonly TimeField StartAt = new("start_at", StartAtMsFieldNumber)
    {
        Doc = "For type 1: the task does not run before this time. For @every, the first run is one interval after it.",
        NotForOneShot = TaskRefusals.RunsOnce,
        MovesRuns = true,
    };

    public static readonly TimeField EndAt = new("end_at", EndAtMsFieldNumber)
    {
        Doc = "For type 1: the task does not run after this time.",
        NotForOneShot = TaskRefusals.RunsOnce,
        MovesRuns = true,
    };

    public static readonly IntegerField MaxRuns = new("max_runs", MaxRunsFieldNumber, 1, 1_000_000_000)
    {
        Doc = "For type 1: the task is completed after this number of runs.",
        NotForOneShot = TaskRefusals.RunsOnce,
        MovesRuns = true,
    };

    public static readonly TextField Calendar = new("calendar", CalendarFieldNumber, FieldRefusals.CalendarName)
    {
        Holds = TextKind.Name,
        Doc = "For type 1: the task runs only on the working days of this calendar, in its own time zone.",
        NotForOneShot = TaskRefusals.RunsOnAnyDay,
        TakesNumber = true,
        MovesRuns = true,
        IsValid = Names.IsName,
    };

    public static readonly ChoiceField DayOff = new("day_off", DayOffFieldNumber, "skip", "next", "previous")
    {
        Doc = "With calendar: a due time on a day off is skipped, or moves to the next or previous working day.",
        ByDefault = "skip, but the field is required if that would drop all runs of some month",
        ChosenDefault = CalendarSpec.ChosenSkip,
        NotForOneShot = Calendar.NotForOneShot,
    };

    public static readonly WorkingDaysField WorkingDays = new("working_days", WorkingDaysFieldNumber)
    {
        Doc = "With calendar: the task runs only on these working days of each month; 1 is the first, -1 the last.",
        NotForOneShot = Calendar.NotForOneShot,
    };

    public static readonly FlagField Alert = new("alert", NoAlertFieldNumber, byDefault: true)
    {
        Doc = "Whether to send alerts when the task fails or has outstanding times.",
    };

    public static readonly SecondsField DoneWithin =
        new("done_within", DoneWithinMsFieldNumber, SecondMs, 31 * DayMs)
        {
            Doc = "For a cron expression or @every: a due time that has not succeeded this much later is outstanding.",
            NotForOneShot = TaskRefusals.HasOneRun,
        };

    public static readonly FlagField OnlyLatest = new("only_latest", OnlyLatestFieldNumber, byDefault: false)
    {
        Doc = "For type 1: a success counts for all earlier runs too. With done_within, a failure alone sends no "
            + "alert.",
    };

    public static readonly FlagField InOrder = new("in_order", InOrderFieldNumber, byDefault: false)
    {
        Doc = "Each run is retried until it succeeds. It starts when all earlier ones are ok or dismissed.",
    };

    public static readonly NeedsField Needs = new("needs", NeedsFieldNumber)
    {
        Doc = "With in_order: a run starts when all runs of these tasks up to its time are ok or dismissed.",
    };

    public static readonly TextField Queue = new("queue", QueueFieldNumber, FieldRefusals.QueueName)
    {
        Holds = TextKind.Name,
        Doc = "The limits of this queue apply to the task.",
        Default = "default",
        IsValid = Names.IsName,
        TakesNumber = true,
    };

    public static readonly IntegerField MaxAttempts = new("max_attempts", MaxAttemptsFieldNumber, 1, 100)
    {
        Doc = "The highest number of attempts for each run.",
        ByDefault = "5 if the task has min_backoff or max_backoff",
        Default = RetryTime.UsualAttempts,
        StoresDefault = true,
    };

    public static readonly SecondsField MinBackoff = new("min_backoff", MinBackoffMsFieldNumber, 100, DayMs)
    {
        Doc = "The wait before the first retry.",
        Default = RetryTime.UsualMinBackoffMs,
        StoresDefault = true,
    };

    public static readonly SecondsField MaxBackoff =
        new("max_backoff", MaxBackoffMsFieldNumber, 100, DayMs, FieldRefusals.NotBelowMinBackoff)
        {
            Doc = "The longest wait before a retry.",
            Default = RetryTime.UsualMaxBackoffMs,
            StoresDefault = true,
        };

    public static readonly SecondsField RetryFor = new("for", RetryForMsFieldNumber, SecondMs, 30 * DayMs)
    {
        Doc = "In place of the other fields: xcron keeps trying for this long after the first attempt, and chooses "
            + "the waits itself. For type 1, the retries also end when the next run is due. After a lost contact, "
            + "one more attempt may come later.",
        ByDefault = "an hour for type 1, and default_retry_for for type 2",
    };

    public static readonly ObjectField Retry = new(
        "retry", FieldRefusals.Retry,
        MaxAttempts, MinBackoff, MaxBackoff, RetryFor)
    {
        Doc = "How a failed attempt is repeated: for a time, or a number of times with a wait that doubles.",
        IsAlwaysShown = true,
    };

    public static readonly SecondsField JobTimeout =
        new("timeout", AsyncTimeoutMsFieldNumber, SecondMs, 7 * DayMs)
        {
            Doc = "The time limit for the work, from the moment when the service accepts it.",
            IsRequired = true,
        };

    public static readonly SecondsField Heartbeat =
        new("heartbeat", AsyncHeartbeatMsFieldNumber, SecondMs, 7 * DayMs)
        {
            Doc = "The attempt fails if no report comes for this long. By default only timeout counts.",
        };

    public static readonly FlagField MustReport = new("must_report", AsyncMustReportFieldNumber, byDefault: false)
    {
        Doc = "Only a report makes a run a success. Any 2xx response other than 202 fails the run.",
        ByDefault = "true for a new task without expect and ok_status. An existing task keeps its value",
        ShownWith = JobTimeout,
    };

    public static readonly ObjectField Async =
        new("async", FieldRefusals.Async, JobTimeout, Heartbeat, MustReport)
        {
            Doc = "Makes runs long jobs: the service responds with 202, and reports the outcome with reportRun.",
        };

    public static readonly IntegerField KeepRuns = new("keep_runs", KeepRunsFieldNumber, 1, RunHistory.MaxKept)
    {
        Doc = "How many runs the task remembers.",
        Default = EncodedDefinition.DefaultKeptRuns,
    };

    public static readonly TagsField Tags = new("tags", TagsFieldNumber, most: 16) { Doc = "To filter tasks by." };

    public static readonly FlagField Paused = new("paused", PausedFieldNumber, byDefault: false)
    {
        Doc = "Creates the task paused.",
        NotInUpdate = GuessRefusals.UsePause,
    };

    public static readonly ChoiceField IfExists = new("if_exists", TaskField.NotStored, "error", "replace")
    {
        Doc = "What a create does if a different task has the name.",
        NotInUpdate = TaskRefusals.OptionOfCreate,
    };

    public static readonly ChoiceField IfPast = new("if_past", TaskField.NotStored, "error", "run")
    {
        Doc = "For type 2: whether a time that has passed is refused, or runs at once with that scheduled time.",
        NotInUpdate = IfExists.NotInUpdate,
    };

    public static readonly TextField RenamedFrom = new("renamed_from", TaskField.NotStored, Names.Expected)
    {
        Holds = TextKind.Name,
        Doc = "Only in apply: the task with this name gets the new one, and keeps its id, its days, its followers and "
            + "the tasks that need it. It does nothing once that name is gone.",
        NotInUpdate = TaskRefusals.OptionOfApply,
        IsValid = Names.IsName,
        TakesNumber = true,
    };

    public static readonly FlagField DryRun = new("dry_run", TaskField.NotStored, byDefault: false)
    {
        Doc = "For createTask and updateTask: changes nothing, and returns the changes and warnings of the real call.",
    };

    public static readonly FlagField Rewind = new("rewind", TaskField.NotStored, byDefault: false)
    {
        Doc = "After a clock was ahead: the chain forgets the runs that it has sent early, and plans from now.",
        IsOnlyInUpdate = true,
    };

    public static readonly TextField IfRevision = new("if_revision", TaskField.NotStored, FieldRefusals.Revision)
    {
        Doc = "The update is refused if the task has been edited since queryTask gave this revision.",
        IsOnlyInUpdate = true,
    };

    public static readonly TextField TaskId = new("task_id", TaskField.NotStored, Names.ExpectedId)
    {
        Holds = TextKind.TaskId,
        Doc = "The task to change. You can also identify it by name, which is then not changed.",
        IsOnlyInUpdate = true,
        TakesNumber = true,
    };

    /// <summary>The fields of the task's own object, in the order in which they are shown.</summary>
    public static readonly FieldGroup Task = new(
        "",
        [
            Type,
            Format,
            Callback,
            Name,
            Title,
            Set,
            Timezone,
            Misfire,
            Overlap,
            Deadline,
            Jitter,
            StartAt,
            EndAt,
            MaxRuns,
            Calendar,
            DayOff,
            WorkingDays,
            DoneWithin,
            OnlyLatest,
            InOrder,
            Needs,
            Alert,
            Queue,
            Retry,
            Async,
            KeepRuns,
            Tags,
            Paused,
            IfExists,
            IfPast,
            RenamedFrom,
            DryRun,
            Rewind,
            IfRevision,
            TaskId,
        ]);

    /// <summary>All fields, also those inside of objects. Do not modify the array.</summary>
    public static readonly TaskField[] All = WithIndexes([.. Task.Flatten()]);

    private static TaskField[] WithIndexes(TaskField[] fields)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(fields.Length, TaskDraft.MaxFields);
        for (var index = 0; index < fields.Length; index++)
            fields[index].Index = index;
        return fields;
    }
}
