using System.Text;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Apply;

/// <summary>
/// Adds the tasks of a request to a plan that already has its queues and calendars. Use it only once.
/// </summary>
internal sealed class ApplyTaskPlanner
{
    private const int MaxNamed = 10;

    private readonly ApplyPlan _plan;
    private readonly ApplyRequest _request;
    private readonly ITaskReader _state;
    private readonly TaskValidator _validator;
    private readonly TaskPlanner _planner;
    private readonly Renames _renames;
    private readonly byte[] _set;
    private readonly long _nowMs;
    private readonly long _leadMs;

    // The valid tasks of the request and the pruned ones, by name.
    private readonly Dictionary<string, (ApplyItem Item, PlannedTask Task)> _tasks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _depths = new(StringComparer.Ordinal);

    /// <param name="plan">Gets the steps.</param>
    /// <param name="request">The request.</param>
    /// <param name="settings">For the checks of tasks.</param>
    /// <param name="leadMs">How far from now the changed schedules of existing tasks begin.</param>
    public ApplyTaskPlanner(ApplyPlan plan, ApplyRequest request, ApiSettings settings, long leadMs)
    {
        _plan = plan;
        _request = request;
        _state = plan.State.Tasks;
        _validator = new TaskValidator(plan.State, settings, plan.Calendars);
        _planner = new TaskPlanner(plan.State, settings, _validator);
        _renames = new Renames(plan, request.Set);
        _set = Encoding.UTF8.GetBytes(request.Set);
        _nowMs = plan.State.NowMs;
        _leadMs = leadMs;
    }

    /// <summary>The existing tasks that the steps delete, pause, resume or give another schedule.</summary>
    public IEnumerable<TaskId> Rescheduled =>
        from one in _tasks.Values
        where one.Task.Before is not null && (one.Task.MovesRuns || one.Task.Definition.IsEmpty)
        select one.Task.Before!.Id;

    /// <summary>Adds the steps. Returns about how much more memory they need.</summary>
    public long AddSteps()
    {
        // A task can come before the renamed one that it follows.
        foreach (var read in _plan.ItemsOf(ApplyItem.Task, _request.Tasks).ConvertAll(one => Read(one.Item, one.Json)))
            PlanTask(read);
        if (_request.Prunes)
            PlanPrune();
        PlanDependents();
        var mayBeRenamed = WarnOfHiddenRename();

        var warnings = new ChangeEffects(
            _plan.State,
            _plan.Calendars,
            name => _tasks.GetValueOrDefault(name).Task is { Steps.Count: > 0 } task ? task : null)
        {
            AdvisesBackfills = !mayBeRenamed,
        };

        // A predecessor is defined before its followers. Deletes come last, and begin at the ends of chains.
        var changed = _tasks.Values.Where(static one => one.Task.Steps.Count > 0).ToArray();
        var growth = new GrowthEstimate(_state);
        var bytes = 0L;
        foreach (var (item, task) in changed.OrderBy(one =>
            one.Task.Definition.IsEmpty ? (1, -DepthOf(one.Item.Name!)) : (0, DepthOf(one.Item.Name!))))
        {
            foreach (var step in task.Steps)
            {
                if (ErrorOf(_plan.Add(step), item, task) is { } error)
                    _plan.Report.Refuse(item, error);
            }

            bytes += growth.Add(task.Before, task.Definition.Span)
                + (sizeof(char) * (task.Steps[0].Update?.Renames == true
                    ? task.Before!.Definition.Utf8Name.Length
                    : task.Steps[0].Create?.Tasks[0].FormerName.Length ?? 0));
            _plan.Report.Add(TaskDifference.Of(task, _plan.Values, _set));
            _plan.Report.WarnOfEffects(item, warnings.Of(task));
        }

        // A task with an error of its own would look missing.
        if (_plan.Report.Error is null)
            CheckOrder();
        return bytes + _plan.Batch.Steps.Sum(step => step.SetCalendar is { } calendar
            && _state.Calendars.Find(calendar.Name) is null ? StoredCalendar.BytesOf(calendar) : 0);
    }

