using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>
/// Decides whether a time of a task may be retried, made up or repeated, and says why not. Calls, dry runs, lists and
/// advice all ask here. It needs time zones, so the applier does not use it. Not thread-safe.
/// </summary>
/// <remarks>
/// <see cref="RepairCommands"/> makes the command, and <see cref="ManualRunCheck"/> says whether the log would accept
/// it. This class then looks for objections that the log cannot see, such as a deadline that has passed, or another run
/// on the same day. <see cref="RepairRequester"/> decides whether an objection is a warning or a refusal.
/// <para>
/// For example, Monday's run has failed, and a person has paused the task. A retry that names Monday's run gets a
/// warning. xcron itself does not advise that retry.
/// </para>
/// </remarks>
internal sealed class RepairCheck(ITaskReader tasks, TaskRunsView view, long nowMs)
{
    /// <summary>Nothing is to be done: the time has succeeded, or has a run that the caller has not seen.</summary>
    private static readonly RepairVerdict Known = new(RepairOutcome.Known);

    private static readonly RepairVerdict Forgotten =
        Refusal(RepairOutcome.Settled, ActionRefusals.Forgotten, ApiReason.TimeSettled);

    private static readonly RepairVerdict InDoubt =
        Refusal(RepairOutcome.InDoubt, ActionRefusals.MayBeDone, ApiReason.RunInDoubt);

    private static readonly RepairVerdict TooEarly =
        Refusal(RepairOutcome.Refused, ActionRefusals.EarlierStepOpen, ApiReason.EarlierTimeOpen);

    public TaskRunsView View => view;

    public NearbyRuns Nearby => field ??= new(tasks, view, nowMs);

    private TaskRecord Task => view.Task;

    /// <summary>The verdict on a retry, a make-up or a repetition. The run will wait for its turn.</summary>
    /// <param name="time">The time to repair.</param>
    /// <param name="ask">Who asks, and for what.</param>
    /// <param name="opening">How many runs of the task the call has opened since it read the view.</param>
    /// <param name="isMeant">
    /// Says whether the latest run of the time is the run that the caller means. It is not if the caller has seen an
    /// earlier run. Null accepts any run.
    /// </param>
    public RepairVerdict Of(TimeView time, RepairRequest ask, int opening = 0, Predicate<RunView>? isMeant = null)
    {
        if (ask.UnlessSettled && time.IsForgotten)
            return Forgotten;
        if (ask.UnlessSettled && time.IsSettled)
            return RefusedByLog(ResultCode.Settled);
        if (time.IsBodyForgotten)
            return RefusedByLog(ResultCode.BodyForgotten);
        if (IsLeftToSchedule(time))
            return RefusedByLog(IsHeldBack(time) ? ResultCode.EarlierTimeOpen : ResultCode.StillDue);
        if (time.Latest is null && IsLeftToEarlierStep(time.ScheduledMs))
            return TooEarly;

        var isOtherRun = time.Latest is { } latest && isMeant?.Invoke(latest) == false;
        if (isOtherRun)
            return Known;
        if (new RepairCommands(tasks, view, nowMs, ask).For(time) is not { } command)
            return Known;

        var logVerdict = command.Run is { } run
            ? tasks.ManualRuns.Of(view, run, opening)
            : tasks.ManualRuns.Of(view, command.Retry, opening);
        if (logVerdict is ManualRunVerdict.Known)
            return Known;

        // A lack of room is reported last, after all other reasons.
        if (logVerdict is ManualRunVerdict.Refused refused && refused.Code != ResultCode.TooManyRuns)
            return RefusedByLog(refused.Code);

        var verdict = Weigh(time, ask);
        if (verdict.Error is not null)
            return verdict;

        var lacksRoom = verdict.Outcome == RepairOutcome.Opens && !HasRoom(time.ScheduledMs, opening);
        return lacksRoom
            ? RefusedByLog(ResultCode.TooManyRuns) with { Warnings = verdict.Warnings }
            : verdict with { Command = command };
    }

