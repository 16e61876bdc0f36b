namespace XCron.Daemon.State;

/// <summary>
/// The outcomes of commands, as the applier returns them for a whole command or for one of its items. Each comment
/// begins with the commands that can get the code. Codes from 1000 on are also error codes of the API.
/// </summary>
internal static class ResultCode
{
    public const int Ok = 0;

    /// <summary>ImportTasks: another task has this id.</summary>
    public const int IdTaken = 2;

    /// <summary>ResumeTask, UpdateTask, WatchDebts: the record has changed since it was read. Read it again.</summary>
    public const int Changed = 4;

    /// <summary>RunTask: the task has no owner at the moment, so no node can make the attempt.</summary>
    public const int NoOwner = 5;

    /// <summary>ResumeTask: the task is not paused.</summary>
    public const int NotPaused = 6;

    /// <summary>PauseTask: the task has no future due time.</summary>
    public const int NothingToPause = 8;

    /// <summary>RunTask, Restore: an attempt is in progress, and no other may overlap or replace it.</summary>
    public const int RunGoingOn = 9;

    /// <summary>RunTask: the task already has the highest number of open runs.</summary>
    public const int TooManyRuns = 10;

    /// <summary>UpdateTask: the time of the one-time task has come and can no longer change.</summary>
    public const int TimeIsOver = 11;

    /// <summary>RunTask: the schedule has yet to run this time.</summary>
    public const int StillDue = 12;

    /// <summary>RunTask, CancelRun, ReportRun: the task has no such run, or has forgotten it.</summary>
    public const int UnknownRun = 13;

    /// <summary>ImportTasks: the same task already exists.</summary>
    public const int Unchanged = 15;

    /// <summary>CreateTasks, ImportTasks, UpdateTask, DeleteQueue: the queue does not exist.</summary>
    public const int NoSuchQueue = 16;

    /// <summary>DeleteQueue: the queue still has tasks.</summary>
    public const int QueueInUse = 17;

    /// <summary>SetQueue: there is already the highest number of queues.</summary>
    public const int TooManyQueues = 18;

    /// <summary>ReportRun: the worker should stop, because its run or its attempt is over.</summary>
    public const int Stop = 30;

    /// <summary>ReportRun: the run has succeeded and cannot fail any more.</summary>
    public const int AlreadyOk = 31;

    /// <summary>CancelRun: the run has already ended.</summary>
    public const int RunIsOver = 32;

    /// <summary>DeleteTask: a worker has a run of the task.</summary>
    public const int JobAtWork = 33;

    /// <summary>DeleteTask, UpdateTask: other tasks follow this one by its name.</summary>
    public const int HasFollowers = 34;

    /// <summary>CreateTasks, UpdateTask: no task has the name after @after.</summary>
    public const int NoPredecessor = 35;

    /// <summary>CreateTasks, UpdateTask, Restore: the task would follow itself.</summary>
    public const int Cycle = 36;

    /// <summary>CreateTasks, UpdateTask: the predecessor already has the highest number of followers.</summary>
    public const int TooManyFollowers = 37;

    /// <summary>Restore: a task that runs after this one in the file is not there.</summary>
    public const int FollowerMissing = 38;

    /// <summary>RetryRun: the run was skipped, or the task has forgotten it or never had it.</summary>
    public const int NothingToRetry = 39;

    /// <summary>DismissRun: the task is not watched, and has no run to dismiss.</summary>
    public const int NotWatched = 40;

    /// <summary>RetryRun and RunTask with unless_settled: the time has succeeded or was dismissed.</summary>
    public const int Settled = 41;

    /// <summary>RunTask, UpdateTask: the task has in_order, and an earlier time is not settled.</summary>
    public const int EarlierTimeOpen = 42;

    /// <summary>
    /// CreateTasks, UpdateTask, DeleteTask: the change breaks a rule of in_order or needs. See <c>OrderCheck</c>.
    /// </summary>
    public const int BreaksOrder = 45;

    /// <summary>UpdateTask: in_order cannot begin while a time that owes nothing has yet to be sent.</summary>
    public const int SettledTimeToCome = 46;

    /// <summary>RunTask, RetryRun: the run had a body of its own, which the task can no longer send.</summary>
    public const int BodyForgotten = 47;

    /// <summary>RunTask with a body: the task is a one-time task, or has the method GET.</summary>
    public const int TakesNoBody = 48;

    /// <summary>UpdateTask: the method cannot become GET while a run with a body of its own is open.</summary>
    public const int BodyStillNeeded = 49;

    /// <summary>CreateTasks, UpdateTask, Restore, DeleteCalendar: the calendar does not exist.</summary>
    public const int NoSuchCalendar = 50;

    /// <summary>DeleteCalendar: the calendar still has tasks.</summary>
    public const int CalendarInUse = 51;

    /// <summary>SetCalendar, Restore: there is already the highest number of calendars.</summary>
    public const int TooManyCalendars = 52;

    /// <summary>
    /// CreateTasks: the time is past. A task with this name may have run for it, and been removed since.
    /// </summary>
    public const int MayHaveRun = 53;

    /// <summary>The command would get in the way of a backfill that has not ended.</summary>
    public const int InBackfill = 54;

    /// <summary>RunTask: the task has retry.for, and its run is still open.</summary>
    public const int StillRetrying = 55;

    /// <summary>RunTask: the task has retry.for, and its time has come. The run has not begun.</summary>
    public const int WaitsForService = 56;

    /// <summary>RunTask: a run waits for its retry, and the new one would do the same work.</summary>
    public const int RetryWaits = 57;

    /// <summary>RunTask: the task may have forgotten a run that the same plan has started.</summary>
    public const int PlanForgotten = 58;

    /// <summary>Restore: another task that must be written together with this one was refused.</summary>
    public const int ChainRefused = 60;

    /// <summary>CreateTasks, ImportTasks: the id is not positive, or the definition is invalid.</summary>
    public const int Invalid = 1000;

    public const int UnknownTask = 1030;

    public const int NameTaken = 1040;
}
