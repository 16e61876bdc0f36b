namespace XCron.Client;

/// <summary>Options of a task. Those that you do not set have the server's default.</summary>
public sealed class XCronTaskOptions
{
    private readonly TimeSpan? _retryFor;

    // It changes only in a fresh copy.
    private XCronTaskOptions? _defaults;

    /// <summary>A name for people: one line of up to 200 characters in any language.</summary>
    public string? Title { get; init; }

    /// <summary>
    /// Whether the task replaces a different one with its name. A task that is waiting is updated, and one that has
    /// finished makes way for a new one. While a one-time task runs, the call fails with code 1040. With
    /// <see cref="XCronClient.ScheduleAfterAsync"/>, each call starts the delay again, so repeating it can cause a
    /// second run.
    /// </summary>
    public bool Replace { get; init; }

    /// <summary>
    /// How long the handler may work on an attempt: 0.1 to 1800 seconds. The default is 2 minutes for a one-time task,
    /// and 30 seconds for a long job. A periodic task has 10 minutes.
    /// </summary>
    public TimeSpan? Timeout { get => field ?? _defaults?.Timeout; init; }

    /// <summary>
    /// xcron keeps trying for this long after the first attempt, from 1 second to 30 days. It chooses the pace itself,
    /// and spares a service that is in trouble. The default is 24 hours for a one-time task, and 1 hour for a periodic
    /// one. It replaces the attempts of a job, and cannot be combined with <see cref="MaxAttempts"/> or a backoff.
    /// </summary>
    public TimeSpan? RetryFor
    {
        get => _retryFor ?? (CountsAttempts ? null : _defaults?.RetryFor);
        init => _retryFor = value;
    }

    /// <summary>
    /// The number of attempts, including the first one, in place of <see cref="RetryFor"/>: 1 to 100. With 1, a run is
    /// sent at most once, even if a server dies. If you set only a backoff, it is 5, or 30 for a job.
    /// </summary>
    public int? MaxAttempts { get => field ?? RetryDefaults?.MaxAttempts; init; }

    /// <summary>
    /// The wait before the second attempt. It doubles for each further attempt. The default is 1 second.
    /// </summary>
    public TimeSpan? MinBackoff { get => field ?? RetryDefaults?.MinBackoff; init; }

    /// <summary>
    /// The longest wait between two attempts, including waits by <see cref="XCronOutcome.TryAgainAfter(TimeSpan)"/>.
    /// The default is 300 seconds.
    /// </summary>
    public TimeSpan? MaxBackoff { get => field ?? RetryDefaults?.MaxBackoff; init; }

    /// <summary>
    /// A run is skipped if it cannot start within this time. With <see cref="RetryFor"/>, no retry begins later either.
    /// By default, no run is skipped.
    /// </summary>
    public TimeSpan? Deadline { get; init; }

    /// <summary>
    /// The IANA time zone of a cron expression, such as <c>Asia/Shanghai</c>. The default is the server's
    /// <c>default_timezone</c>.
    /// </summary>
    public string? TimeZone { get; init; }

    /// <summary>
    /// For periodic tasks: what happens to runs that were missed, for example because no server was up.
    /// </summary>
    public XCronMisfire Misfire { get; init; }

    /// <summary>For periodic tasks: what happens if a run is due and the previous one has not ended.</summary>
    public XCronOverlap Overlap { get; init; }

    /// <summary>
    /// The queue whose limits apply to the task's callbacks. It must exist. The default is <c>default</c>, which has no
    /// limits.
    /// </summary>
    public string? Queue { get => field ?? _defaults?.Queue; init; }

    /// <summary>Extra headers of the callback.</summary>
    public IReadOnlyDictionary<string, string>? Headers { get => field ?? _defaults?.Headers; init; }

    /// <summary>Up to 16 tags, by which you can find the task in the console.</summary>
    public IReadOnlyDictionary<string, string>? Tags { get => field ?? _defaults?.Tags; init; }

    /// <summary>
    /// Makes the runs long jobs, whose work can take this long: 1 second to 7 days. Map their handler with
    /// <see cref="XCronCallbacks.AsLongJob"/>.
    /// </summary>
    public TimeSpan? JobTimeout { get => field ?? _defaults?.JobTimeout; init; }

    /// <summary>
    /// For long jobs: the attempt fails if no report comes for this long, at least 1 second. Without it, xcron notices
    /// the death of your application only at the end of <see cref="JobTimeout"/>.
    /// </summary>
    public TimeSpan? JobHeartbeat { get => field ?? _defaults?.JobHeartbeat; init; }

    /// <summary>
    /// For long jobs: only a report makes a run a success, so the 200 of a login page does not. The handler must be a
    /// long job, and the task cannot have <see cref="OkStatus"/> or <see cref="Expect"/>. Without those, the default
    /// is true for a new task. A task that exists keeps what it has.
    /// </summary>
    public bool? MustReport { get => field ?? _defaults?.MustReport; init; }

    /// <summary>
    /// For one-time tasks: if the time has passed, the task runs at once and is not refused. <see cref="Deadline"/>
    /// still applies, and a time older than the server's <c>completed_retention</c> is still refused.
    /// </summary>
    public bool RunIfPast { get; init; }

    /// <summary>
    /// For a job or a task of a set: its former name. That task is renamed, and keeps its id and its days, so no day is
    /// done twice. It does nothing once that name is gone.
    /// </summary>
    public string? RenamedFrom { get; init; }