    /// <summary>For runTask with a time, which gives a run only to a time that has had none.</summary>
    public RepairVerdict OfFirstRun(RunTask command)
    {
        var time = view.At(command.ScheduledMs);
        var isRemembered = view.Remembers(command.ScheduledMs);

        // The runs of a one-time task are not known by their times.
        var hasSucceeded = !view.IsOneTime && time is { Status: TimeStatus.Succeeded, HasOwnBody: false };

        // A time can be known as succeeded although the task no longer has its run.
        if (hasSucceeded && !isRemembered)
            return Known;
        if (!isRemembered && IsLeftToEarlierStep(command.ScheduledMs))
            return TooEarly;

        // If the task remembers a run for the time, the log opens no second one. An extra run is for a time that the
        // schedule does not have.
        var hasNothingToWeigh = isRemembered || view.IsOneTime || command.Extra;
        var verdict = hasNothingToWeigh ? new(RepairOutcome.Opens) : Weigh(time, new(RepairRequester.ByName));
        return verdict.Error is null ? verdict with { Command = new() { Run = command } } : verdict;
    }

    /// <summary>
    /// For runTask with again. A person has asked for the work a second time, so it is no objection that its day has
    /// had a run.
    /// </summary>
    public RepairVerdict OfRepetition(RunTask command, RunView repeated)
    {
        if (IsLeftToEarlierStep(repeated.ScheduledMs))
            return TooEarly;

        return new(RepairOutcome.Opens)
        {
            Command = new() { Run = command },
            Warnings = FindPassedDeadline(view.At(repeated.ScheduledMs)) is { } late ? [late.Text] : [],
        };
    }

    /// <summary>
    /// Whether the task has room for a run of this time, in addition to the runs that the call is opening.
    /// </summary>
    public bool HasRoom(long timeMs, int opening) => tasks.ManualRuns.HasRoom(Task, timeMs, opening);

    public static RepairVerdict RefusedByLog(long code)
    {
        var outcome = code switch
        {
            ResultCode.Settled => RepairOutcome.Settled,
            ResultCode.TooManyRuns => RepairOutcome.NoRoom,
            ResultCode.InBackfill => RepairOutcome.LeftToBackfill,
            _ => RepairOutcome.Refused,
        };
        return new(outcome) { Code = code };
    }

    private static RepairVerdict Refusal(RepairOutcome outcome, Wording why, string reason) =>
        new(outcome) { Error = new(ApiCode.Conflict, why, reason) };

    /// <summary>Whether the schedule has yet to use the time.</summary>
    private bool IsLeftToSchedule(TimeView time)
    {
        var hasNoRun = time is { Latest: null, HasOwnBody: false };
        var hasLostItsRun = time is { IsDueAgain: true, Status: not TimeStatus.Succeeded };
        var isToCome = Task.IsStillDue(time.ScheduledMs) || time.ScheduledMs > nowMs;
        return (hasNoRun || hasLostItsRun) && isToCome;
    }

    private bool IsHeldBack(TimeView time) => tasks.Order.BlockingTimeOf(Task, time.ScheduledMs) is not null;

    /// <summary>Whether the task has in_order, and an earlier step of its chain has yet to do this time.</summary>
    private bool IsLeftToEarlierStep(long timeMs) =>
        Task.IsInOrder && tasks.Order.WithPredecessors(Task).Skip(1).Any(step =>
            step.NextDueMs == timeMs
            || step.Runs.FindAt(timeMs) is { HasOwnBody: false }
            || new RecordRunsView(step).Owes(timeMs));

