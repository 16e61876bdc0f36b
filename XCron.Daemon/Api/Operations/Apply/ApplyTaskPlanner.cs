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
using XCron.Daemon.Planning;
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
/// Compares the tasks of an apply with the state, and adds the commands that remove the differences to an
/// <see cref="ApplyChangeSet"/>. These commands are the items of its batch. The change set already has its queues and
/// calendars. <see cref="AddSteps"/> lists the phases. Use an instance only once.
/// </summary>
internal sealed class ApplyTaskPlanner
{
    private const int MaxNamed = 10;

    private readonly ApplyChangeSet _plan;
    private readonly ApplyRequest _request;
    private readonly ITaskReader _state;
    private readonly TaskValidator _validator;
    private readonly TaskPlanner _planner;
    private readonly Renames _renames;
    private readonly byte[] _set;
    private readonly long _nowMs;
    private readonly long _leadMs;

    // By name: the valid tasks of the request, the pruned tasks, and the tasks that only follow a rename.
    private readonly Dictionary<string, PlannedItem> _tasks = new(StringComparer.Ordinal);

    // By name: the results of DepthOf.
    private readonly Dictionary<string, int> _depths = new(StringComparer.Ordinal);

    /// <param name="leadMs">How far from now the changed schedules of existing tasks begin.</param>
    public ApplyTaskPlanner(ApplyChangeSet plan, ApplyRequest request, ApiSettings settings, long leadMs)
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
        from planned in _tasks.Values
        let task = planned.Task
        where task.Before is not null && (task.MovesRuns || IsDelete(task))
        select task.Before!.Id;

    /// <summary>Whether a step deletes a task.</summary>
    public bool Deletes => _tasks.Values.Any(static planned => IsDelete(planned.Task));

    /// <summary>Adds the steps. Returns about how much more memory they need, and whether for repairs.</summary>
    public (long Bytes, bool IsRepair) AddSteps()
    {
        // All items are read first, which finds all renames. A task can come before the renamed task that it follows.
        var items = _plan.ItemsOf(ApplyItem.Task, _request.Tasks).ConvertAll(task => Read(task.Item, task.Json));
        FindUnstatedRenames(items);
        foreach (var read in items)
            PlanItem(read);
        if (_request.Prunes)
            PlanPrune();
        PlanDependents();
        var mayBeRenamed = WarnOfHiddenRename();
        var (taskBytes, isRepair) = AddStepsToBatch(advisesBackfills: !mayBeRenamed);

        // A task with an error of its own is not in the batch, so the check would report it as missing.
        if (_plan.Report.Error is null)
            CheckOrder();
        var calendarBytes = _plan.Batch.Steps.Sum(BytesOfNewCalendar);
        return (taskBytes + calendarBytes, isRepair && calendarBytes == 0);
    }

    /// <summary>Logs the warnings that tasks have got. Call this after the batch was applied.</summary>
    public void LogWarnings(WarningLog warningLog)
    {
        foreach (var (item, task) in _tasks.Values)
        {
            var isCreatedOrUpdated = task.Steps.Count > 0 && !IsDelete(task);
            if (isCreatedOrUpdated && _state.FindByName(item.Name!) is { } stored)
                warningLog.Report(stored.Id, task.Definition.Span, task.Before?.DefinitionBytes);
        }
    }

    private static bool IsDelete(PlannedTask task) => task.Definition.IsEmpty;

    /// <summary>
    /// If renamed_from does not name the task that an item renames, that task was found by its former name. For
    /// example, an earlier apply renamed "pay" to "charge", and this request declares "pay" again.
    /// </summary>
    private static bool IsRenamedBack(TaskRecord renamed, string renamedFrom) => renamed.Definition.Name != renamedFrom;

    /// <summary>A task that is renamed, or is created with renamed_from, also stores its former name.</summary>
    private static int BytesOfFormerName(PlannedTask task)
    {
        var first = task.Steps[0];
        if (first.Update is { Renames: true })
            return sizeof(char) * task.Before!.Definition.Utf8Name.Length;
        return sizeof(char) * (first.Create?.Tasks[0].FormerName.Length ?? 0);
    }