    /// <summary>Logs the warnings that tasks have got. Call this after the batch was applied.</summary>
    public void LogWarnings(WarningLog warningLog)
    {
        foreach (var (item, task) in _tasks.Values)
        {
            if (task.Steps.Count > 0 && !task.Definition.IsEmpty && _state.FindByName(item.Name!) is { } stored)
                warningLog.Report(stored.Id, task.Definition.Span, task.Before?.DefinitionBytes);
        }
    }

    private void CheckOrder()
    {
        var errors = 0;
        foreach (var fault in _state.Order.NewCheck().Change(_plan.Batch.Steps).NewFaults())
        {
            // The task may just have been renamed. The log then refuses the batch.
            if (!_tasks.TryGetValue(fault.Cause, out var cause))
                continue;
            if (fault.IsWarning)
                _plan.Report.WarnOfEffects(cause.Item, [OrderFaults.WarningOf(fault, _plan.State.Guard)]);
            else if (++errors <= OrderFaults.MaxShown)
                _plan.Report.Refuse(cause.Item, OrderFaults.ErrorOf(fault, _plan.State.Guard));
            else
                return;
        }
    }

    private ReadTask Read(ApplyItem item, ReadOnlyMemory<byte> json)
    {
        var task = new TaskDraft();
        var errors = TaskItem.Read(json, _set, ref task);
        var from = task.Text(TaskFields.RenamedFrom);
        var record = (TaskRecord?)null;
        task.Reset(TaskFields.RenamedFrom);
        if (item.Name is not null && _renames.Find(item.Name, from, out record) is { } refusal)
            errors.Add(refusal);
        if (errors.Count == 0 && record is not null && record.Definition.Name != from)
        {
            _plan.Report.Warn(
                item,
                [
                    $"{record.Definition.Name} had this name before, so it is renamed back. It keeps its id and its "
                        + "days. To get a new task instead, delete it first.",
                ]);
        }

        record ??= item.Name is null ? null : _state.FindHolder(item.Name);
        if (record is not null && RefuseOwner(record) is { } foreign)
        {
            var field = record.Definition.Name == item.Name ? "name" : TaskFields.RenamedFrom.Path;
            errors.Add(new ApiError(ApiCode.Conflict, $"{field} belongs to {foreign}", ApiReason.NameTaken));
        }

        return new ReadTask(item, task, record, from, errors);
    }

    private void PlanTask(ReadTask read)
    {
        var (item, task, record, from, errors) = read;
        PlannedTask? planned = null;
        if (errors.Count == 0 && PlanTask(ref task, record, out planned) is { } error)
        {
            // The validator stops at an error in the schedule, and the callback can have another one.
            errors.Add(error);
            if (_validator.CompleteRest(ref task) is { } other && other != error)
                errors.Add(other);
        }

        if (planned is not null && _renames.FindOldNameIn(planned.Definition.Span) is { } old)
        {
            errors.Add(ApiError.BadRequest(
                $"format or needs has {old}, which the request renames; write {_renames.NewNameOf(old)} there"));
        }

        errors.ForEach(each => _plan.Report.Refuse(item, each));
        if (planned is null || errors.Count > 0)
            return;
        _tasks[item.Name!] = (item, planned);
        _plan.Batch.Expected.Add(Expectations.OfTask(record?.Definition.Name ?? item.Name!, record));
        if (record is not null && record.Definition.Name != item.Name)
        {
            planned.Steps[0].Update.Renames = true;
            _plan.Batch.Expected.Add(Expectations.OfTask(item.Name!, null));
        }

        if (record is null && _state.Version.Has(Rule.SettledTimes))
            planned.Steps[0].Create.Tasks[0].FormerName = from;
        _plan.Report.Warn(item, TaskWarnings.Of(planned.Definition.Span));
        if (record is { IsFinished: true } && !planned.MovesRuns)
            _plan.Report.Warn(item, ["The task has finished and does not run. Change end_at or max_runs to go on."]);
        if (planned.Steps.Count == 0)
            _plan.Report.CountUnchanged();
    }

