namespace XCron.Client;

/// <summary>
/// Schedules and manages tasks. Every task has a name, and repeating a call with the same name does not create a second
/// task. So the client repeats calls that get no response, and you can safely do the same. Thread-safe.
/// </summary>
/// <remarks>
/// A call that fails throws an <see cref="XCronException"/>. A <c>note</c> has up to 200 characters, and goes to the
/// journal of the cluster. In tests, use <see cref="Testing.FakeXCronClient"/>.
/// </remarks>
public interface IXCronClient
{
    /// <summary>
    /// Returns a client whose changes carry this note, unless a call has its own. Use it for the calls that take no
    /// <c>note</c>, such as <see cref="DeleteAsync"/>. The original client does not get the note.
    /// </summary>
    IXCronClient WithNote(string? note);

    /// <summary>Calls <paramref name="path"/> once, at the given time, rounded up to a full second.</summary>
    /// <param name="name">A unique name, such as <c>order/1001/cancel</c>, with 1 to 128 characters of
    /// <c>A-Za-z0-9._:/-</c>. If the same task already exists under this name, nothing changes. If a different one
    /// exists, the call fails with code 1040, unless you set <see cref="XCronTaskOptions.Replace"/>.</param>
    /// <param name="at">The time, which can be at most 5 seconds in the past without <c>RunIfPast</c>.</param>
    /// <param name="path">Added to <see cref="XCronOptions.CallbackUrl"/>; or an absolute URL; or the name of a job
    /// from <see cref="XCronCallbacks.AsJob"/>.</param>
    /// <param name="body">The body, which is serialized with the JSON options of minimal APIs. It must result in a JSON
    /// object. Null: <c>{}</c>.</param>
    /// <param name="options">null: the server's defaults.</param>
    /// <param name="cancellationToken">Cancels the wait. The task may have been created anyway.</param>
    /// <returns>The id of the task. The task is on disk on a majority of the servers.</returns>
    /// <exception cref="XCronException">The server refused the task, or none answered in time.</exception>
    Task<string> ScheduleAtAsync(
        string name,
        DateTimeOffset at,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default);