    private long BytesOfNewCalendar(TaskCommand step) =>
        step.SetCalendar is { } calendar && _state.Calendars.Find(calendar.Name) is null
            ? StoredCalendar.BytesOf(calendar)
            : 0;

    /// <summary>
    /// Moves the planned steps into the batch, and reports each change. Returns the growth of task memory, and
    /// whether only tasks in trouble grow.
    /// </summary>
    private (long Bytes, bool IsRepair) AddStepsToBatch(bool advisesBackfills)
    {
        var effects = new ChangeEffects(_plan.State, _plan.Calendars, FindChanged)
        {
            AdvisesBackfills = advisesBackfills,
        };
        var changed = _tasks.Values.Where(static planned => planned.Task.Steps.Count > 0).ToArray();
        var growth = new GrowthEstimate(_state);
        var bytes = 0L;
        foreach (var (item, task) in changed.OrderBy(PositionInBatch))
        {
            foreach (var step in task.Steps)
            {
                var code = _plan.Add(step);
                if (ErrorOf(code, item, task) is { } error)
                    _plan.Report.Refuse(item, error);
            }

            bytes += growth.Add(task.Before, task.Definition.Span) + BytesOfFormerName(task);
            _plan.Report.Add(TaskDifference.Of(task, _plan.Values, _set));
            _plan.Report.WarnOfEffects(item, effects.Of(task));
        }

        foreach (var (item, task) in _tasks.Values.Where(static planned => planned.Task.Steps.Count == 0))
            _plan.Report.Warn(item, effects.OfDroppedPeriods(task));

        return (bytes, growth.IsRepair);
    }

    private PlannedTask? FindChanged(string name) =>
        _tasks.GetValueOrDefault(name).Task is { Steps.Count: > 0 } task ? task : null;

    /// <summary>
    /// A predecessor is defined before its followers. Deletes come last, and begin at the ends of chains.
    /// </summary>
    private (bool IsDelete, int Depth) PositionInBatch(PlannedItem planned)
    {
        var isDelete = IsDelete(planned.Task);
        var depth = DepthOf(planned.Item.Name!);
        return (isDelete, isDelete ? -depth : depth);
    }

    /// <summary>
    /// Reports the tasks with in_order that, after the batch, could not rely on a task which they need or follow.
    /// </summary>
    private void CheckOrder()
    {
        var errors = 0;
        foreach (var fault in _state.Order.NewCheck().Change(_plan.Batch.Steps).NewFaults())
        {
            // The cause of a fault is a task of the batch. If the plan does not know its name, somebody has renamed it
            // since it was read, and the log will refuse the batch anyway.
            if (!_tasks.TryGetValue(fault.Cause, out var cause))
                continue;
            if (fault.IsWarning)
            {
                _plan.Report.WarnOfEffects(cause.Item, [OrderFaults.WarningOf(fault, _plan.State.Guard)]);
                continue;
            }

            errors++;
            if (errors > OrderFaults.MaxShown)
                return;
            _plan.Report.Refuse(cause.Item, OrderFaults.ErrorOf(fault, _plan.State.Guard));
        }
    }

    /// <summary>Reads the fields of an item, and finds the existing task that it changes or renames.</summary>
    private ReadTask Read(ApplyItem item, ReadOnlyMemory<byte> json)
    {
        var task = new TaskDraft();
        var errors = TaskItem.Read(json, _set, ref task);
        var renamedFrom = task.Text(TaskFields.RenamedFrom);
        task.Reset(TaskFields.RenamedFrom);
        if (_plan.MasksHeaders)
            TaskFields.Headers.Mask(ref task);
        if (item.Name is null)
            return new ReadTask(item, task, Record: null, renamedFrom, errors);

        if (_renames.Register(item.Name, renamedFrom, out var record) is { } refusal)
            errors.Add(refusal);

        // Here, the record is the task that the item renames, or null.
        if (errors.Count == 0 && record is not null && IsRenamedBack(record, renamedFrom))
            _plan.Report.Warn(item, [ApplyRefusals.RenamedBack(record.Definition.Name)]);

        record ??= _state.FindHolder(item.Name);
        if (record is not null && DescribeIfForeign(record) is { } foreign)
        {
            var field = record.Definition.Name == item.Name ? "name" : TaskFields.RenamedFrom.Path;
            errors.Add(new ApiError(ApiCode.Conflict, ApplyRefusals.BelongsTo(field, foreign), ApiReason.NameTaken));
        }

        return new ReadTask(item, task, record is null ? null : _plan.Masked(record), renamedFrom, errors);
    }

