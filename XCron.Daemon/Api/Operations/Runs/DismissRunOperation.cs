using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// POST /xcron/dismissRun: a person says that one time, or all times up to a time, need no success. The call dismisses
/// them in one task, or in each step of its chain. <see cref="DismissalBuilder"/> makes the command for each task.
/// </summary>
internal sealed class DismissRunOperation(StateAccess state, ApiSettings settings)
    : IBodyOperation<DismissRunOperation.Request, DismissResponse>
{
    /// <summary>How often the command is computed again because the task has changed in the meantime.</summary>
    private const int MaxAttempts = 8;

    private const int MaxSteps = 200;
    private const string Dismiss = "dismiss";
    private const string Run = "run";

    private static readonly ObjectReader<Request> Reader = new ObjectReader<Request>()
        .Text(TaskKey.IdField, static (request, id) => request.Id = id)
        .Text(TaskKey.NameField, static (request, name) => request.Name = name)
        .Add(
            Field.OfTime("scheduled_time", "The time to dismiss. Use this or until."),
            static (ref json, table, field, request) => json.Time(table, field, request.NowMs, out request.ScheduledMs)
                && (request.ScheduledMs != 0 || json.Refuse(table, field)))
        .Add(
            Field.OfTime(
                "until",
                "Dismisses all due times up to and including this time. It can be in the future, for a planned pause; "
                    + "a later call replaces it."),
            static (ref json, table, field, request) => json.Time(table, field, request.NowMs, out request.UntilMs)
                && (request.UntilMs != 0 || json.Refuse(table, field)))
        .Flag(
            "skip", "With in_order: also dismisses times that have had no attempt. They will never be sent.",
            static (request, value) => request.Skips = value)
        .CheckedText(
            new("followers", FieldType.Text, FieldRefusals.OneOf(Dismiss, Run))
            {
                Choices = [Dismiss, Run],
                Doc = "dismiss also dismisses the time in all later steps. run starts the followers of successes, for "
                    + "work that was done by hand.",
            },
            static (request, word) => (request.Followers = word) is Dismiss or Run)
        .WithIntent(static request => request.Intent);

    private readonly OptimisticChange _change = new(state.Replica, MaxAttempts, StateErrors.KeptChanging);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out Request request)
    {
        request = new Request { NowMs = state.NowMs };
        var error = Reader.ReadDocument(body, request)
            ?? TaskKey.Read(request.Id, request.Name, out request.Key)
            ?? request.Intent.ReadPlan();
        if (error is not null)
            return error;
        var hasOneTime = request.ScheduledMs != 0;
        var hasUntil = request.UntilMs != 0;
        if (!hasOneTime && !hasUntil)
            return ApiError.BadRequest(RequestRefusals.BothMissing("scheduled_time", "until"));
        if (hasOneTime && hasUntil)
            return ApiError.BadRequest(RequestRefusals.UseOnlyOne("scheduled_time", "until"));

        var hasOnePastTime = hasOneTime && request.ScheduledMs <= request.NowMs;
        if (request.Followers == Run && !hasOnePastTime)
            return ApiError.BadRequest(ActionRefusals.FollowersNeedPastTime);
        return null;
    }

    public async ValueTask<ApiResult<DismissResponse>> RunAsync(Request request, ICaller caller)
    {
        caller.Audit?.AddTask(request.Key, state.Tasks);
        caller.Audit?.Purpose = (request.UntilMs != 0 ? "until " : "scheduled_time ")
            + UnixTime.Format(Math.Max(request.UntilMs, request.ScheduledMs));
        if (request.Followers == Run
            && caller.Role.Lacks(ApiRole.Write, ActionRefusals.RunningFollowers) is { } refusal)
            return refusal;

        var draft = request.Intent.NewDraft(state);
        var (response, error) = await (request.Followers == Dismiss
            ? DismissStepsAsync(request, draft, caller.Aborted)
            : _change.RunAsync(() => TryAsync(request, draft), caller.Aborted));
        return error is not null ? error : response! with { Plan = draft?.Token, Preview = draft?.Preview };
    }

    /// <summary>
    /// Dismisses the times in the task and then in its later steps, with one command for each. If the call ends
    /// halfway, the next step still owes the time, and status says so. The reverse order could hide a loss: if the
    /// first step then succeeded on Monday, its followers would have dismissed Monday, and nothing would show that.
    /// </summary>
    private async Task<ApiResult<DismissResponse>> DismissStepsAsync(
        Request request, PlanDraft? draft, CancellationToken aborted)
    {
        if (!await state.Replica.ReadBarrierAsync(aborted))
            return WriteOutcome.NoMajority;
        if (request.Key.FindIn(state.Tasks) is not { } first)
            return request.Key.NotFound();
        var steps = state.Tasks.Order.WithFollowers(first).FindAll(step =>
            state.Shows(step.Id)
            && (step.Id == first.Id || step.IsWatched || step.HasAnyFailure || step.HasOnlyHeldRuns));
        if (steps.Count > MaxSteps)
        {
            return new ApiError(ApiCode.Conflict, ActionRefusals.TooManyToDismiss(MaxSteps), ApiReason.LimitReached);
        }

        var done = new List<DismissedStep>();
        var warnings = new List<Wording>();
        foreach (var step in steps)
        {
            // With in_order, a time without any attempt can be dismissed only with skip. A later step cannot have had
            // an attempt for a time that the step before it has not done, so it gets skip without being asked.
            var own = request with
            {
                Key = new TaskKey(step.Id, null), Skips = request.Skips || (first.IsInOrder && step.IsFollower),
            };
            var (response, error) = await _change.RunAsync(() => TryAsync(own, draft), aborted);

            // This step has nothing to dismiss, which is an error only if it is the only step.
            if (error?.Reason == ApiReason.NotWatched && steps.Count > 1)
                continue;
            if (error is not null)
            {
                var hasWritten = draft is null && done.Exists(static one => one.Dismissed > 0);
                return !hasWritten ? error : error.AfterEarlierWrites() with
                {
                    Text = ActionRefusals.SomeDismissed(DebtWarnings.NameOf(step), error.Text),
                };
            }

            warnings.AddRange((response!.Warnings ?? []).Select(text =>
                FieldRefusals.At(DebtWarnings.NameOf(step), text)));
            done.Add(new DismissedStep
            {
                TaskId = response.TaskId,
                Name = ResponseValue.OrNull(step.Definition.Name),
                Dismissed = response.Dismissed,
                Outstanding = response.Outstanding,
            });
        }

        var order = state.Tasks.Order;
        var hasOwingStepOfOtherTeam =
            order.WithFollowers(first).Exists(step => !state.Shows(step.Id) && order.OwesDismissed(step));
        if (hasOwingStepOfOtherTeam)
            warnings.Add(RunWarnings.StepOfOtherTeam);

        var dismissed = done.Sum(static step => step.Dismissed);
        var foundNoTime = dismissed == 0 && request.UntilMs == 0;
        if (foundNoTime && state.ViewOf(first).At(request.ScheduledMs).Status != TimeStatus.Dismissed)
            warnings.Add(RunWarnings.NothingDismissed);
        return new DismissResponse
        {
            TaskId = first.Id.ToString(),
            Dismissed = dismissed,
            Outstanding = done.Find(step => step.TaskId == first.Id.ToString())?.Outstanding ?? 0,
            Steps = done,
            Warnings = warnings,
        };
    }

    /// <summary>Returns null if the task has changed before the command was applied.</summary>
    private async Task<ApiResult<DismissResponse>?> TryAsync(Request request, PlanDraft? draft)
    {
        if (request.Key.FindIn(state.Tasks) is not { } task)
            return request.Key.NotFound();

        // A time that is still to come can be dismissed only with in_order, or with skip in a follower.
        var isFuture = request.ScheduledMs > state.NowMs;
        var mayDismissAhead = task.Ordering.DismissalStopsSending || (request.Skips && task.IsFollower);
        if (isFuture && !mayDismissAhead)
        {
            return ApiError.BadRequest(
                ActionRefusals.NotDueYet(
                    UnixTime.Format(request.ScheduledMs),
                    task.IsWatched ? ActionRefusals.DismissUntil : ActionRefusals.PauseInstead));
        }

        var wish = new DismissalRequest(request.ScheduledMs, request.UntilMs)
        {
            Skips = request.Skips, RunsFollowers = request.Followers == Run,
        };
        var plan = new DismissalBuilder(state, settings, task, wish);

        // A task without done_within owes nothing, so only its runs and the times in a pause can be dismissed.
        var hasNoRuns =
            task is { IsWatched: false, Runs.IsEmpty: true, LastRun: null, OwnBodies: null, Unresolved: null };
        if (hasNoRuns && plan.Command.Due is null)
            return state.ErrorOf(ResultCode.NotWatched, request.Key)!;
        if (plan.Error is { } refusal)
            return refusal;

        if (RefuseUnplanned(request, task, plan) is { } outdated)
            return outdated;

        DismissResult result;
        if (draft is not null)
        {
            draft.Count(task);
            draft.Count(task, plan.Times, warnings: 0);
            result = plan.Predict();
        }
        else
        {
            var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeDismiss(plan.Command));
            if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed })
                return null;
            if (state.ErrorOf(outcome, request.Key) is { } error)
                return error;

            result = plan.Correct(DismissResult.Parser.ParseFrom(((ProposeOutcome.Applied)outcome).Result.Data.Span));
        }

        return new DismissResponse
        {
            TaskId = task.Id.ToString(),
            Dismissed = result.Dismissed,
            Outstanding = result.Outstanding,
            Warnings = request.Followers.Length == 0
                ? plan.Check.WarningsOf(result.Dismissed)
                : plan.Check.WarningsOfStep(result.Dismissed),
        };
    }

    /// <summary>
    /// A dry run counts each step, and its runs. A time without a run may be new, because a follower gets it only when
    /// the step before it is dismissed. And an until in the future also stands for the runs that have yet to come.
    /// </summary>
    private static ApiError? RefuseUnplanned(Request request, TaskRecord task, DismissalBuilder dismissal)
    {
        var plan = request.Intent.Plan;
        if (!plan.IsWhole)
            return null;
        if (plan.IsEdited(task))
            return Plan.Edited;

        var hasTimes = request.UntilMs > request.NowMs
            || dismissal.Times.TrueForAll(time => time.Latest is null || plan.Has(task.Id, time));
        return plan.Has(task.Id) && hasTimes ? null : Plan.Outdated;
    }

    internal sealed record Request
    {
        /// <summary>The time from which a delay in the request counts.</summary>
        public long NowMs;
        public string? Id;
        public string? Name;
        public TaskKey Key;
        public long ScheduledMs;
        public long UntilMs;
        public bool Skips;
        public Intent Intent = new(PlanAction.Dismiss);

        /// <summary>"dismiss" or "run", or empty if the request does not say what the followers do.</summary>
        public string Followers = "";
    }
}