    /// <summary>
    /// For a time that the log would send: collects the objections, and turns them into warnings or a refusal.
    /// </summary>
    private RepairVerdict Weigh(TimeView time, RepairRequest ask)
    {
        var opens = time.Latest is not { IsOpen: true };
        var ofSameDay = opens ? Nearby.OfSameDay(time) : null;
        if (ofSameDay is { Status: TimeStatus.Succeeded })
        {
            var why = ActionRefusals.DayIsDone(FormatTime(ofSameDay.ScheduledMs));
            return Refusal(RepairOutcome.DayIsDone, why, ApiReason.TimeSettled);
        }

        var acceptsRisk = ask.Asker == RepairRequester.ByName || ask.AcceptsInDoubt;
        if (opens && !acceptsRisk && Repair.IsInDoubt(Task, time, ask.KeepsIds))
            return InDoubt;

        var late = FindPassedDeadline(time);
        if (late is not null && ask.AcceptsLate)
            late = late with { StopsBulk = false };
        Objection?[] ofSchedule = [opens ? FindOtherRun(time, ofSameDay) : null, late];
        var objections = FindActionsOfPeople(time, ask).Concat(ofSchedule.OfType<Objection>()).ToList();
        var stop = objections.Find(objection => objection.Stops(ask.Asker));
        if (stop is not null)
            return new(stop.Outcome) { Error = new(ApiCode.Conflict, ActionRefusals.OnlyByName(stop.Text)) };

        Wording?[] warnings =
            [WhyNotNeeded(time), .. objections.Select(static objection => objection.Text), FindWorkInProgress(time)];
        return new(opens ? RepairOutcome.Opens : RepairOutcome.Hastens) { Warnings = [.. warnings.OfType<Wording>()] };
    }

    private Wording? FindWorkInProgress(TimeView time)
    {
        var untilMs = AttemptFailure.MayWorkUntilMs(Task, time.Latest?.Open?.LastAttempt ?? time.Latest?.Ended);
        return untilMs > nowMs ? RunWarnings.MayWorkUntil(FormatTime(untilMs)) : null;
    }

    /// <summary>
    /// What people have done about a time that still needs a success. They may have done its work or made the work
    /// needless, but xcron cannot know that.
    /// </summary>
    private IEnumerable<Objection> FindActionsOfPeople(TimeView time, RepairRequest ask)
    {
        if (!time.IsUnsettled)
            yield break;

        // A call in bulk usually gets these objections only as warnings. It leaves the run out if the task has in_order
        // or runs after the failures of its predecessor, unless a person has named the task.
        var followsFailure = Task.Definition.After?.When == AfterWhen.Fails;
        var stopsBulk = !ask.NamesTask && (Task.IsInOrder || followsFailure);
        if (Task.IsPausedByPerson)
            yield return new(RepairOutcome.PausedByPerson, RunWarnings.PausedByPerson, stopsBulk);
        if (Nearby.FindSuccessByHand(time) is { } byHandMs)
            yield return new(RepairOutcome.RunByHand, RunWarnings.RunByHand(FormatTime(byHandMs)), stopsBulk);
        if (Nearby.FindDismissedOfSameDay(time) is { } dismissedMs)
        {
            var warning = RunWarnings.DayIsDismissed(FormatTime(dismissedMs));
            yield return new(RepairOutcome.DayIsDismissed, warning, stopsBulk);
        }

        if (followsFailure && IsRepairedOrBeingRepaired(PredecessorAt(time)))
            yield return new(RepairOutcome.PredecessorRepaired, RunWarnings.PredecessorRepaired, stopsBulk);
    }

    private static bool IsRepairedOrBeingRepaired(TimeView? time) =>
        time is { Status: TimeStatus.Succeeded or TimeStatus.Dismissed } or { Latest.Open.IsByHand: true };

    /// <summary>An objection if another run is for the same day, or may be for the same period.</summary>
    private Objection? FindOtherRun(TimeView time, TimeView? ofSameDay)
    {
        if (ofSameDay is not null)
        {
            var warning = RunWarnings.DayHasOtherRun(FormatTime(ofSameDay.ScheduledMs));
            return new(RepairOutcome.DayHasOtherRun, warning, StopsBulk: true);
        }

        var times = string.Join(", ", Nearby.FindOfOtherSchedule(time).Select(FormatTime));
        if (times.Length == 0)
            return null;
        return new(RepairOutcome.RunIsNearby, RunWarnings.RunsNearby(times), StopsBulk: Task.IsWatched);
    }

