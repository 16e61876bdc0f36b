namespace XCron.Daemon.State;

/// <summary>
/// Every rule that a release has added or changed. Code asks <c>version.Has(Rule.X)</c>, and each comment here says
/// what holds from that version on. Until the cluster has the version, nodes propose and apply commands in the former
/// way, because older members do so too. Old log entries replay in the former way for ever.
/// <para>
/// An incident is a problem about which alerts are sent. The journal records who has changed what. The log of failures
/// is the cluster's list of failed runs.
/// </para>
/// </summary>
/// <param name="Since">The first cluster version with this rule.</param>
internal readonly record struct Rule(ClusterVersion Since)
{
    /// <summary>One log entry can hold several changes: apply, changeTasks and if_exists.</summary>
    public static Rule Batches => new(ClusterVersion.V03);

    /// <summary>Times and expressions can have forms that 0.2 cannot read.</summary>
    public static Rule MoreFormats => new(ClusterVersion.V03);

    /// <summary>An import carries the whole state of a task.</summary>
    public static Rule Backups => new(ClusterVersion.V03);

    /// <summary>A run of a periodic task always has its scheduled time as its number.</summary>
    public static Rule IdsOfTimes => new(ClusterVersion.V03);

    /// <summary>An attempt that was given back does not count as reclaimed.</summary>
    public static Rule ReturnsAreNoReclaims => new(ClusterVersion.V03);

    /// <summary>Watched tasks have a ledger, and their followers inherit it.</summary>
    public static Rule Debts => new(ClusterVersion.V04);

    /// <summary>Commands have an author, and a pause remembers it.</summary>
    public static Rule Journal => new(ClusterVersion.V04);

    /// <summary>An incident that stays open can send its alert again, as a reminder.</summary>
    public static Rule Reminders => new(ClusterVersion.V04);

    /// <summary>An incident keeps the beginning of the service's response.</summary>
    public static Rule AnswersInIncidents => new(ClusterVersion.V04);

    /// <summary>Attempts and runs say what the service may have done.</summary>
    public static Rule StoredWork => new(ClusterVersion.V04);

    /// <summary>A run that has ended can be opened again with its id.</summary>
    public static Rule RetriesById => new(ClusterVersion.V04);

    /// <summary>Only a success for the same or a later time ends a failure.</summary>
    public static Rule OpenFailures => new(ClusterVersion.V04);

    /// <summary>The end of a run reaches followers and alerts even if the history has no room for the run.</summary>
    public static Rule EveryEndIsPassedOn => new(ClusterVersion.V04);

    /// <summary>Claims, resumes and updates say which due times they skip.</summary>
    public static Rule RowsOfMissedTimes => new(ClusterVersion.V04);

    /// <summary>A run stores that a later due time has come.</summary>
    public static Rule OvertakenRuns => new(ClusterVersion.V04);

    /// <summary>A follower's end_at also ends its waiting runs.</summary>
    public static Rule WaitingRunsExpire => new(ClusterVersion.V04);

    /// <summary>A run that has not begun sends the body of the latest update.</summary>
    public static Rule WaitingRunsTakeUpdates => new(ClusterVersion.V04);

    /// <summary>A long job counts as at work if a worker may have it.</summary>
    public static Rule JobsInDoubt => new(ClusterVersion.V04);

    /// <summary>A follower without its predecessor joins the task that gets this name.</summary>
    public static Rule AdoptedFollowers => new(ClusterVersion.V04);

    /// <summary>A task is restored only after all its followers.</summary>
    public static Rule WholeChainsAreRestored => new(ClusterVersion.V04);

    /// <summary>An atomic batch checks its pauses and resumes too.</summary>
    public static Rule CheckedPauses => new(ClusterVersion.V04);

    /// <summary>Histories and the log of failures store that they have dropped runs.</summary>
    public static Rule NotedForgetting => new(ClusterVersion.V04);

    /// <summary>A run stores that its task has got another URL.</summary>
    public static Rule FormerUrls => new(ClusterVersion.V04);

    /// <summary>
    /// A run stores that its time is dismissed, or that it pays no debt. Any failed run can be dismissed.
    /// </summary>
    public static Rule StoredDismissals => new(ClusterVersion.V05);

    /// <summary>A failure stays open during its retry, and if that retry is cancelled.</summary>
    public static Rule FailuresOutlastRetries => new(ClusterVersion.V05);

    /// <summary>A run that only the log of failures has can be opened again.</summary>
    public static Rule ListedRunsCanBeRetried => new(ClusterVersion.V05);

    /// <summary>The incident of a failing task also ends with a dismissal, and with its alerts.</summary>
    public static Rule IncidentsFollowTasks => new(ClusterVersion.V05);

    /// <summary>A task that is watched before and after a command keeps its debts.</summary>
    public static Rule FollowersKeepDebts => new(ClusterVersion.V05);

    /// <summary>A run that was sent while a clock was ahead does not settle due times that are still to come.</summary>
    public static Rule LedgersFollowClocks => new(ClusterVersion.V05);

    /// <summary>Owners store since when runs have waited for a busy target.</summary>
    public static Rule StoredTargetWaits => new(ClusterVersion.V05);

    /// <summary>A task stores the latest time of a run that its history has dropped.</summary>
    public static Rule ExactForgetting => new(ClusterVersion.V05);

    /// <summary>Tasks can have in_order and needs, and a follower keeps a dismissal ahead of its time.</summary>
    public static Rule TimesInOrder => new(ClusterVersion.V05);

    /// <summary>Renewals name the services that a node cannot reach, and ownership follows them.</summary>
    public static Rule Handovers => new(ClusterVersion.V05);

    /// <summary>A full journal drops entries of the author who has the most, and its summaries have names.</summary>
    public static Rule SharedJournal => new(ClusterVersion.V05);

    /// <summary>Nodes have further kinds of incidents.</summary>
    public static Rule MoreNodeIncidents => new(ClusterVersion.V05);

    /// <summary>A person can drain a node.</summary>
    public static Rule DrainedNodes => new(ClusterVersion.V05);

    /// <summary>A failed attempt stores the address that it went to.</summary>
    public static Rule AddressesOfAttempts => new(ClusterVersion.V05);

    /// <summary>An alert that one node cannot deliver is sent by another.</summary>
    public static Rule AlertsTakeTurns => new(ClusterVersion.V05);

    /// <summary>A restore can replace a task of the same name, and merges the journal.</summary>
    public static Rule ReplacingRestores => new(ClusterVersion.V05);

    /// <summary>A restore does not bring back a failure that has been repaired since.</summary>
    public static Rule RepairsOutlastRestores => new(ClusterVersion.V05);

    /// <summary>Tasks can have @manual, several cron expressions, must_report, if_past, and a text as expect.</summary>
    public static Rule ManualTasks => new(ClusterVersion.V05);

    /// <summary>A run by hand can have a body of its own.</summary>
    public static Rule OwnBodies => new(ClusterVersion.V05);

    /// <summary>Runs store their worker and its log, and the latest success its answer.</summary>
    public static Rule RunDetails => new(ClusterVersion.V05);

    /// <summary>An incident can hold any finding of status.</summary>
    public static Rule FindingsAsIncidents => new(ClusterVersion.V06);

    /// <summary>The cluster stores when it began, and whether the loss of an earlier one is settled.</summary>
    public static Rule KnownStart => new(ClusterVersion.V06);

    /// <summary>A run that fails does not count as the repair of a failed run with a higher number.</summary>
    public static Rule FailuresRepairNothing => new(ClusterVersion.V06);

    /// <summary>A chain can have a backfill, a pause can have an end, and a dismissal can start followers.</summary>
    public static Rule Backfills => new(ClusterVersion.V06);

    /// <summary>An open run in order takes the task's current body when a person retries it.</summary>
    public static Rule RetriesTakeNewBodies => new(ClusterVersion.V06);

    /// <summary>A long job that nobody has confirmed expires while a pause holds its next attempt back.</summary>
    public static Rule HeldJobsExpire => new(ClusterVersion.V06);

    /// <summary>
    /// A batch refuses to change a task's time of day if the task has run since the batch was planned.
    /// </summary>
    public static Rule KeptDays => new(ClusterVersion.V06);

    /// <summary>The journal has an entry for each recovery that can lose data.</summary>
    public static Rule RecordedRecoveries => new(ClusterVersion.V06);

    /// <summary>A run that repeats a success has a mark that says so.</summary>
    public static Rule MarkedRepetitions => new(ClusterVersion.V06);

    /// <summary>A dismissal outlasts a day off, an ended or new schedule, and a switch to only_latest.</summary>
    public static Rule LastingDismissals => new(ClusterVersion.V06);

    /// <summary>A run by hand never takes the next or the queued due time, whatever its proposer has seen.</summary>
    public static Rule ReservedDueTimes => new(ClusterVersion.V06);

    /// <summary>In order, the oldest time can be repaired even if later ones fill the open runs.</summary>
    public static Rule SpareRoom => new(ClusterVersion.V06);

    /// <summary>A new schedule ends the debts of future times, which only a wrong clock can have named.</summary>
    public static Rule FutureDebtsEnd => new(ClusterVersion.V07);

    /// <summary>One-time tasks can have retry.for, and their runs store since when they fail.</summary>
    public static Rule RetryWindows => new(ClusterVersion.V07);

    /// <summary>A failed one-time task outlasts completed_retention, and its removal is counted.</summary>
    public static Rule KeptFailures => new(ClusterVersion.V07);

    /// <summary>Watched tasks and steps of backfills store which times are settled, and runs mark what they repeat.
    /// </summary>
    public static Rule SettledTimes => new(ClusterVersion.V07);

    /// <summary>The steps after a repetition by backfill are owed, also if the backfill is cancelled.</summary>
    public static Rule OwedRepetitions => new(ClusterVersion.V07);

    /// <summary>If a task dismisses future times with an until, its followers owe these times.</summary>
    public static Rule OwedComingTimes => new(ClusterVersion.V07);

    /// <summary>A restore settles only those losses of data that its backup covers.</summary>
    public static Rule SeveralLosses => new(ClusterVersion.V07);

    /// <summary>A run by hand of a one-time task gets a number that no restored task gives to another run.</summary>
    public static Rule UniqueRunsByHand => new(ClusterVersion.V07);

    /// <summary>A follower in order can repair its oldest time even if it has all the open runs that it can get.
    /// </summary>
    public static Rule SpareRoomOfFollowers => new(ClusterVersion.V07);

    /// <summary>If a step of a backfill was done by hand, its waiting run ends and the later steps go on.</summary>
    public static Rule StepsDoneByHand => new(ClusterVersion.V07);

    /// <summary>After a retry by hand, a task still counts all the other runs and failures that it remembers.</summary>
    public static Rule KeptCounts => new(ClusterVersion.V07);

    /// <summary>A change that ends a failure ends its incident, even if it also skips or cancels runs.</summary>
    public static Rule IncidentsIgnoreSkips => new(ClusterVersion.V07);

    /// <summary>A run that was due before its task got done_within still needs its success.</summary>
    public static Rule WatchSettlesNothing => new(ClusterVersion.V07);

    /// <summary>The latest run of a one-time task is the one that ended last, whatever its number is.</summary>
    public static Rule LatestByTime => new(ClusterVersion.V08);

    /// <summary>A dismissed run starts no follower of failures. Retrying a one-time task ends its dismissal.</summary>
    public static Rule DismissalsFailNothing => new(ClusterVersion.V08);

    /// <summary>
    /// Retries in bulk use the budget for retries. An attempt is sent after the deadline only if a person has retried
    /// the task by its name, after that deadline.
    /// </summary>
    public static Rule BoundedRetries => new(ClusterVersion.V08);

    /// <summary>
    /// If a restore finds that a failure was repaired or dismissed, it updates the whole record, and not only the
    /// ledger.
    /// </summary>
    public static Rule RestoresEndRuns => new(ClusterVersion.V08);

    /// <summary>Every problem of status is an incident, and an address with a prefix has incidents of its own.
    /// </summary>
    public static Rule AllProblemsAlert => new(ClusterVersion.V08);

    /// <summary>A follower owes a time that it has forgotten, also if the time first succeeds with a new id.</summary>
    public static Rule OwedFirstSuccesses => new(ClusterVersion.V08);

    /// <summary>A future time stays dismissed if one change of the schedule removes it and another brings it back.
    /// </summary>
    public static Rule DismissalsOutlastEdits => new(ClusterVersion.V08);

    /// <summary>Neither a delete during a retry nor a full log of failures makes a time look repaired.</summary>
    public static Rule OnlySuccessesRepair => new(ClusterVersion.V09);
}
