using XCron.Daemon.Api.Operations.Calendars;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Apply;

/// <summary>
/// POST /xcron/apply: makes a set of tasks, with its queues and calendars, match what the request declares. All changes
/// are one log entry. If an item changes in the meantime, the log refuses that entry, and the plan is made again.
/// </summary>
internal sealed class ApplyOperation(
    StateAccess state, ApiSettings settings, MemoryBudget budget, WarningLog warningLog)
    : IBodyOperation<ApplyRequest, ApplyResponse>
{
    /// <summary>
    /// How often the plan is made again because somebody has changed one of its items in the meantime.
    /// </summary>
    private const int MaxAttempts = 16;

    /// <summary>
    /// The limit for the request and for its log entry. max_request_bytes would allow only a few hundred tasks.
    /// </summary>
    private const int MaxBytes = ApiLimits.MaxApplyBytes;

    private const int MaxShownCharacters = 100;

    private static readonly ApiError TooLarge = new(ApiCode.TooLarge, ApplyRefusals.TooLarge(MaxBytes));

    private static readonly ApiError KeptChanging = new(
        ApiCode.Conflict,
        ApplyRefusals.KeptChanging,
        ApiReason.ConcurrentChange);

    private static readonly ApiError Outdated = new(
        ApiCode.Conflict,
        ApplyRefusals.Outdated,
        ApiReason.ConcurrentChange);

    private readonly OptimisticChange _change = new(state.Replica, MaxAttempts, KeptChanging);

    public BodyRules Rules => new() { MaxBytes = MaxBytes, TooLarge = TooLarge, IsKept = true };

    public ApiError? Read(ReadOnlyMemory<byte> body, out ApplyRequest request)
    {
        request = new ApplyRequest();
        return request.Read(body);
    }

    public async ValueTask<ApiResult<ApplyResponse>> RunAsync(ApplyRequest request, ICaller caller)
    {
        caller.Audit?.Purpose = $"set {request.Set}";
        if (!request.IsDryRun && caller.Role.Lacks(ApiRole.Write) is { } notAllowed)
            return notAllowed;
        if (state.Guard?.RefuseName("set", request.Set) is { } error)
            return error;
        if (request.Env is { } env && env != settings.Env)
            return ApiError.BadRequest(ApplyRefusals.OtherEnv(Shown.Cut(env, MaxShownCharacters), settings.Env));

        var start = state.Time.GetTimestamp();
        var leadMs = 0L;
        var result = await _change.RunAsync(TimedTryAsync, caller.Aborted);

        // The call may have deleted a task or paused a queue, so it waits until no node can start such an attempt. It
        // also waits if nothing has changed: an earlier call whose response was lost may just have made the change.
        var mayStopAttempts = request.Prunes || request.Queues.Count > 0;
        if (result.Error is null && !request.IsDryRun && mayStopAttempts)
            await state.AwaitSendBarrier(caller.Aborted);
        return result;

        async Task<ApiResult<ApplyResponse>?> TimedTryAsync()
        {
            var attempt = await TryAsync(request, leadMs, masksHeaders: caller.Role < ApiRole.Write);

            // A new schedule counts from the time of the plan, but the old one runs until the batch is applied. For
            // example, the new schedule is first due at 12:00:01, and meanwhile the old one starts a run for 12:00:02.
            // The log may then refuse the batch, so that no time is used twice. So the next plan lets new schedules
            // begin later, by as long as this try has taken.
            leadMs = (long)state.Time.GetElapsedTime(start).TotalMilliseconds;
            start = state.Time.GetTimestamp();
            return attempt;
        }
    }

    /// <summary>Returns null if the state has changed before the batch was applied.</summary>
    private async Task<ApiResult<ApplyResponse>?> TryAsync(ApplyRequest request, long leadMs, bool masksHeaders)
    {
        using var plan = new ApplyChangeSet(state, settings.Slots, request.Set) { MasksHeaders = masksHeaders };
        plan.AddCalendars(request);
        plan.AddQueues(request);
        var tasks = new ApplyTaskPlanner(plan, request, settings, leadMs);
        using var memory = new MemoryReservation(budget);
        var (growthBytes, isRepair) = tasks.AddSteps();

        // A file or a template that came out empty is far more likely than the wish to delete a whole set.
        if (request.Tasks.Count == 0 && tasks.Deletes)
            return new ApiError(ApiCode.Conflict, ApplyRefusals.PrunesAll(request.Set));
        var noMemory = memory.AddAll(growthBytes, isRepair);
        var forecast = new CalendarForecast(state, settings) { IsDeclared = name => plan.Lists(ApplyItem.Task, name) };
        plan.ReportCalendarUpdates(forecast, tasks.Rescheduled);
        var response = plan.Report.ToResponse(request.IsDryRun);
        if (plan.Report.Error is { } wrong)
            return new ApiResult<ApplyResponse>(response, wrong);

        // The fingerprint covers the headers, so a reader neither gets it nor learns whether one fits.
        if (masksHeaders)
        {
            return response with
            {
                HeadersIgnored = true, Warnings = [.. response.Warnings ?? [], ApplyRefusals.HeadersIgnored],
            };
        }

        // There is nothing to change. The field plan is then not checked: a client that has lost the response of its
        // apply repeats the call with a fingerprint that its own changes have outdated.
        if (plan.Batch.Steps.Count == 0)
            return response;

        // The fingerprint is a hash of the request and of all that the plan has read. A dry run returns it as plan, and
        // a client sends it back to get only the changes that it has seen. If somebody edits an item after this check,
        // the log refuses the batch, and the next try finds another fingerprint.
        var fingerprint = request.IsDryRun || request.Plan is not null ? plan.FingerprintOf(request) : null;
        if (request.Plan is not null && request.Plan != fingerprint)
            return Outdated;
        var command = TaskCommands.EncodeBatch(plan.Batch);
        if (command.Length + ApiLimits.MaxAuthorBytes > MaxBytes)
            return TooLarge;
        if (noMemory is not null)
            return noMemory;
        if (request.IsDryRun)
            return response with { Plan = fingerprint };

        var outcome = await state.Replica.ProposeAsync(command);
        if (outcome is not ProposeOutcome.Applied applied)
            return WriteOutcome.Of(outcome)!;
        var hasStateChanged = applied.Result.Code != ResultCode.Ok;
        if (hasStateChanged)
            return null;
        tasks.LogWarnings(warningLog);
        return response;
    }
}
