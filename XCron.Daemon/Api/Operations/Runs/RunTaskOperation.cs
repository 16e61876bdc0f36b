using Google.Protobuf;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// POST /xcron/runTask: starts one run by hand. The run is for now, for a past time (scheduled_time), a repetition of
/// an ended run (again), or a run with its own body.
/// </summary>
internal sealed class RunTaskOperation(StateAccess state, MemoryBudget budget)
    : IBodyOperation<RunTaskOperation.Request, ChangeResponse>
{
    private static readonly ObjectReader<Request> Reader = new ObjectReader<Request>()
        .Text(TaskKey.IdField, static (request, id) => request.Id = id)
        .Text(TaskKey.NameField, static (request, name) => request.Name = name)
        .Add(
            Field.OfTime(
                "scheduled_time",
                "The past time for which to start the run. By default now. Each time gets only one run: if you repeat "
                    + "the request, you get the run_id of the first one."),
            static (ref json, table, field, request) => json.Time(table, field, request.NowMs, out request.ScheduledMs)
                && (request.ScheduledMs != 0 || json.Refuse(table, field)))
        .Text(
            new("again", FieldType.Text, FieldRefusals.RunOfTask)
            {
                Doc = "Instead of scheduled_time: repeats this run, which must have ended.",
            },
            static (request, runId) => request.Again = runId)
        .Flag(
            "extra", "For a one-time task that has yet to run: starts a run now, although it also runs at its time.",
            static (request, value) => request.AllowsExtra = value)
        .Add(
            new("body", FieldType.ObjectOrArray, FieldRefusals.OwnBody(OwnBodies.MaxBodyBytes))
            {
                Doc = "For a periodic task: an extra run sends this in place of the task's body. It counts for no due "
                    + "time. Not with scheduled_time or again.",
            },
            static (ref json, table, field, request) =>
                json.RawValue(table, field, out var raw) && TrySetBody(ref json, request, "body", raw))
        .Add(
            new("text", FieldType.Text, FieldRefusals.AString) { Doc = "Like body, for a text that is sent as it is." },
            static (ref json, table, field, request) => json.Text(table, field, out var text)
                && TrySetBody(ref json, request, "text", StoredBody.OfText(text)));

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out Request request)
    {
        request = new Request { NowMs = state.NowMs };
        if (Reader.ReadDocument(body, request) is { } error)
            return error;
        if (request.HasTime && request.Repeats)
            return ApiError.BadRequest(RequestRefusals.UseOnlyOne("scheduled_time", "again"));
        if (!request.Body.IsEmpty && (request.HasTime || request.Repeats))
            return ApiError.BadRequest(RequestRefusals.BodyWithTime);

        if (request.Repeats && !RunId.IsValid(request.Again))
        {
            return ApiError.BadRequest(
                FieldRefusals.Wrong("again", Shown.Text(request.Again), FieldRefusals.RunOfTask));
        }
        return TaskKey.Read(request.Id, request.Name, out request.Key) ?? RefuseFuture(request);
    }

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(Request request, ICaller caller)
    {
        var key = request.Key;
        var body = request.Body;

        // The verdict on a past time needs the current state of that time and of its day. And another node may just
        // have created or replaced a one-time task.
        var mayBeOneTime = key.FindIn(state.Tasks) is not { Definition.Type: TaskType.Periodic };
        var needsCurrentState = request.HasTime || request.Repeats || (mayBeOneTime && !request.AllowsExtra);
        if (needsCurrentState && !await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.NoMajority;
        var task = key.FindIn(state.Tasks);
        var gate = new RepairGate(state, budget, caller.Role);

        // A task that stores its settled times must not count a run for 10:17 as the run of a due time. The state
        // cannot compute due times, so the command says that this time is extra: not of the schedule, and not owed.
        // That is judged for the time as it was given.
        var isExtra = false;
        if (task is not null && request.HasTime && SettledRules.AreKeptBy(task))
        {
            var times = new ScheduledTimes(state, state.AccountOf(task));
            isExtra = IsUnknownTime(times, request.ScheduledMs);

            // If Monday has its run at another hour, the request is about that run.
            request.ScheduledMs = times.OfSameDay(request.ScheduledMs);
            if (request.ScheduledMs > request.NowMs)
                return state.ErrorOf(ResultCode.StillDue, key)!;
        }

        // If the time already has an open run, the call opens no further run, and needs no memory for one.
        if (task is not null && task.Runs.FindAt(request.ScheduledMs) is null
            && gate.RefuseMemory(task) is { } noMemory)
            return noMemory;
        if (!body.IsEmpty && task is not null && TaskSize.CheckRun(task, body.Length) is { } tooLarge)
            return tooLarge;
        using var reservation = new MemoryReservation(budget);
        if (reservation.AddAll(body.Length) is { } noRoom)
            return noRoom;
        caller.Audit?.AddTask(key, state.Tasks);

        // A run for now gets the present millisecond as its time. A task that is behind, such as a paused one, may
        // have a due time at exactly that millisecond, which it has yet to send. A run with its own body must not take
        // that time from the schedule, so it is then for the millisecond before.
        var wouldTakeDueTime = !body.IsEmpty && task is { NextDueMs: not 0 } && request.NowMs > task.NextDueMs
            && !WillNeverBeDue(task, request.NowMs);
        var command = new RunTask
        {
            TaskId = key.Id.Value,
            Name = key.Name ?? "",
            NowMs = wouldTakeDueTime ? request.NowMs - 1 : request.NowMs,
            ScheduledMs = request.ScheduledMs,
            Again = request.Again,
            OffSchedule = task is not null && WillNeverBeDue(task, request.ScheduledMs),
            Body = body,
            Extra = isExtra,
        };
        var verdict = task is null ? null : Judge(task, request, command);
        if (verdict?.Error is { } refusal)
            return refusal;

        // The time has succeeded or already has a run, so nothing is proposed.
        if (verdict?.Outcome == RepairOutcome.Known)
            return ChangePresenter.ResponseOf(new(task!.Id, request.ScheduledMs) { Existing = true }, null);
        if (task is not null && RefuseExtra(task, request) is { } twice)
            return twice;

        var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeRun(command));
        Wording[] warnings = task is null ? [] : [.. verdict?.Warnings ?? [], .. WarningsOf(task, request) ?? []];
        return state.ResultOf(key, outcome, warnings.Length == 0 ? null : warnings);
    }

    /// <summary>
    /// A one-time task that has yet to run would do its work twice, with two run ids. Such a task takes no body, and
    /// the log says that.
    /// </summary>
    private static ApiError? RefuseExtra(TaskRecord task, Request request)
    {
        var dueMs = Math.Max(task.NextDueMs, task.QueuedDueMs);
        if (task.Definition.Type != TaskType.OneShot || dueMs == 0 || request.AllowsExtra || !request.Body.IsEmpty)
            return null;

        var target = CommandLines.TargetOf(task.Definition.Name, task.Id.ToString());
        return new ApiError(
            ApiCode.Conflict,
            ActionRefusals.HasYetToRun(DebtCauses.Format(dueMs, Zone.Utc), target),
            ApiReason.ExtraRequired);
    }

    /// <summary>Whether neither the task's runs nor its schedule have this time.</summary>
    private static bool IsUnknownTime(ScheduledTimes times, long timeMs)
    {
        var isKnownExactly = times.Find(timeMs) == timeMs;
        return !isKnownExactly && !times.IsOfSchedule(timeMs);
    }

    /// <summary>Null if the request names neither a run that the task knows nor a time.</summary>
    private RepairVerdict? Judge(TaskRecord task, Request request, RunTask command)
    {
        if (RepeatedIn(task, request) is { } repeated)
            return state.CheckOf(task).OfRepetition(command, repeated);
        return command.ScheduledMs != 0 ? state.CheckOf(task).OfFirstRun(command) : null;
    }

    private static RunAccount? RepeatedIn(TaskRecord task, Request request) =>
        RunId.Parse(request.Again) is { } run && run.Task == task.Id
            ? new RecordAccount(task).Runs.Find(one => one.Sequence == run.Sequence)
            : null;

    /// <summary>
    /// A new run of a one-time task may do its work twice if another run is being retried. In all other cases, only
    /// followers can need a warning.
    /// </summary>
    private Wording[]? WarningsOf(TaskRecord task, Request request)
    {
        if (task.Definition.Type != TaskType.OneShot || task.Runs.FindAt(request.ScheduledMs) is not null)
            return WarningsOfFollowers(task, request);
        return task.Runs.FindFailing() is { } retrying
            ? [RunWarnings.SecondId(RunId.Format(task.Id, retrying.Sequence))]
            : WarningsOfFollowers(task, request);
    }

    /// <summary>
    /// For again: warns of the followers that have already run for this time. A follower of successes runs once for
    /// each time, so the repetition does not start them again.
    /// </summary>
    private Wording[]? WarningsOfFollowers(TaskRecord task, Request request)
    {
        const int MaxNamed = 10;
        if (task.Followers.IsEmpty || RepeatedIn(task, request) is not { HasOwnBody: false, ScheduledMs: var timeMs })
            return null;
        var done = task.Followers.Select(state.Tasks.Find).OfType<TaskRecord>()
            .Where(one => one.Definition.After!.When == AfterWhen.Succeeds && new RecordAccount(one).Remembers(timeMs))
            .Take(MaxNamed).Select(DebtWarnings.NameOf).ToList();
        var command = CommandLines.RepeatDays(
            CommandLines.TargetOf(task.Definition.Name, task.Id.ToString()), timeMs, timeMs,
            state.Tasks.ZoneOf(task) ?? Zone.Utc);
        return done.Count == 0 ? null : [RunWarnings.FollowersKeepResults(string.Join(", ", done), command)];
    }

    private static bool TrySetBody(ref StrictJson json, Request request, string name, ReadOnlyMemory<byte> stored)
    {
        if (!request.Body.IsEmpty)
            return json.Fail(ApiError.BadRequest(RequestRefusals.LeaveOneOut("body", "text")));
        request.Body = ByteString.CopyFrom(stored.Span);
        return stored.Length <= OwnBodies.MaxBodyBytes || json.Fail(new ApiError(
            ApiCode.TooLarge, FieldRefusals.OwnBodyTooLarge(name, stored.Length, OwnBodies.MaxBodyBytes)));
    }

    private static ApiError? RefuseFuture(Request request) => request.ScheduledMs <= request.NowMs
        ? null
        : ApiError.BadRequest(
            ActionRefusals.TimeToCome(UnixTime.Format(request.ScheduledMs), UnixTime.Format(request.NowMs)));

    /// <summary>
    /// Whether the time is after the task's next due time, and is not one of its due times. A task that is paused since
    /// Monday still has Monday as its next due time. Its schedule may yet send Tuesday 06:00, but never Tuesday 10:17.
    /// Clients send such a current time as scheduled_time, so that they can safely repeat the call.
    /// </summary>
    private bool WillNeverBeDue(TaskRecord task, long scheduledMs)
    {
        if (task.NextDueMs == 0 || scheduledMs <= task.NextDueMs)
            return false;
        if (CalendarPlanner.Of(task, state.Tasks.Calendars) is { } calendar)
            return !calendar.IsDue(scheduledMs);
        var terms = task.Definition.Terms;
        return terms.Type == TaskType.OneShot
            || (ScheduleParser.Parse(terms.Format, terms.Timezone, task.NextDueMs) is ScheduleParse.Parsed parsed
                && parsed.Schedule.NextAfter(scheduledMs - 1) != scheduledMs);
    }

    internal sealed class Request
    {
        /// <summary>When the request was read.</summary>
        public long NowMs;
        public string? Id;
        public string? Name;
        public TaskKey Key;

        /// <summary>0 for a run for now.</summary>
        public long ScheduledMs;

        /// <summary>The id of the run to repeat, or empty.</summary>
        public string Again = "";

        /// <summary>In the form in which a definition stores a body. Empty if the run sends the task's body.</summary>
        public ByteString Body = ByteString.Empty;

        public bool AllowsExtra;

        public bool HasTime => ScheduledMs != 0;

        public bool Repeats => Again.Length > 0;
    }
}
