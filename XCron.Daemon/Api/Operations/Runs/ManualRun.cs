using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Plans one call of runTask, for its dry run and for the real call. It finds the time or the run that is meant,
/// completes the command, and says what is against it. Use it once.
/// </summary>
/// <param name="command">As the request gives it.</param>
internal sealed class ManualRun(StateAccess state, TaskRecord task, RunTaskOperation.Request request, RunTask command)
{
    /// <summary>How far the clock of the node that has made a plan may be ahead.</summary>
    private const long MaxClockLeadMs = 10_000;

    private readonly TaskRunsView _view = state.ViewOf(task);

    // The run to repeat, if the task knows it.
    private RunView? _repeated;

    // Whether the request's time only stands for "now". The schedule does not have it, and no open run is later.
    private bool _meansNow;

    public RunCautions Cautions => field ??= new(state, _view);

    /// <summary>The time that the run is for, or 0 for now.</summary>
    public long TimeMs => _repeated?.ScheduledMs ?? command.ScheduledMs;

    /// <summary>The sequence of the run that already does what the call asks for, or 0.</summary>
    public long Existing { get; private set; }

    private PlanItem Item => PlanItem.Of(task, PlanAction.Run)
        .At(command.PlannedMs != 0 ? command.PlannedMs : TimeMs, _repeated, Cautions.Warnings.Count);

    /// <summary>Whether the new run would do the same work as a run that waits for its retry.</summary>
    private bool IsSameWork => command.Body.IsEmpty && (_view.IsOneTime || request.IsForNow || _meansNow);

    /// <summary>Returns why the command must not be sent, or null.</summary>
    public ApiError? Prepare()
    {
        if ((FindTime() ?? FindRepeated()) is { } error)
            return error;

        // A run for now gets the present millisecond as its time. A task that is behind, such as a paused one, may
        // have a due time at exactly that millisecond, which it has yet to send. A run with its own body must not take
        // that time from the schedule, so it is then for the millisecond before.
        if (!command.Body.IsEmpty && task.NextDueMs != 0 && command.NowMs > task.NextDueMs
            && !WillNeverBeDue(command.NowMs))
            command.NowMs--;
        command.OffSchedule = WillNeverBeDue(command.ScheduledMs);

        // Each run of a task with @manual is a job of its own.
        command.Alone = IsSameWork && !request.AllowsExtra && !task.Definition.IsManual;
        if (request.IsForNow && SetPlannedTime() is { } outdated)
            return outdated;

        var check = new RepairCheck(state.Tasks, _view, state.NowMs);
        var verdict = _repeated is not null ? check.OfRepetition(command, _repeated)
            : command.ScheduledMs != 0 ? check.OfFirstRun(command)
            : new(RepairOutcome.Opens);
        if (verdict.Outcome == RepairOutcome.Known)
            Existing = command.ScheduledMs;
        if (verdict.Outcome != RepairOutcome.Opens && verdict.Outcome != RepairOutcome.Hastens)
            return verdict.Error;
        if (RefuseExtra() is { } twice)
            return twice;

        AddCautions(verdict);
        return request.Intent.IsPlanned ? AskLog() : null;
    }

    public void AddTo(PlanDraft draft)
    {
        if (Existing != 0)
            return;

        draft.Confirm.AddRange(Cautions.Confirm);
        draft.Count(Item);
        var time = TimeMs == 0
            ? new TimeView(command.PlannedMs != 0 ? command.PlannedMs : command.NowMs)
            {
                HasOwnBody = !command.Body.IsEmpty,
            }
            : _view.At(TimeMs);
        draft.Show(task, time);
        draft.SayEffects(task, [time]);
        if (TimeMs == 0)
            draft.Say(Cautions.RetriesOfRunNow());
        if (!command.Body.IsEmpty && !task.Definition.IsManual)
            draft.Say(RunEffects.OwnBody);
    }

    /// <summary>
    /// A task that stores its settled times must not count a run for 10:17 as the run of a due time. The state cannot
    /// compute due times, so the command says that this time is extra: not of the schedule, and not owed.
    /// </summary>
    private ApiError? FindTime()
    {
        if (command.ScheduledMs == 0 || _view.IsOneTime)
            return null;

        var times = new ScheduledTimes(state, _view);
        var found = times.Find(command.ScheduledMs);
        var timeMs = found <= command.NowMs ? found.Value : command.ScheduledMs;
        var isUnknown = found != timeMs && !times.IsOfSchedule(timeMs);
        _meansNow = isUnknown && task.Runs.All(run => run.ScheduledMs < timeMs);
        command.Extra = isUnknown && SettledRules.AreKeptBy(task);

        // Clients send the current time, so that they can repeat the call safely. They get no warning for that.
        if (isUnknown && request.Intent.IsPlanned)
            Cautions.AddOfUnknownTime(times, timeMs);

        // If Monday has its run at another hour, the request is about that run.
        command.ScheduledMs = times.OfSameDay(timeMs);
        return command.ScheduledMs > command.NowMs ? state.ErrorOf(ResultCode.StillDue, request.Key) : null;
    }

