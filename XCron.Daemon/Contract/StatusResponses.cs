using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>The data of status.</summary>
internal sealed record StatusResponse
{
    [Description("Whether there is no problem.")]
    public required bool Ok { get; init; }

    [Description("What needs a person: first the nodes, then the tasks. A consequence follows its cause.")]
    public required IEnumerable<Finding> Problems { get; init; }

    [Description("What is worth knowing, but can be right.")]
    public required IEnumerable<Finding> Notices { get; init; }
}

/// <summary>A problem or a notice. The declaration of its kind says which fields it has.</summary>
[Schema("Finding")]
internal sealed record Finding : IExplained
{
    [Description("Such as node_down, or the kind of an incident. Later versions add kinds.")]
    [OneOf(ValueSet.ProblemKind)]
    public required string Kind { get; init; }

    [Description("Up to three lines: what happened, the details, and what to do. In the language of Accept-Language.")]
    public string? Message { get; init; }

    [Description(MessageParts.Description)]
    public MessageParts? Parts { get; init; }

    [Description("What to do.")]
    public NextStep? Next { get; init; }

    [Description(OtherActions.Description)]
    public IReadOnlyList<NextStep>? Actions { get; init; }

    [Description("The kind of the problem that causes this one. It is then no problem of its own.")]
    [OneOf(ValueSet.ProblemKind)]
    public string? CausedBy { get; init; }

    [Description("The node, task, queue, calendar, family or alert address that it is about.")]
    public string? Name { get; init; }

    [Description("The family, if it is about one.")]
    public string? Family { get; init; }

    [Description("In place of family, if the item joins several: the value for the filter match.")]
    public string? Match { get; init; }

    [Description("It is 1 if family or match is of periodic tasks. A filter then needs this type too.")]
    public int? Type { get; init; }

    [Description("Whether it only counts what the other items of its kind have no place for.")]
    public bool Rest { get; init; }

    [Description("For tasks and families: why the latest attempt failed, or why the run was skipped. It is left out "
        + "if there are several causes.")]
    public string? Error { get; init; }

    [Description(ResponseTexts.ErrorText)]
    public string? ErrorText { get; init; }

    [Description("For runs that have failed or are retrying: up to five causes, the largest first.")]
    public IReadOnlyList<FailureCause>? Causes { get; init; }

    [Description(FailureCause.OthersDescription)]
    public long OtherCauses { get; init; }

    [Description("For runs_retrying: the beginning of the service's response to a recent attempt.")]
    public string? Answer { get; init; }

    [Description("For a notice: whether its tasks have \"alert\": false.")]
    public bool WithoutAlert { get; init; }

    [Description("For runs_retrying: whether xcron holds retries back, to spare the service.")]
    public bool Sparing { get; init; }

    [Description("For runs_retrying: whether most recent attempts at their endpoint have succeeded.")]
    public bool ServiceWorks { get; init; }

    [Description("For runs_retrying: whether the service works, and the runs only wait for their next attempt.")]
    public bool CatchingUp { get; init; }

    [Description("For runs_retrying: whether the error is of an attempt at an earlier URL, and not at endpoint.")]
    public bool UrlChanged { get; init; }

    [Description("For runs_paused: whether their pause also holds tasks that the item does not count.")]
    public bool PausedWithOthers { get; init; }

    [Description("For runs_paused: when they were paused, if one call has paused them all.")]
    public Moment? PauseTime { get; init; }

    [Description("For runs_paused: whether they have waited for too long, or their deadline is in danger. For "
        + "queue_backlog: whether runs will miss their deadline.")]
    public bool RunningOut { get; init; }

    [Description("For queue_backlog: about how many runs will miss their deadline at the recent rate. For "
        + "runs_paused: how many have a deadline that is in danger.")]
    public long AtRisk { get; init; }

    [Description("For queue_backlog: whether all slots are taken, and xcron cannot tell when one will be free. The "
        + "runs in at_risk may then still be in time.")]
    public bool Stalled { get; init; }