    private ApiError? PlanTask(ref TaskDraft task, TaskRecord? record, out PlannedTask? planned)
    {
        if (record is null)
            return _planner.Create(ref task, null, _nowMs, out planned);

        // A delay counts from the create, or each apply would move it.
        planned = null;
        if (_planner.Normalize(ref task, record.CreateTimeMs) is { } error)
            return error;
        TaskItem.KeepSameJson(ref task, TaskDraft.Decode(record.DefinitionBytes));

        // To follow a rename is no new schedule.
        var followed = _renames.Follow(record);
        if (_planner.Update(ref task, followed, _nowMs + _leadMs, out planned) is { } wrong)
            return wrong;
        if (!ReferenceEquals(followed, record) && planned!.Steps is not [{ Update: not null }, ..])
            planned.Steps.Insert(0, StepTo(followed));
        planned = planned! with { Before = record };
        return null;
    }

    private static TaskCommand StepTo(TaskRecord followed) => new()
    {
        Update = new()
        {
            TaskId = followed.Id.Value,
            Revision = followed.Revision,
            Definition = UnsafeByteOperations.UnsafeWrap(followed.DefinitionBytes),
        },
    };

    /// <summary>Says whose task it is if the request cannot have it. Otherwise null.</summary>
    private string? RefuseOwner(TaskRecord record)
    {
        var set = record.Definition.Set;
        return record.Definition.Type != TaskType.Periodic
            ? "a one-time task; choose another name, or delete that task"
            : set.IsEmpty ? _request.Adopts ? null : "a task of no set; to take it over, apply with adopt"
            : set.SequenceEqual(_set) ? null
            : $"a task of the set {Shown.Text(set)}; choose another name, or change its set with updateTask";
    }

    /// <summary>Gives the new names to the followers and needs of tasks that the request does not declare.</summary>
    private void PlanDependents()
    {
        foreach (var id in _renames.Dependents)
        {
            var record = _state.Find(id);
            var item = new ApplyItem(ApplyItem.Task, null, _renames.NewNameOf(record?.Definition.Name ?? ""));
            if (item.Name is "")
            {
                _plan.Report.Refuse(item with { Name = null }, new ApiError(
                    ApiCode.Conflict,
                    "a renamed task is followed or needed by a task that has no name, or that this key does not see; "
                    + "give that task a name, or use a key that sees it",
                    ApiReason.HasFollowers));
            }
            else if (!_plan.Lists(ApplyItem.Task, item.Name!) && !_tasks.ContainsKey(item.Name!))
            {
                var followed = _renames.Follow(record!);
                _tasks[item.Name!] = (item, new PlannedTask(record, followed, [StepTo(followed)]));
                _plan.Batch.Expected.Add(Expectations.OfTask(item.Name!, record));
                _plan.Report.Warn(item, ["It follows or needs a renamed task. Declare it with the new name."]);
            }
        }
    }

    /// <summary>A new task does not know the days of the one that it replaces. Returns whether it has warned.</summary>
    private bool WarnOfHiddenRename()
    {
        var created = _tasks.Values.Where(static one => one.Task is { Before: null, After: { } after }
            && (after.IsInOrder || after.Definition.Watch.WithinMs != 0 || after.Definition.After is not null))
            .ToList();
        var dropped = created.Count == 0 ? [] : _renames.Dropped.Take(MaxNamed).Select(DebtWarnings.NameOf).ToList();
        foreach (var (item, _) in dropped.Count == 0 ? [] : created.Take(MaxNamed))
        {
            _plan.Report.WarnOfEffects(
                item,
                [
                    $"This creates {item.Name}, and no longer declares {string.Join(", ", dropped)}. If that is the "
                        + "same job, give it renamed_from. A new task has other run ids, so a day can be done twice.",
                ]);
        }

        return dropped.Count > 0;
    }