    /// <summary>
    /// The fields that a 2xx response must have to count as a success, such as <c>new { code = 0 }</c>. It is
    /// serialized like the body. A string is the whole text of the response, such as <c>"OK"</c>. It does not
    /// apply to the 202 of a long job.
    /// </summary>
    public object? Expect { get; init; }

    /// <summary>How many runs the task remembers: 1 to 2000. The default is 20.</summary>
    public int? KeepRuns { get; init; }

    /// <summary>
    /// For periodic tasks: the name of the calendar on whose working days the task runs, in its
    /// <see cref="TimeZone"/>. Create it first with <see cref="XCronClient.SetCalendarAsync"/>.
    /// </summary>
    public string? Calendar { get; init; }

    /// <summary>
    /// With <see cref="Calendar"/>: what happens to a run that is due on a day off. By default it is skipped. If some
    /// month would then have no run, xcron refuses the task until you set this.
    /// </summary>
    public XCronDayOff DayOff { get => ChosenDayOff ?? XCronDayOff.Skip; init => ChosenDayOff = value; }

    /// <summary>
    /// With <see cref="Calendar"/>: the task runs only on these working days of each month. 1 is the first and -1 the
    /// last. The day fields of the cron expression must be <c>*</c>.
    /// </summary>
    public IReadOnlyList<int>? WorkingDays { get; init; }

    /// <summary>
    /// For a cron expression or <c>@every</c>: a due time that has not succeeded this much later is outstanding, and
    /// xcron sends an alert. 1 second to 31 days. Followers inherit it.
    /// </summary>
    public TimeSpan? DoneWithin { get; init; }

    /// <summary>For periodic tasks: a success makes up for all earlier times.</summary>
    public bool OnlyLatest { get; init; }

    /// <summary>
    /// A due time starts only when all earlier ones have succeeded or were dismissed, and is retried until it succeeds.
    /// The task must have <see cref="DoneWithin"/>, or follow a task in order.
    /// </summary>
    public bool InOrder { get; init; }

    /// <summary>
    /// With <see cref="InOrder"/>: the names of up to 16 tasks that have or inherit <see cref="DoneWithin"/>. A run
    /// waits for all their due times up to its own. Create them first, or in the same <see cref="XCronTaskSet"/>.
    /// </summary>
    public IReadOnlyList<string>? Needs { get; init; }

    /// <summary>Whether xcron sends alerts about the task. The default is true.</summary>
    public bool? Alert { get => field ?? _defaults?.Alert; init; }

    /// <summary>Delays each run by a part of this time, which is at most an hour.</summary>
    public TimeSpan? Jitter { get; init; }

    /// <summary>For periodic tasks: no run is due before this time.</summary>
    public DateTimeOffset? StartAt { get; init; }

    /// <summary>For periodic tasks: no run is due after this time.</summary>
    public DateTimeOffset? EndAt { get; init; }

    /// <summary>For periodic tasks: the task is completed after this many runs.</summary>
    public int? MaxRuns { get; init; }

    /// <summary>Whether a new task starts out paused. In an apply, it also pauses a task that exists.</summary>
    public bool Paused { get; init; }

    /// <summary>For periodic tasks: the <see cref="XCronTaskSet"/> that it belongs to. An apply sets it.</summary>
    public string? Set { get; init; }

    /// <summary>POST, which is the default, PUT, PATCH, DELETE or GET. GET has no body.</summary>
    public HttpMethod? Method { get => field ?? _defaults?.Method; init; }

    /// <summary>
    /// A text to send instead of a JSON body. For a form or XML, set <c>Content-Type</c> in <see cref="Headers"/>.
    /// </summary>
    public string? Text { get; init; }

    /// <summary>Statuses from 300 to 499 that mean success too. xcron follows no redirect.</summary>
    public IReadOnlyList<int>? OkStatus { get; init; }

    /// <summary>Null if <see cref="DayOff"/> was not set.</summary>
    internal XCronDayOff? ChosenDayOff { get; private init; }

    /// <summary>Whether the retries are limited by a number of attempts, and not by a time.</summary>
    internal bool CountsAttempts => MaxAttempts is not null || MinBackoff is not null || MaxBackoff is not null;

    private XCronTaskOptions? RetryDefaults => _retryFor is null ? _defaults : null;

    /// <summary>Returns a copy that takes what it lacks for its callback and its retries from other options.</summary>
    internal XCronTaskOptions Or(XCronTaskOptions defaults)
    {
        var copy = (XCronTaskOptions)MemberwiseClone();
        copy._defaults = _defaults?.Or(defaults) ?? defaults;
        return copy;
    }
}

/// <summary>What happens to a run that is due on a day off.</summary>
public enum XCronDayOff
{
    /// <summary>The run is left out.</summary>
    Skip,

    /// <summary>The run moves to the same time of the next working day.</summary>
    Next,

    /// <summary>The run moves to the same time of the previous working day.</summary>
    Previous,
}

/// <summary>What happens to missed runs.</summary>
public enum XCronMisfire
{
    /// <summary>The latest missed run starts as soon as possible, and the others are skipped.</summary>
    FireOnce,

    /// <summary>All missed runs are skipped.</summary>
    Skip,

    /// <summary>All missed runs start, one after another, but no more than the last 1000.</summary>
    FireAll,
}

/// <summary>What happens if a run is due and the previous one has not ended.</summary>
public enum XCronOverlap
{
    /// <summary>The new run waits until the previous one has ended. Only one run can wait.</summary>
    Queue,

    /// <summary>The new run is skipped.</summary>
    Skip,

    /// <summary>Both run at the same time.</summary>
    Allow,
}
