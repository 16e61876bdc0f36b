namespace XCron.Daemon.State;

/// <summary>
/// The rules that a release has added or changed. Code asks <c>version.Has(Rule.X)</c>, and each comment here says what
/// holds from that version on. Old log entries replay in the former way for ever. Nothing is proposed below
/// <see cref="ClusterVersions.Floor"/>, so only the state asks for the rules up to it.
/// <para>
/// Names such as <c>in_order</c> are fields or calls of the API. An incident is a problem about which alerts are sent.
/// The journal records who has changed what. The log of failures is the cluster's list of failed runs.
/// </para>
/// </summary>
/// <param name="Since">The first cluster version with this rule.</param>
internal readonly record struct Rule(ClusterVersion Since)
{
    /// <summary>
    /// A run of a periodic task always has its scheduled time as its number. Before, numbers had to rise, so a run for
    /// an earlier time got another number.
    /// </summary>
    public static Rule IdsOfTimes => new(ClusterVersion.V03);

    /// <summary>The counter of reclaimed attempts leaves out those that a node has requeued unsent.</summary>
    public static Rule ReturnsAreNoReclaims => new(ClusterVersion.V03);

    /// <summary>Watched tasks have a ledger, and their followers inherit it.</summary>
    public static Rule Debts => new(ClusterVersion.V04);

    /// <summary>Commands have an author, and a pause remembers it.</summary>
    public static Rule Journal => new(ClusterVersion.V04);

    /// <summary>An incident keeps the beginning of the service's response.</summary>
    public static Rule AnswersInIncidents => new(ClusterVersion.V04);

    /// <summary>Attempts and runs say what the service may have done.</summary>
    public static Rule StoredWork => new(ClusterVersion.V04);

    /// <summary>A run that has ended can be opened again with its id.</summary>
    public static Rule RetriesById => new(ClusterVersion.V04);

    /// <summary>
    /// Only a success for the same or a later time ends a failure. Before, a late success for Monday also ended
    /// Tuesday's failure.
    /// </summary>
    public static Rule OpenFailures => new(ClusterVersion.V04);

    /// <summary>The end of a run reaches followers and alerts even if the history has no room for the run.</summary>
    public static Rule EveryEndIsPassedOn => new(ClusterVersion.V04);

    /// <summary>
    /// A run stores that a later due time has come, which ends its retries. Before, this was inferred from the history,
    /// where a manual run looks like a due time.
    /// </summary>
    public static Rule OvertakenRuns => new(ClusterVersion.V04);

    /// <summary>A run that has not begun sends the body of the latest update.</summary>
    public static Rule WaitingRunsTakeUpdates => new(ClusterVersion.V04);

    /// <summary>
    /// A long job counts as at work if a worker may have it, so its task cannot be deleted. Before, it counted only
    /// once it was accepted.
    /// </summary>
    public static Rule JobsInDoubt => new(ClusterVersion.V04);

    /// <summary>A follower without its predecessor joins the task that gets this name.</summary>
    public static Rule AdoptedFollowers => new(ClusterVersion.V04);

    /// <summary>A task is restored only after all its followers.</summary>
    public static Rule WholeChainsAreRestored => new(ClusterVersion.V04);

    /// <summary>
    /// An atomic batch is refused if one of its pauses or resumes is not possible. Before, these steps were not checked
    /// in advance.
    /// </summary>
    public static Rule CheckedPauses => new(ClusterVersion.V04);

    /// <summary>Histories and the log of failures store that they have dropped runs.</summary>
    public static Rule NotedForgetting => new(ClusterVersion.V04);

    /// <summary>
    /// A run stores that its task has got another URL, so that its result is not shown with the new URL.
    /// </summary>
    public static Rule FormerUrls => new(ClusterVersion.V04);

    /// <summary>
    /// A run stores that its time is dismissed, or that its watched task has no debt for it. Any failed run can be
    /// dismissed.
    /// </summary>
    public static Rule StoredDismissals => new(ClusterVersion.V05);

    /// <summary>
    /// A failed run still counts as failed while a person retries it, and if that retry is cancelled.
    /// </summary>
    public static Rule FailuresOutlastRetries => new(ClusterVersion.V05);

    /// <summary>A run that only the log of failures has can be opened again.</summary>
    public static Rule ListedRunsCanBeRetried => new(ClusterVersion.V05);

    /// <summary>
    /// The incident of a failing task also ends if the failure is dismissed, or if the task's alerts are switched off.
    /// </summary>
    public static Rule IncidentsFollowTasks => new(ClusterVersion.V05);

    /// <summary>
    /// A task that is watched before and after a command keeps its debts. Before, it lost them if it became a follower,
    /// or was unwatched between two steps of a batch.
    /// </summary>
    public static Rule FollowersKeepDebts => new(ClusterVersion.V05);

    /// <summary>A run that was sent while a clock was ahead does not settle due times that are still to come.</summary>
    public static Rule LedgersFollowClocks => new(ClusterVersion.V05);

    /// <summary>A task stores the latest time of a run that its history has dropped.</summary>
    public static Rule ExactForgetting => new(ClusterVersion.V05);

    /// <summary>
    /// Tasks can have <c>in_order</c> and <c>needs</c>. If a follower's future time is dismissed, the follower
    /// remembers that until the time comes.
    /// </summary>
    public static Rule TimesInOrder => new(ClusterVersion.V05);

    /// <summary>
    /// A full journal drops entries of the author who has the most. Before, it dropped the oldest entries. Also, an
    /// entry that sums up many changes says which names they concern.
    /// </summary>
    public static Rule SharedJournal => new(ClusterVersion.V05);

    /// <summary>A restore does not bring back a failure that has been repaired since.</summary>
    public static Rule RepairsOutlastRestores => new(ClusterVersion.V05);

    /// <summary>
    /// Tasks can have <c>@manual</c>, several cron expressions, <c>must_report</c>, <c>if_past</c>, and a text as
    /// <c>expect</c>.
    /// </summary>
    public static Rule ManualTasks => new(ClusterVersion.V05);

    /// <summary>Runs store their worker and its log, and the latest success its answer.</summary>
    public static Rule RunDetails => new(ClusterVersion.V05);

    /// <summary>
    /// The cluster stores when it began, and whether a person has dealt with the loss of an earlier cluster, by a
    /// restore or by <c>acceptLoss</c>.
    /// </summary>
    public static Rule KnownStart => new(ClusterVersion.V06);

    /// <summary>
    /// If two runs of one time fail, the log of failures lets the one with the higher number stand for that time.
    /// Before, the one that failed last did, so the other could look repaired.
    /// </summary>
    public static Rule FailuresRepairNothing => new(ClusterVersion.V06);

    /// <summary>With <c>in_order</c>, an open run takes the task's current body when a person retries it.</summary>
    public static Rule RetriesTakeNewBodies => new(ClusterVersion.V06);

    /// <summary>A long job that nobody has confirmed expires while a pause holds its next attempt back.</summary>
    public static Rule HeldJobsExpire => new(ClusterVersion.V06);

    /// <summary>A run that repeats a success has a mark that says so.</summary>
    public static Rule MarkedRepetitions => new(ClusterVersion.V06);

    /// <summary>A dismissal outlasts a day off, an ended or new schedule, and a switch to <c>only_latest</c>.</summary>
    public static Rule LastingDismissals => new(ClusterVersion.V06);

    /// <summary>A run by hand never takes the next or the queued due time, whatever its proposer has seen.</summary>
    public static Rule ReservedDueTimes => new(ClusterVersion.V06);

    /// <summary>
    /// With <c>in_order</c>, the oldest owed time can get a run even if the runs of later times have reached the limit
    /// of open runs.
    /// </summary>
    public static Rule SpareRoom => new(ClusterVersion.V06);

    /// <summary>A new schedule ends the debts of future times, which only a wrong clock can have named.</summary>
    public static Rule FutureDebtsEnd => new(ClusterVersion.V07);

    /// <summary>One-time tasks can have <c>retry.for</c>, and their runs store since when they fail.</summary>
    public static Rule RetryWindows => new(ClusterVersion.V07);

    /// <summary>A failed one-time task outlasts <c>completed_retention</c>, and its removal is counted.</summary>
    public static Rule KeptFailures => new(ClusterVersion.V07);

    /// <summary>Watched tasks and steps of backfills store which times are settled, and runs mark what they repeat.
    /// </summary>
    public static Rule SettledTimes => new(ClusterVersion.V07);

    /// <summary>
    /// If a backfill has repeated Monday in one step, the next steps owe Monday again, also if the backfill is
    /// cancelled.
    /// </summary>
    public static Rule OwedRepetitions => new(ClusterVersion.V07);

    /// <summary>If a task dismisses future times with <c>until</c>, its followers owe these times.</summary>
    public static Rule OwedComingTimes => new(ClusterVersion.V07);

    /// <summary>
    /// A run by hand of a one-time task gets a high number, taken from the current time. Before, it got the next of 1,
    /// 2, 3, which a restored task could give to another run.
    /// </summary>
    public static Rule UniqueRunsByHand => new(ClusterVersion.V07);

    /// <summary>Like <see cref="SpareRoom"/>, for a follower that has reached its own, higher limit of open runs.
    /// </summary>
    public static Rule SpareRoomOfFollowers => new(ClusterVersion.V07);

    /// <summary>If a step of a backfill was done by hand, its waiting run ends and the later steps go on.</summary>
    public static Rule StepsDoneByHand => new(ClusterVersion.V07);

    /// <summary>
    /// After a retry by hand, a task still counts all the other runs and failures that it remembers. Before, the counts
    /// could fall too low after a restore.
    /// </summary>
    public static Rule KeptCounts => new(ClusterVersion.V07);

    /// <summary>A change that ends a failure ends its incident, even if it also skips or cancels runs.</summary>
    public static Rule IncidentsIgnoreSkips => new(ClusterVersion.V07);

    /// <summary>
    /// A run that was due before its task got <c>done_within</c> still needs its success. Before, it looked settled,
    /// because it has no debt.
    /// </summary>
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

    /// <summary>
    /// If Monday succeeds for the first time, a follower that has forgotten whether it did Monday owes it. Before, this
    /// held only for the first run of Monday, and not for a run with a new id.
    /// </summary>
    public static Rule OwedFirstSuccesses => new(ClusterVersion.V08);

    /// <summary>A future time stays dismissed if one change of the schedule removes it and another brings it back.
    /// </summary>
    public static Rule DismissalsOutlastEdits => new(ClusterVersion.V08);

    /// <summary>
    /// Neither a delete during a retry nor a full log of failures makes a time look repaired. Before, both could take a
    /// failure off the log although its time had not succeeded.
    /// </summary>
    public static Rule OnlySuccessesRepair => new(ClusterVersion.V09);

    /// <summary>
    /// For every task, a pause holds the retries, and a dismissal ends them. A resume gives each held run another
    /// attempt. Before, only <c>in_order</c> and <c>retry.for</c> let a person stop retries.
    /// </summary>
    public static Rule RetriesObeyPeople => new(ClusterVersion.V011);

    /// <summary>A task without a ledger stores the latest times that have failed or were missed.</summary>
    public static Rule UnresolvedTimes => new(ClusterVersion.V011);

    /// <summary>
    /// If a step of a watched chain is dismissed, the next steps owe that time. Before, they did only with
    /// <c>in_order</c> or <c>needs</c>.
    /// </summary>
    public static Rule LaterStepsStayOwed => new(ClusterVersion.V011);

    /// <summary>
    /// A dismissal ends the failure of its time at once. Before, the task went on failing if the dismissal also ended a
    /// run, or if a restore found it in a one-time task with several failed runs.
    /// </summary>
    public static Rule DismissalsEndFailures => new(ClusterVersion.V011);

    /// <summary>A step of a backfill waits for the tasks that it needs.</summary>
    public static Rule BackfillsWaitForNeeds => new(ClusterVersion.V011);

    /// <summary>
    /// The names of dropped failures share their table by prefix. Before, it kept the latest 100, so the failures of
    /// one team pushed out those of another.
    /// </summary>
    public static Rule SharedDroppedFailures => new(ClusterVersion.V011);

    /// <summary>The journal has an entry when a service pauses its task with HTTP 410.</summary>
    public static Rule PausesByServicesInJournal => new(ClusterVersion.V011);

    /// <summary>A long job whose attempt has got a 2xx without a report gets no retry when it expires.</summary>
    public static Rule UnreportedJobsEnd => new(ClusterVersion.V011);

    /// <summary>A person can shorten an until, even if it covers a future time that was already dismissed.</summary>
    public static Rule FutureDismissalsStayAhead => new(ClusterVersion.V011);

    /// <summary>The history has rows for failed attempts. Earlier releases take such a row for damage.</summary>
    public static Rule AttemptsInHistory => new(ClusterVersion.V011);

    /// <summary>
    /// A run counts the attempts that have lost contact with its service, and its next attempt waits until the service
    /// must have finished. This includes the attempt of a node that has died. New tasks get longer default timeouts.
    /// </summary>
    public static Rule LostContact => new(ClusterVersion.V012);

    /// <summary>
    /// <c>runTask</c> starts no run beside a retry, and only one run for each plan. <c>retryRun</c> ends any wait for a
    /// retry, also with <c>max_attempts</c>.
    /// </summary>
    public static Rule RunsByHandOnce => new(ClusterVersion.V012);

    /// <summary>The next attempt of a one-time task sends the body of the latest update.</summary>
    public static Rule OneTimeRunsTakeUpdates => new(ClusterVersion.V012);

    /// <summary>A run that ends while it waits for a retry stores how long it has waited.</summary>
    public static Rule StoredWaits => new(ClusterVersion.V012);

    /// <summary>
    /// A pause of a paused task keeps the first author and note, and the later end. Before, it replaced a pause that
    /// had an end.
    /// </summary>
    public static Rule PausesAreKept => new(ClusterVersion.V012);

    /// <summary>retry.for does not run out in a paused queue, and counts anew from the resume.</summary>
    public static Rule QueuesStopRetryTime => new(ClusterVersion.V012);

    /// <summary>A due time that waits for a resume can be dismissed, also in a task without a ledger.</summary>
    public static Rule WaitingTimesAreDismissed => new(ClusterVersion.V012);

    /// <summary>
    /// A family of periodic tasks has a limited share of the incidents, and an open incident is never replaced. The
    /// reconciler reports the tasks without one. Before, one further incident counted them all.
    /// </summary>
    public static Rule FamiliesShareIncidents => new(ClusterVersion.V012);

    /// <summary>The success of a one-time task stores the beginning of its response.</summary>
    public static Rule OneTimeAnswers => new(ClusterVersion.V012);

    /// <summary>One command ends an incident and begins the one that replaces it.</summary>
    public static Rule AtomicIncidents => new(ClusterVersion.V012);

    /// <summary>Retries, dismissals and runs by hand can be the steps of a batch that is not atomic.</summary>
    public static Rule RepairsInBatches => new(ClusterVersion.V012);

    /// <summary>
    /// A step of a chain is not sent after a person has dismissed it, even if the step before it is retried and
    /// succeeds.
    /// </summary>
    public static Rule DismissedStepsStayUnsent => new(ClusterVersion.V012);

    /// <summary>
    /// <see cref="DismissalsEndFailures"/> also holds if the dismissal skips a queued time. Before, such a task went on
    /// failing.
    /// </summary>
    public static Rule DismissalsOfQueuedTimes => new(ClusterVersion.V012);

    /// <summary>
    /// After a lost contact, the whole task waits until the timeout is over, and the run gets one more attempt even if
    /// the next run is due or retry.for has ended. Before, only that run waited, and the next run ended it.
    /// </summary>
    public static Rule TasksWaitOutLostCalls => new(ClusterVersion.V013);

    /// <summary>
    /// Any 5xx after two minutes is a lost contact, and 520 to 529 come from a gateway also for a long job.
    /// </summary>
    public static Rule MoreGatewayErrors => new(ClusterVersion.V013);

    /// <summary>
    /// The deadline ends every automatic attempt. Before, it ended neither the retries of max_attempts, nor an attempt
    /// that replaced that of a dead node.
    /// </summary>
    public static Rule DeadlinesEndAllRetries => new(ClusterVersion.V013);

    /// <summary>A long job whose worker has failed is retried by the same rule as any other run.</summary>
    public static Rule OneBackoff => new(ClusterVersion.V013);
}