    private void PlanPrune()
    {
        var members = _state.Sets.Of(_request.Set);
        _plan.Batch.Expected.Add(Expectations.OfSet(_request.Set, members));
        foreach (var record in members.Order().Select(_state.Find).OfType<TaskRecord>())
        {
            var name = record.Definition.Name;
            if (_plan.Lists(ApplyItem.Task, name) || _renames.Has(name) || !record.Definition.Set.SequenceEqual(_set))
                continue;
            _tasks[name] = (new ApplyItem(ApplyItem.Task, null, name), PlannedTask.OfDelete(record));
            _plan.Batch.Expected.Add(Expectations.OfTask(name, record));
        }
    }

    /// <summary>How many tasks are before this one in its chain. In a cycle, it is any number.</summary>
    private int DepthOf(string name)
    {
        var unknown = new Stack<string>();
        var earlier = name;
        for (; earlier is not null && _depths.TryAdd(earlier, 0); earlier = PredecessorOf(earlier))
            unknown.Push(earlier);
        var depth = earlier is null ? -1 : _depths[earlier];
        while (unknown.TryPop(out var next))
            _depths[next] = ++depth;
        return _depths[name];
    }

    private string? PredecessorOf(string name) =>
        _tasks.TryGetValue(name, out var one) && !one.Task.Definition.IsEmpty
            ? one.Task.Definition.View.After?.Name
            : _state.FindByName(name)?.Definition.After?.Name;

    /// <summary>
    /// Null also if a listed item is missing because of its own errors, or if a task has just changed.
    /// </summary>
    private ApiError? ErrorOf(int code, ApplyItem item, PlannedTask task)
    {
        EncodedDefinition definition = task.Definition;
        return code switch
        {
            ResultCode.Ok => null,
            ResultCode.NoPredecessor when _plan.Lists(ApplyItem.Task, PredecessorOf(item.Name!)!) => null,
            ResultCode.NoSuchQueue when _plan.Lists(
                ApplyItem.Queue, Encoding.UTF8.GetString(definition.Queue)) => null,
            ResultCode.NoSuchCalendar
                when _plan.Lists(ApplyItem.Calendar, definition.Calendar!.Value.Name) => null,
            ResultCode.HasFollowers => new ApiError(
                ApiCode.Conflict,
                $"prune would delete this task, but other tasks run after it: {FollowersOf(item.Name!, task.Before!)}; "
                + "list it, or change their format",
                ApiReason.HasFollowers),
            ResultCode.JobAtWork => _plan.State.ErrorOf(code, new TaskKey(task.Before!.Id, null)),
            _ => StateErrors.OfDefinition(code, definition),
        };
    }

    /// <summary>The followers that a pruned task would still have.</summary>
    private string FollowersOf(string name, TaskRecord record)
    {
        var others = record.Followers.Select(_state.Find).OfType<TaskRecord>()
            .Select(static follower => follower.Definition.Name is not "" and var own
                ? own
                : $"task {follower.Id}")
            .Where(follower => !_tasks.ContainsKey(follower));
        var listed = _tasks.Where(one => one.Value.Task.Definition.View.After?.Name == name);
        var names = listed.Select(static one => one.Key).Concat(others).Take(MaxNamed);
        return string.Join(", ", names.DefaultIfEmpty(ActionRefusals.UnseenTasks.English));
    }

    /// <summary>An item as it was read, with the task that it is about.</summary>
    private sealed record ReadTask(
        ApplyItem Item, TaskDraft Task, TaskRecord? Record, string From, List<ApiError> Errors);
}