    /// <summary>Gives each new item the task that it renames without renamed_from, or an error if that is unclear.
    /// </summary>
    private void FindUnstatedRenames(List<ReadTask> items)
    {
        if (!items.Exists(static read => read.Record is null) || !_renames.Lost.Any())
            return;

        List<LookAlikes.Gained> gained = [];
        foreach (var (index, read) in items.Index())
        {
            var task = read.Task;
            var namesZone = TaskDefaults.ChosenIn(in task).HasFlag(Chosen.Timezone);
            if (read is { Record: null, Errors: [] } && _validator.CompleteLike(ref task, stored: null, _nowMs) is null)
                gained.Add(new(index, EncodedDefinition.Decode(task.Encode()), namesZone));
        }

        foreach (var (index, renamed, error) in new LookAlikes(_renames, _request.Prunes, _nowMs).Find(gained))
        {
            items[index] = items[index] with { Record = renamed };
            if (renamed is null)
                items[index].Errors.Add(error!);
            else
                _plan.Report.WarnOfEffects(items[index].Item, [ChangeWarnings.Renamed(renamed.Definition.Name)]);
        }
    }

    /// <summary>Plans the steps for an item of the request, or reports its errors.</summary>
    private void PlanItem(ReadTask read)
    {
        var (item, task, record, _, errors) = read;
        PlannedTask? planned = null;
        if (errors.Count == 0)
        {
            var error = record is null
                ? _planner.Create(ref task, null, _nowMs, out planned)
                : PlanUpdate(ref task, record, out planned);
            if (error is not null)
            {
                errors.Add(error);

                // The validator stops at an error in the schedule, but the callback can have an error too.
                if (_validator.CompleteRest(ref task) is { } other && other != error)
                    errors.Add(other);
            }
        }

        if (planned is not null && _renames.FindOldNameIn(planned.Definition.Span) is { } old)
            errors.Add(ApiError.BadRequest(ApplyRefusals.UsesOldName(old, _renames.NewNameOf(old))));

        errors.ForEach(error => _plan.Report.Refuse(item, error));
        if (planned is not null && errors.Count == 0)
            Accept(read, planned);
    }

    /// <summary>Keeps a valid task, and makes the batch expect it to be as it was read.</summary>
    private void Accept(ReadTask read, PlannedTask planned)
    {
        var item = read.Item;
        var record = read.Record;
        _tasks[item.Name!] = new PlannedItem(item, planned);
        _plan.Batch.Expected.Add(Expectations.OfTask(record?.Definition.Name ?? item.Name!, record));
        var isRenamed = record is not null && record.Definition.Name != item.Name;
        if (isRenamed)
        {
            // The new name must still be free.
            planned.Steps[0].Update.Renames = true;
            _plan.Batch.Expected.Add(Expectations.OfTask(item.Name!, null));
        }

        // A new task stores its renamed_from, so that a later restore finds it under the name that the backup has.
        if (record is null)
            planned.Steps[0].Create.Tasks[0].FormerName = read.RenamedFrom;
        _plan.Report.Warn(item, TaskWarnings.Of(planned.Definition.Span));

        // A calendar that the same request extends can give a finished task further runs.
        var after = CalendarPlanner.AsReplanned(planned.After!, _plan.Calendars, _nowMs);
        if (TaskWarnings.OfEnd(after, _nowMs) is { } ended)
            _plan.Report.Warn(item, [ended]);
        else if (record is { IsFinished: true } && !planned.MovesRuns && after.NextDueMs == 0)
            _plan.Report.Warn(item, [ApplyRefusals.HasFinished]);
        if (planned.Steps.Count == 0)
            _plan.Report.CountUnchanged();
    }