    /// <summary>Calls <paramref name="path"/> once, after a delay. Zero means now.</summary>
    /// <remarks>
    /// With <see cref="XCronTaskOptions.Replace"/>, the client does not repeat a call that a server may have received.
    /// </remarks>
    /// <inheritdoc cref="ScheduleAtAsync"/>
    Task<string> ScheduleAfterAsync(
        string name,
        TimeSpan delay,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Calls <paramref name="path"/> periodically. If the task exists, its schedule, body and options are updated, so
    /// you can call this each time your application starts.
    /// </summary>
    /// <remarks>
    /// An option that you leave out gets its default, except for those that this method has never reset:
    /// <c>Method</c>, <c>Jitter</c>, <c>StartAt</c>, <c>EndAt</c>, <c>MaxRuns</c> and <c>Alert</c>.
    /// <see cref="ScheduleAsync"/> and <see cref="ApplyAsync"/> reset them too.
    /// </remarks>
    /// <param name="name">A unique name, with 1 to 128 characters of <c>A-Za-z0-9._:/-</c>.</param>
    /// <param name="cron">A cron expression such as <c>0 1 * * *</c> or <c>@every 1h30m</c>. Or
    /// <c>@after settlement</c>, to run when a run of the task with this name has succeeded. Or <c>@delay 10s</c>, to
    /// run this long after the previous run has ended.</param>
    /// <param name="path">Added to <see cref="XCronOptions.CallbackUrl"/>; or an absolute URL; or the name of a job
    /// from <see cref="XCronCallbacks.AsJob"/>.</param>
    /// <param name="body">The body of each callback, as in <see cref="ScheduleAtAsync"/>.</param>
    /// <param name="options">null: the server's defaults.</param>
    /// <param name="cancellationToken">Cancels the wait. The task may have been created or changed anyway.</param>
    /// <returns>The task's id.</returns>
    /// <exception cref="XCronException">The server refused the task, or none answered in time.</exception>
    Task<string> ScheduleCronAsync(
        string name,
        string cron,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Schedules a task like the three methods before it, and returns the warnings of the server too.
    /// </summary>
    Task<XCronScheduled> ScheduleAsync(
        XCronTask task, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Schedules any number of tasks, up to 1000 in each request. The results are in the order of the tasks. A task
    /// that is refused has an <see cref="XCronScheduled.Error"/>, and does not stop the others. After an exception, a
    /// part of the tasks may exist.
    /// </summary>
    Task<IReadOnlyList<XCronScheduled>> ScheduleManyAsync(
        IEnumerable<XCronTask> tasks, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Makes the cluster match a set of periodic tasks. It changes everything or nothing. A task that an operator has
    /// paused stays paused. At the start of an application, use <see cref="XCronServices.DeclareXCron"/> instead, which
    /// does not wait for xcron.
    /// </summary>
    Task<XCronApplied> ApplyAsync(
        XCronTaskSet taskSet, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>Returns the task, or null if there is none. A finished task is removed after a day.</summary>
    Task<XCronStoredTask?> QueryAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Returns the tasks that match, in the order of their ids. Pages are fetched as you read.</summary>
    IAsyncEnumerable<XCronStoredTask> ListAsync(
        XCronTaskFilter? filter = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the runs that match and that xcron remembers: those in progress, and then the others from new to old.
    /// Pages are fetched as you read.
    /// </summary>
    IAsyncEnumerable<XCronStoredRun> ListRunsAsync(
        XCronRunFilter? filter = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns what has become of runs and tasks, newest first, also of tasks that are gone: each run that has ended,
    /// each dismissal, and each delete before a run. The servers keep 30 days by default.
    /// </summary>
    IAsyncEnumerable<XCronStoredRun> ListHistoryAsync(
        XCronRunFilter? filter = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Deletes the task if it exists. After that, no new attempt starts. An attempt that has already started continues.
    /// </summary>
    /// <exception cref="XCronException">Code 1040 if other tasks run after this one, or if a worker has one of its runs
    /// as a long job. No code if no server answered in time.</exception>
    Task DeleteAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Pauses a task. An attempt that has started continues. Retries wait for the resume.</summary>
    Task PauseAsync(string name, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Ends the pause of a task, if it is paused. <see cref="XCronTaskOptions.Misfire"/> decides about the times that
    /// it has missed.
    /// </summary>
    Task<XCronResumed> ResumeAsync(
        string name, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Pauses, resumes or deletes all tasks that match a filter, which must not be empty. A dry run only counts. If the
    /// client has to repeat the request, the counts are those of the last one.
    /// </summary>
    Task<XCronChanged> ChangeManyAsync(
        XCronAction action,
        XCronTaskFilter filter,
        bool dryRun = false,
        string? note = null,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Starts an extra run, or makes up for the run of a past scheduled time. Each time has only one run. Without a
    /// time, the client does not repeat a call that a server may have received. Fails with code 1040 for a one-time
    /// task that has yet to run, because its work would be done twice.
    /// </summary>
    Task<XCronStarted> RunAsync(
        string name,
        DateTimeOffset? scheduledTime = null,
        string? note = null,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Like <see cref="RunAsync"/>, but also for a one-time task that has yet to run. That task still runs at its own
    /// time, with another run id.
    /// </summary>
    Task<XCronStarted> RunExtraAsync(
        string name,
        DateTimeOffset? scheduledTime = null,
        string? note = null,
        CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(RunExtraAsync)}.");

    /// <summary>
    /// Starts an extra run with its own body: an object is sent as JSON, and a string as text. The run makes up for no
    /// scheduled time. The client does not repeat a call that a server may have received.
    /// </summary>
    Task<XCronStarted> RunWithBodyAsync(
        string name, object body, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Opens a failed or cancelled run again with its own id, so your idempotency key protects what it has done. Give
    /// the number of its last attempt, which makes the call safe to repeat. Without it, the client does not repeat a
    /// call that a server may have received.
    /// </summary>
    Task<XCronStarted> RetryRunAsync(
        string runId, int? attempt = null, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Does the work of a run a second time, with a new id and the same scheduled time. After a failure, use <see
    /// cref="RetryRunAsync"/> instead.
    /// </summary>
    Task<XCronStarted> RepeatRunAsync(
        string runId, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Ends a run, with no further attempt and no alert. The handler of a long job is cancelled after its next report,
    /// and the run keeps its slot until the handler has ended. A second call frees the slot at once. So the client does
    /// not repeat a call that a server may have received.
    /// </summary>
    /// <param name="runId">The <see cref="XCronRun.Id"/> of the run.</param>
    /// <param name="cancellationToken">Cancels the wait. The run may have been cancelled anyway.</param>
    /// <exception cref="XCronException">Code 1030 if xcron does not know the run, and 1040 if it has succeeded or
    /// failed. With code 1050 or no code, the run may have been cancelled.</exception>
    Task CancelRunAsync(string runId, CancellationToken cancellationToken = default);

    /// <summary>
    /// Says that a due time of a task needs no success any more. A task in order also stops retrying it. Such a task
    /// refuses during an attempt (<c>run_in_progress</c>), and if the time has had none (<c>skip_required</c>).
    /// </summary>
    Task<XCronDismissed> DismissAsync(
        string name,
        DateTimeOffset scheduledTime,
        string? note = null,
        CancellationToken cancellationToken = default);

    /// <summary>Dismisses all due times up to and including one, which can be in the future.</summary>
    Task<XCronDismissed> DismissUntilAsync(
        string name, DateTimeOffset until, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>Dismisses a time of a task in order, even if it has had no attempt. It is then never sent.</summary>
    Task<XCronDismissed> SkipAsync(
        string name,
        DateTimeOffset scheduledTime,
        string? note = null,
        CancellationToken cancellationToken = default);

    /// <summary>Skips all due times up to and including one, which can be in the future.</summary>
    Task<XCronDismissed> SkipUntilAsync(
        string name, DateTimeOffset until, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>Creates a queue, or replaces its limits. A paused queue stays paused.</summary>
    Task SetQueueAsync(XCronQueue queue, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>Returns all queues.</summary>
    Task<IReadOnlyList<XCronStoredQueue>> ListQueuesAsync(CancellationToken cancellationToken = default);

    /// <summary>Pauses a queue, which must exist. Callbacks in progress continue.</summary>
    Task PauseQueueAsync(string name, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>Ends the pause of a queue, which must exist.</summary>
    Task ResumeQueueAsync(string name, string? note = null, CancellationToken cancellationToken = default);

    /// <summary>Deletes the queue if it exists. Fails with code 1040 if it has tasks.</summary>
    Task DeleteQueueAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>
    /// Creates a calendar, or replaces all of the one with its name. After that, no run starts by the old one. You can
    /// call this each time your application starts.
    /// </summary>
    /// <exception cref="XCronException">The server refused the calendar, or none answered in time.</exception>
    Task SetCalendarAsync(XCronCalendar calendar, CancellationToken cancellationToken = default);

    /// <summary>Returns all calendars, sorted by name.</summary>
    /// <exception cref="XCronException">No server answered in time.</exception>
    Task<IReadOnlyList<XCronCalendar>> ListCalendarsAsync(CancellationToken cancellationToken = default);

    /// <summary>Deletes the calendar if it exists.</summary>
    /// <exception cref="XCronException">Code 1040 if a task uses it. No code if no server answered in time.</exception>
    Task DeleteCalendarAsync(string name, CancellationToken cancellationToken = default);
}