    /// <summary>
    /// An objection if the time's deadline has passed. Tasks with in_order and backfills have no deadline.
    /// Without retry.for, the deadline is not checked for a run that is open already.
    /// </summary>
    private Objection? FindPassedDeadline(TimeView time)
    {
        var open = time.Latest?.Open;
        var isOfBackfill = time.Latest?.Flags.HasFlag(RunFlags.Backfill) == true;
        var isLaterAttempt = open is not null && Task.Definition.RetryForMs == 0;
        if (Task.Definition.DeadlineMs == 0 || Task.Ordering.SendsEveryTime || isOfBackfill || isLaterAttempt)
            return null;

        var deadlineMs = open is null ? DueMsOf(time) + Task.Definition.DeadlineMs : RetryWindow.DeadlineOf(Task, open);
        var isKeptFailedTask = Task.KeptUntilMs != 0;
        var stopsBulk = Task.RetriesForTime || isKeptFailedTask;
        return nowMs > deadlineMs
            ? new(RepairOutcome.PastDeadline, RunWarnings.PastDeadline(FormatTime(deadlineMs)), stopsBulk)
            : null;
    }

    /// <summary>
    /// When the deadline begins to count. A follower is due when its predecessor's run ends. If that run is forgotten,
    /// the time of the follower's own attempt is used.
    /// </summary>
    private long DueMsOf(TimeView time)
    {
        // Only a run that a predecessor has opened has an AfterRun.
        if (time.Latest?.Ended is not { AfterRun.Length: > 0 } run)
            return time.ScheduledMs;

        var triedMs = run.StartMs != 0 ? run.StartMs : run.EndMs;
        var predecessorEndMs = PredecessorAt(time)?.Latest?.Ended?.EndMs ?? triedMs;

        // The predecessor's latest run can have ended after the follower's attempt. Then the attempt counts.
        return Math.Max(time.ScheduledMs, Math.Min(triedMs, predecessorEndMs));
    }

    /// <summary>A warning that the time may need no run. Null if the time is known to need a success.</summary>
    private Wording? WhyNotNeeded(TimeView time)
    {
        if (time.Status == TimeStatus.Dismissed)
            return RunWarnings.WasDismissed;
        if (time is { IsUnsettled: false, Latest: null } && PredecessorOwes(time))
            return RunWarnings.PredecessorOpen;

        var storesTimes = Task.Settled is not null;
        var isBeforeHistory = time.Status == TimeStatus.Unknown && time.ScheduledMs <= view.ForgottenUntilMs;
        if (time.IsForgotten || (isBeforeHistory && !storesTimes))
            return RunWarnings.NoLongerKept;
        if (time.Status != TimeStatus.NotOwed)
            return null;

        return storesTimes && time.Result is null ? RunWarnings.NotOwed : RunWarnings.NotNeeded;
    }

    private bool PredecessorOwes(TimeView time) =>
        Task.Definition.After?.When == AfterWhen.Succeeds && PredecessorAt(time) is { IsUnsettled: true };

    private TimeView? PredecessorAt(TimeView time) =>
        tasks.Find(Task.Predecessor) is { } earlier ? tasks.ViewOf(earlier).At(time.ScheduledMs) : null;

    private string FormatTime(long timeMs) => DebtCauses.Format(timeMs, tasks.ZoneOf(Task) ?? Zone.Utc);

    /// <summary>A reason against a run that a person may still want.</summary>
    private sealed record Objection(RepairOutcome Outcome, Wording Text, bool StopsBulk)
    {
        /// <summary>Whether this asker gets a refusal, and not only a warning.</summary>
        public bool Stops(RepairRequester asker) =>
            asker == RepairRequester.Advice || (asker == RepairRequester.Bulk && StopsBulk);
    }
}