    private ApiError? PlanUpdate(ref TaskDraft task, TaskRecord record, out PlannedTask? planned)
    {
        // A delay in the definition counts from the create of the task. If it counted from now, each apply would move
        // it.
        planned = null;
        if (_validator.CompleteLike(ref task, record, record.CreateTimeMs) is { } error)
            return error;
        TaskItem.KeepSameJson(ref task, TaskDraft.Decode(record.DefinitionBytes));

        // If "pay" is renamed to "charge", the change from "@after pay" to "@after charge" is not a new schedule. So
        // the item is compared with a task that already has the new names.
        var withNewNames = _renames.WithNewNames(record);
        if (_planner.Update(ref task, withNewNames, _nowMs + _leadMs, out planned) is { } wrong)
            return wrong;

        // WithNewNames returns the same object if it has replaced no name. If it has, and nothing else differs, the
        // planner has seen no change. An update is then still needed to store the new names.
        var namesDiffer = !ReferenceEquals(withNewNames, record);
        if (namesDiffer && planned!.Steps is not [{ Update: not null }, ..])
            planned.Steps.Insert(0, UpdateTo(withNewNames));
        planned = planned! with { Before = record };
        return null;
    }

    private static TaskCommand UpdateTo(TaskRecord task) => new()
    {
        Update = new()
        {
            TaskId = task.Id.Value,
            Revision = task.Revision,
            Definition = UnsafeByteOperations.UnsafeWrap(task.DefinitionBytes),
        },
    };

    /// <summary>
    /// Describes an existing task that the request may not change. Returns null if the request may change it.
    /// </summary>
    private Wording? DescribeIfForeign(TaskRecord record)
    {
        var set = record.Definition.Set;
        if (record.Definition.Type != TaskType.Periodic)
            return ApplyRefusals.OneTimeTask;
        if (set.IsEmpty)
            return _request.Adopts ? null : ApplyRefusals.TaskOfNoSet;
        if (set.SequenceEqual(_set))
            return null;
        return ApplyRefusals.TaskOfOtherSet(Shown.Text(set));
    }

    /// <summary>Updates the tasks that follow or need a renamed task, and that the request does not declare.</summary>
    private void PlanDependents()
    {
        foreach (var id in _renames.Dependents)
        {
            // Find returns null for a task that the key does not see.
            var record = _state.Find(id);
            var item = new ApplyItem(ApplyItem.Task, null, _renames.NewNameOf(record?.Definition.Name ?? ""));
            var isUnnamedOrUnseen = item.Name is "";
            if (isUnnamedOrUnseen)
            {
                _plan.Report.Refuse(item with { Name = null }, new ApiError(
                    ApiCode.Conflict,
                    ApplyRefusals.UnseenDependent,
                    ApiReason.HasFollowers));
            }
            else if (!_plan.Lists(ApplyItem.Task, item.Name!) && !_tasks.ContainsKey(item.Name!))
            {
                var updated = _renames.WithNewNames(record!);
                _tasks[item.Name!] = new PlannedItem(item, new PlannedTask(record, updated, [UpdateTo(updated)]));
                _plan.Batch.Expected.Add(Expectations.OfTask(item.Name!, record));
                _plan.Report.Warn(item, [ApplyRefusals.FollowsRenamed]);
            }
        }
    }

    /// <summary>
    /// Warns if the request drops a watched task and creates one that may be the same job with another schedule or
    /// callback. The new task does not know that the old task has done Monday, and could do Monday again. Returns
    /// whether it has warned.
    /// </summary>
    private bool WarnOfHiddenRename()
    {
        var created = _tasks.Values.Where(static planned => CreatesTaskThatMayOwe(planned.Task)).ToList();
        if (created.Count == 0)
            return false;
        var dropped = _renames.Lost.Where(static task => task.IsWatched).Take(MaxNamed).Select(DebtWarnings.NameOf)
            .ToList();
        if (dropped.Count == 0)
            return false;

        foreach (var (item, _) in created.Take(MaxNamed))
        {
            _plan.Report.WarnOfEffects(item, [ApplyRefusals.MayBeRename(item.Name, string.Join(", ", dropped))]);
        }

        return true;
    }