    /// <summary>
    /// A dry run gives a run for now its scheduled time, and the plan carries that time. So the log recognises a call
    /// that is sent again with the same plan.
    /// </summary>
    private ApiError? SetPlannedTime()
    {
        if (request.Intent.IsDryRun)
        {
            command.PlannedMs = command.NowMs;
            while (_view.Runs.Exists(run => run.ScheduledMs == command.PlannedMs))
                command.PlannedMs--;
        }
        else if (request.Intent.Plan.ItemsOf(task.Id) is [{ Sequence: 0 } planned])
        {
            if (planned.TimeMs > command.NowMs + MaxClockLeadMs)
                return Plan.Outdated;
            command.PlannedMs = planned.TimeMs;
            command.NowMs = Math.Max(command.NowMs, planned.TimeMs);
        }

        return null;
    }

    /// <summary>With repeat, a plan says which run its dry run has found. So the call is safe to send again.</summary>
    private ApiError? FindRepeated()
    {
        if (request.RepeatsLatest)
        {
            var sequence = request.Intent.Plan.ItemsOf(task.Id) is [{ Sequence: not 0 } planned] ? planned.Sequence
                : command.ScheduledMs != 0 ? _view.At(command.ScheduledMs).Latest?.Sequence
                : FindLatestFailure()?.Sequence;
            if (sequence is null)
                return new(ApiCode.NoSuchTask, WhyNothingToRepeat(), ApiReason.RunNotFound);

            command.Again = RunId.Format(task.Id, sequence.Value);
            command.ScheduledMs = 0;
            command.Extra = false;
        }

        if (RunId.Parse(command.Again) is { } run && run.Task == task.Id)
            _repeated = _view.Runs.Find(one => one.Sequence == run.Sequence);
        return null;
    }

    private FinishedRun? FindLatestFailure() => _view.Unsettled.Select(Repair.For).OfType<Repair.Retry>()
        .Select(static retry => retry.Run)
        .Where(run => run.Status == RunStatus.Failed || run.Sequence == task.OpenFailure?.Sequence)
        .MaxBy(static run => run.EndMs);

    private Wording WhyNothingToRepeat() => command.ScheduledMs == 0
        ? ActionRefusals.NoFailureToRepeat
        : ActionRefusals.NoRunToRepeat(
            DebtCauses.Format(command.ScheduledMs, state.Tasks.ZoneOf(task) ?? Zone.Utc),
            _view.At(command.ScheduledMs).Status == TimeStatus.Succeeded);

    private void AddCautions(RepairVerdict verdict)
    {
        Cautions.Warnings.AddRange(verdict.Warnings);
        if (IsSameWork)
            Cautions.AddOfSecondRun(command.ScheduledMs);
        if (_repeated is not null)
            Cautions.AddOfRepetition(_repeated, isFound: request is { RepeatsLatest: true, ScheduledMs: 0 });
        else if (command.ScheduledMs == 0)
            Cautions.AddOfRunNow(hasOwnBody: !command.Body.IsEmpty);
        else if (_view.At(command.ScheduledMs).Status == TimeStatus.Dismissed)
            Cautions.Confirm.Add(Confirmations.Dismissed);
    }

    /// <summary>Says what the log would answer. A call whose run exists starts nothing, so it needs no plan.</summary>
    private ApiError? AskLog()
    {
        switch (state.Tasks.ManualRuns.Of(_view, command))
        {
            case ManualRunVerdict.Refused refused:
                return state.ErrorOf(refused.Code, request.Key);
            case ManualRunVerdict.Known known:
                Existing = known.Run.Sequence;
                return null;
            default:
                return request.Intent.Plan.Refuse(task, Item, Cautions.Confirm);
        }
    }

    /// <summary>
    /// A one-time task that has yet to run would do its work twice, with two run ids. Such a task takes no body, and
    /// the log says that.
    /// </summary>
    private ApiError? RefuseExtra()
    {
        var dueMs = Math.Max(task.NextDueMs, task.QueuedDueMs);
        if (!_view.IsOneTime || dueMs == 0 || request.AllowsExtra || !command.Body.IsEmpty)
            return null;

        var target = CommandLines.TargetOf(task.Definition.Name, task.Id.ToString());
        return new ApiError(
            ApiCode.Conflict,
            ActionRefusals.HasYetToRun(DebtCauses.Format(dueMs, Zone.Utc), target),
            ApiReason.ExtraRequired);
    }

    /// <summary>
    /// Whether the time is after the task's next due time, and is not one of its due times. A task that is paused since
    /// Monday still has Monday as its next due time. Its schedule may yet send Tuesday 06:00, but never Tuesday 10:17.
    /// Clients send such a current time as scheduled_time, so that they can safely repeat the call.
    /// </summary>
    private bool WillNeverBeDue(long scheduledMs)
    {
        if (task.NextDueMs == 0 || scheduledMs <= task.NextDueMs)
            return false;
        if (CalendarPlanner.Of(task, state.Tasks.Calendars) is { } calendar)
            return !calendar.IsDue(scheduledMs);
        var spec = task.Definition.Spec;
        return spec.Type == TaskType.OneShot
            || (ScheduleParser.Parse(spec.Format, spec.Timezone, task.NextDueMs) is ScheduleParse.Parsed parsed
                && parsed.Schedule.NextAfter(scheduledMs - 1) != scheduledMs);
    }
}