    [Description("For runs that were not sent before their deadline: their queue, if all have the same.")]
    public string? Queue { get; init; }

    [Description("For link_broken: the node that cannot be reached.")]
    public string? Peer { get; init; }

    [Description("For runs_retrying and runs_waiting: the URL of one of the runs, without its query and with * for "
        + "ids. For runs_late: the host whose slots are all taken, if most late runs wait for it.")]
    public string? Endpoint { get; init; }

    [Description("The cause or error, the names of settings, or a number.")]
    public string? Detail { get; init; }

    [Description("For disk_nearly_full: how much of the disk is free. For memory_nearly_full: how much is in use.")]
    public double? Percent { get; init; }

    [Description("For memory_nearly_full: the tasks that use most.")]
    public IReadOnlyList<MemoryShare>? Shares { get; init; }

    [Description("For runs_late: how late the oldest run is.")]
    public long? Seconds { get; init; }

    [Description("For calendar_ending: whether it has no weekdays, so that its tasks stop at its end.")]
    public bool? StopsTasks { get; init; }

    [Description("The path of the console's page for it, such as cluster or queues.")]
    public string? Page { get; init; }

    [Description("When it began.")]
    public Moment? Since { get; init; }

    [Description("When an outage has ended, a certificate ends, the last backup of lost tasks was made, "
        + "the last failed task was removed, a pause ends, a backlog is expected to end, or a task stops waiting for "
        + "a call.")]
    public Moment? Until { get; init; }

    [Description("For certificate_expiring: whether until has passed. For calendar_ending: whether it has run out.")]
    public bool Expired { get; init; }

    [Description("How many tasks, times or runs it is about.")]
    public long Count { get; init; }

    [Description("Whether there may be more than count.")]
    public bool More { get; init; }

    [Description("The first tasks that it is about.")]
    public IEnumerable<FoundTask>? Tasks { get; init; }

    [Description("For times_waiting: the run that blocks the others.")]
    public TaskTime? WaitsFor { get; init; }

    [Description("For runs_outstanding, runs_unresolved, tasks_failing and runs_expired: the run to begin with.")]
    public TaskTime? Run { get; init; }

    [Description("For backfill_stopped: that backfill.")]
    public BackfillProgress? Backfill { get; init; }

    /// <summary>If several problems have the kind in CausedBy, the cause is the problem about this task.</summary>
    internal string? CauseTaskId { get; init; }

    /// <summary>The name of that task, because a problem about a family does not list all its tasks.</summary>
    internal string? CauseTaskName { get; init; }

    /// <summary>Whether it is about a family or the rest. A run that it has is then only an example.</summary>
    internal bool IsOfMany => Rest || (Family ?? Match) is not null;

    /// <summary>The family, even if only one task is concerned, so that a second task joins the incident.</summary>
    internal string? FamilyKey { get; init; }

    /// <summary>Whether the family, used as a pattern, selects the same tasks in this state.</summary>
    internal bool MatchSelectsSame { get; init; }

    internal Severity Severity { get; init; }

    /// <summary>
    /// For kinds that a pause suspends: all runs that are not done and not paused, even if Count leaves some out.
    /// </summary>
    internal long? ActiveCount { get; init; }

    /// <summary>How many of the counted runs are a reason for an alert, if not all are.</summary>
    internal long? ProblemCount { get; init; }

    /// <summary>The causes of these runs.</summary>
    internal IReadOnlyList<FailureCause>? ProblemCauses { get; init; }

    /// <summary>The id of the member that has the problem, for kinds that not only the watcher reports.</summary>
    internal ulong NodeId { get; init; }
}

/// <summary>The failures of a group that have one kind of error at one endpoint.</summary>
[Schema("FailureCause")]
internal sealed record FailureCause
{
    public const string OthersDescription = "How many have a cause that is not listed in causes.";