    private static bool CreatesTaskThatMayOwe(PlannedTask task)
    {
        if (task is not { Before: null, After: { } created })
            return false;
        return created.IsInOrder || created.Definition.Watch.WithinMs != 0 || created.Definition.After is not null;
    }

    /// <summary>Plans to delete the tasks of the set that the request neither declares nor renames.</summary>
    private void PlanPrune()
    {
        var members = _state.Sets.Of(_request.Set);
        _plan.Batch.Expected.Add(Expectations.OfSet(_request.Set, members));
        foreach (var record in members.Order().Select(_state.Find).OfType<TaskRecord>())
        {
            var name = record.Definition.Name;
            var isKept = _plan.Lists(ApplyItem.Task, name) || _renames.IsRenamed(name);
            if (isKept || !record.Definition.Set.SequenceEqual(_set))
                continue;
            _tasks[name] = new PlannedItem(new ApplyItem(ApplyItem.Task, null, name), PlannedTask.OfDelete(record));
            _plan.Batch.Expected.Add(Expectations.OfTask(name, record));
        }
    }

    /// <summary>How many tasks are before this one in its chain. In a cycle, it is any number.</summary>
    private int DepthOf(string name)
    {
        // Walk up the chain until it ends or a depth is known. The provisional 0 ends the walk in a cycle.
        var unknown = new Stack<string>();
        var earlier = name;
        while (earlier is not null && _depths.TryAdd(earlier, 0))
        {
            unknown.Push(earlier);
            earlier = PredecessorOf(earlier);
        }

        var depth = earlier is null ? 0 : _depths[earlier] + 1;
        while (unknown.TryPop(out var next))
        {
            _depths[next] = depth;
            depth++;
        }

        return _depths[name];
    }

    /// <summary>
    /// The name that a task follows after the batch, or null. For a pruned task, the name that it follows now.
    /// </summary>
    private string? PredecessorOf(string name) =>
        _tasks.TryGetValue(name, out var planned) && !IsDelete(planned.Task)
            ? planned.Task.Definition.View.After?.Name
            : _state.FindByName(name)?.Definition.After?.Name;

    /// <summary>
    /// The error for the result that a step would have, or null. There is no error if the step only lacks an item of
    /// the request that has errors of its own. Nor is there one if a task has just changed, because the log then
    /// refuses the batch and it is planned again.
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
                ApplyRefusals.PrunedHasFollowers(FollowersOf(item.Name!, task.Before!)),
                ApiReason.HasFollowers),
            ResultCode.JobAtWork => _plan.State.ErrorOf(code, new TaskKey(task.Before!.Id, null)),
            _ => StateErrors.ErrorWithoutState(code, definition),
        };
    }

    /// <summary>The followers that a pruned task would still have.</summary>
    private Wording FollowersOf(string name, TaskRecord record)
    {
        var unplanned = record.Followers.Select(_state.Find).OfType<TaskRecord>().Select(DebtWarnings.NameOf)
            .Where(follower => !_tasks.ContainsKey(follower));
        var planned = _tasks.Where(pair => pair.Value.Task.Definition.View.After?.Name == name)
            .Select(static pair => pair.Key);
        var names = planned.Concat(unplanned).Take(MaxNamed);
        return Wording.Join(", ", "、", names.Select(Wording.Same).DefaultIfEmpty(ActionRefusals.UnseenTasks));
    }

    /// <summary>An item as it was read.</summary>
    /// <param name="Record">The existing task that the item changes or renames, or null.</param>
    /// <param name="RenamedFrom">The item's renamed_from, or empty.</param>
    private sealed record ReadTask(
        ApplyItem Item, TaskDraft Task, TaskRecord? Record, string RenamedFrom, List<ApiError> Errors);

    private readonly record struct PlannedItem(ApplyItem Item, PlannedTask Task);
}
