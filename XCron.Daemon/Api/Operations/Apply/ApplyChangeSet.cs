using System.Text;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Calendars;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Platform;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Apply;

/// <summary>
/// The batch of commands that makes the state what an apply declares, with the report for its response. This class
/// plans the calendars and queues, and <see cref="ApplyTaskPlanner"/> adds the tasks. The batch expects every item to
/// be as it was read, also an item that does not change. So two concurrent applies never leave a mixture.
/// </summary>
internal sealed class ApplyChangeSet : IDisposable
{
    private const int FingerprintBytes = 16;

    // The index of each item in its array of the request.
    private readonly Dictionary<(string Kind, string Name), int?> _listed = [];
    private readonly List<(ApplyItem Item, StoredCalendar Before, StoredCalendar After)> _updatedCalendars = [];
    private readonly BatchCheck _check;
    private readonly SlotLimits _slots;
    private readonly DeclaringSets _otherSets;

    public ApplyChangeSet(StateAccess state, SlotLimits slots, string set)
    {
        State = state;
        _slots = slots;
        _otherSets = new DeclaringSets(state, set);
        _check = new BatchCheck(state.Tasks);
        foreach (var calendar in state.Tasks.Calendars.All)
            Calendars.Put(calendar);
    }

    public StateAccess State { get; }

    /// <summary>To be proposed only if the report has no error.</summary>
    public Batch Batch { get; } = new() { Atomic = true };

    /// <summary>
    /// Whether all values of headers count as the same, in the request and in the state. Otherwise, a reader could
    /// check guesses at them. Such a plan must never be applied.
    /// </summary>
    public bool MasksHeaders { get; init; }

    public ApplyReport Report { get; } = new();

    public FieldValues Values { get; } = new();

    /// <summary>The calendars as they are after the batch.</summary>
    public CalendarTable Calendars { get; } = new();

    /// <summary>Whether the request has such an item, even one with errors.</summary>
    public bool Lists(string kind, string name) => _listed.ContainsKey((kind, name));

    /// <summary>
    /// Returns the items of one array of the request, and remembers their names. It refuses and leaves out an item that
    /// is not an object or repeats a name.
    /// </summary>
    public List<(ApplyItem Item, ReadOnlyMemory<byte> Json)> ItemsOf(string kind, List<ReadOnlyMemory<byte>> all)
    {
        List<(ApplyItem, ReadOnlyMemory<byte>)> items = [];
        foreach (var (index, json) in all.Index())
        {
            var item = ApplyItem.Of(kind, index, json);
            if (json.Span[0] != '{')
                Report.Refuse(item, ApiError.BadRequest(ApplyRefusals.NoObject(Shown.Text(json.Span))));
            else if (item.Name is { } name && !_listed.TryAdd((kind, name), index))
                RefuseDuplicate(item with { DuplicateOf = _listed[(kind, name)] });
            else
                items.Add((item, json));
        }

        return items;

        void RefuseDuplicate(ApplyItem item) =>
            Report.Refuse(item, ApiError.BadRequest(ApplyRefusals.NameTwice(kind, item.DuplicateOf)));
    }

    /// <summary>Adds the next step, and returns the <see cref="ResultCode"/> that it would have.</summary>
    public int Add(TaskCommand step)
    {
        Batch.Steps.Add(step);
        return _check.Next(step);
    }

    public void AddCalendars(ApplyRequest request)
    {
        foreach (var (item, json) in ItemsOf(ApplyItem.Calendar, request.Calendars))
        {
            var read = new CalendarJson();
            if ((read.Read(json) ?? RefuseDryRun(read)) is { } error)
            {
                Report.Refuse(item, error);
                continue;
            }

            var before = Calendars.Find(item.Name!);
            var after = read.ToStored(before);

            // Only a key with a prefix has a guard.
            if (State.Guard is { } guard)
                CompareCalendar(item, before, after, guard);
            else
                AddCalendar(item, before, after, read);
        }
    }

    /// <summary>
    /// Reports the calendars that change, with what that does to runs. Call this after the tasks are planned.
    /// </summary>
    /// <param name="rescheduled">The tasks whose own changes already say what happens to their runs.</param>
    public void ReportCalendarUpdates(CalendarForecast forecast, IEnumerable<TaskId> rescheduled)
    {
        if (Report.Error is not null)
            return;
        foreach (var (item, before, after) in _updatedCalendars)
        {
            var change = FieldValues.Update(item, Values.Of(before.Message), Values.Of(after.Message));
            Report.Add(change with { Effect = forecast.Of(before, after, rescheduled, out var warnings) });
            Report.WarnOfEffects(item, [.. _otherSets.OfCalendar(before.Message, after.Message), .. warnings]);
        }
    }