    [Description("The error of the latest of them.")]
    public required string Error { get; init; }

    [Description(ResponseTexts.ErrorKind)]
    public required string ErrorKind { get; init; }

    [Description(ResponseTexts.ErrorText)]
    public string? ErrorText { get; init; }

    [Description("Their URL, without its query and with * for ids. Over three paths of a host count as one, /*. "
        + "It is left out if their tasks have got another URL since.")]
    public string? Endpoint { get; init; }

    [Description("How many tasks have this cause.")]
    public required long Count { get; init; }
}

/// <summary>What to do about a problem.</summary>
[Schema("NextStep")]
internal sealed record NextStep
{
    [Description("Such as retry, resume or fix_service. Later versions add actions.")]
    public required string Action { get; init; }

    [Description("The same in words. In actions: its consequence.")]
    public string? Text { get; init; }

    [Description("What to type, if there is a command.")]
    public string? Command { get; init; }

    [Description("For an action on several one-time tasks: the fields of changeTasks that select them.")]
    public ActionFilter? Filter { get; init; }
}

[Schema("ActionFilter")]
internal sealed record ActionFilter
{
    [Description("The family of the tasks, such as order/*/cancel.")]
    public string? Family { get; init; }

    [Description("A pattern of their names, where * is any text without a /.")]
    public string? Match { get; init; }

    [Description("Their state, such as failed or retrying.")]
    public string? State { get; init; }

    [Description("It is failed if their last run has failed.")]
    public string? LastRun { get; init; }

    [Description("Who has paused them, such as restore.")]
    public string? PausedBy { get; init; }

    [Description("It is 1 if they are periodic.")]
    public int Type { get; init; }

    [Description("Their ids.")]
    public IReadOnlyList<string>? TaskIds { get; init; }

    [Description("True if the retry must also send runs that the service may have done.")]
    public bool IncludeUnknown { get; init; }
}

/// <summary>The values of <see cref="NextStep.Action"/>. Scripts use these, so they never change.</summary>
internal static class NextActions
{
    public const string Retry = "retry";
    public const string Verify = "verify";
    public const string Dismiss = "dismiss";
    public const string Resume = "resume";
    public const string ResumeQueue = "resume_queue";
    public const string FixService = "fix_service";
    public const string CheckWorker = "check_worker";
    public const string Wait = "wait";
    public const string Inspect = "inspect";
    public const string CreateTask = "create_task";
    public const string AskOwner = "ask_owner";
    public const string ContinueBackfill = "continue_backfill";
    public const string Rewind = "rewind";
    public const string Restore = "restore";
    public const string FixNode = "fix_node";
    public const string Configure = "configure";
    public const string FreeSpace = "free_space";
    public const string RenewCertificate = "renew_certificate";
}

/// <summary>The values that only a list of actions has.</summary>
internal static class OtherActions
{
    public const string Description =
        "What a person can do about it, such as retry, try_now, dismiss, resume, retry_all, dismiss_all or resume_all. "
        + "Each reaches only the runs that the item counts. xcron advises only the one in next.";

    public const string TryNow = "try_now";
    public const string RetryAll = "retry_all";
    public const string DismissAll = "dismiss_all";
    public const string ResumeAll = "resume_all";
}

/// <summary>The data of acceptLoss.</summary>
internal sealed record AcceptLossResponse
{
    [Description("The cluster whose loss is accepted.")]
    public required string Cluster { get; init; }
}

internal sealed record FoundTask
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description("The task's title.")]
    public string? Title { get; init; }

    [Description("What the task needs or follows, or the note of its pause.")]
    public string? Detail { get; init; }

    [Description("Since when it has been paused or held back.")]
    public Moment? Since { get; init; }
}

internal sealed record MemoryShare
{
    [Description("The beginning of the names. Null for tasks without a name.")]
    public required string? Prefix { get; init; }

    [Description("Their part of the memory of all tasks.")]
    public required int Percent { get; init; }
}