    public void AddQueues(ApplyRequest request)
    {
        foreach (var (item, json) in ItemsOf(ApplyItem.Queue, request.Queues))
        {
            // If the item leaves out a limit, the 0 removes it. If it leaves out paused, the queue keeps its pause.
            var queue = new SetQueue { MaxConcurrent = 0, MaxPerSecond = 0 };
            var error = QueueJson.ReadInto(json, queue) ?? State.Guard?.RefuseName("name", queue.Name);
            if (error is not null)
            {
                Report.Refuse(item, error);
                continue;
            }

            var before = State.Tasks.Queues.Find(queue.Name)?.Limits;
            var after = QueueHandlers.LimitsAfter(queue, before);
            Batch.Expected.Add(Expectations.OfQueue(queue.Name, before));
            Report.Warn(item, SlotWarnings.OfQueue(_slots, after.MaxConcurrent));
            if (after.IsPaused && !queue.HasPaused)
                Report.Warn(item, [ApplyRefusals.StaysPaused]);
            if (after == before)
            {
                Report.CountUnchanged();
                continue;
            }

            AddOrRefuse(item, new TaskCommand { SetQueue = queue });
            Report.WarnOfEffects(item, _otherSets.OfQueue(queue.Name, before, after));
            Report.Add(before is null
                ? FieldValues.Creation(item, Values.Of(after))
                : FieldValues.Update(item, Values.Of(before), Values.Of(after)));
        }
    }

    /// <summary>
    /// A hash of the request and of all that the finished plan has read. A dry run returns it as <c>plan</c>, and an
    /// apply with that value makes changes only if the hash is still the same. Runs do not change it. A pause or a
    /// resume does, because the plan could undo that.
    /// </summary>
    public string FingerprintOf(ApplyRequest request)
    {
        var hash = new ManagedSha256();
        hash.Add(Encoding.UTF8.GetBytes($"{request.Set} {request.Prunes} {request.Adopts}"));
        foreach (var item in request.Calendars.Concat(request.Queues).Concat(request.Tasks))
            hash.Add(item.Span);

        // The expectation of the set is left out, because its size also counts tasks that the key does not see. Each
        // task that the key sees has an expectation of its own.
        foreach (var expected in Batch.Expected.Where(static expected => expected.Set.Length == 0))
        {
            var isOfTask = expected.Task.Length > 0;
            var isPaused = isOfTask
                && State.Tasks.FindByName(expected.Task) is { Phase: TaskPhase.Paused };
            hash.Add([.. expected.ToByteArray(), isPaused ? (byte)1 : (byte)0]);
        }

        return Convert.ToHexStringLower(hash.Finish(), 0, FingerprintBytes);
    }

    /// <summary>The stored task as this plan may see it.</summary>
    public TaskRecord Masked(TaskRecord task)
    {
        if (!MasksHeaders)
            return task;
        var definition = TaskDraft.Decode(task.DefinitionBytes);
        TaskFields.Headers.Mask(ref definition);
        return task with { DefinitionBytes = definition.Encode() };
    }

    public void Dispose() => Values.Dispose();

    private static ApiError? RefuseDryRun(CalendarJson read) => read.IsDryRun
        ? ApiError.BadRequest(ApplyRefusals.DryRunOfCalendar)
        : null;

    /// <summary>
    /// A key with a prefix cannot change calendars, which all teams share. The batch does not expect the calendar
    /// either, because the tasks follow the stored calendar whenever it changes.
    /// </summary>
    private void CompareCalendar(ApplyItem item, StoredCalendar? stored, StoredCalendar declared, PrefixGuard guard)
    {
        if (stored is null)
            Report.Refuse(item, guard.NewCalendar);
        else if (declared.Hash != stored.Hash)
            Report.Warn(item, [guard.OtherCalendar]);
        else
            Report.CountUnchanged();
    }

    private void AddCalendar(ApplyItem item, StoredCalendar? before, StoredCalendar after, CalendarJson read)
    {
        Calendars.Put(after);
        Batch.Expected.Add(Expectations.OfCalendar(after.Name, before));
        Report.Warn(item, [.. read.Warnings, .. CalendarPresenter.WarningsOf(after, before, State)]);
        if (after.Hash == before?.Hash)
        {
            Report.CountUnchanged();
            return;
        }

        AddOrRefuse(item, new TaskCommand { SetCalendar = after.Message });
        if (before is null)
            Report.Add(FieldValues.Creation(item, Values.Of(after.Message)));
        else
            _updatedCalendars.Add((item, before, after));
    }

    /// <summary>
    /// Adds the step for a calendar or a queue, and refuses the item if there would be too many of them.
    /// </summary>
    private void AddOrRefuse(ApplyItem item, TaskCommand step)
    {
        var code = Add(step);
        if (StateErrors.ErrorWithoutState(code, definition: default) is { } error)
            Report.Refuse(item, error);
    }
}
