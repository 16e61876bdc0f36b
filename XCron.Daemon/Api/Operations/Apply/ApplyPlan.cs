using System.Text;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Calendars;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Platform;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Apply;

/// <summary>
/// Compares a request with the state as it is now, and makes the batch that removes the differences. The batch expects
/// every item to be as it was read, also those that do not change. So two applies never leave a mixture.
/// </summary>
internal sealed class ApplyPlan : IDisposable
{
    private const int FingerprintBytes = 16;

    private readonly Dictionary<(string Kind, string Name), int?> _listed = [];
    private readonly List<(ApplyItem Item, StoredCalendar Before, StoredCalendar After)> _updatedCalendars = [];
    private readonly BatchCheck _check;
    private readonly SlotLimits _places;

    public ApplyPlan(StateAccess state, SlotLimits places)
    {
        State = state;
        _places = places;
        _check = new BatchCheck(state.Tasks);
        foreach (var calendar in state.Tasks.Calendars.All)
            Calendars.Put(calendar);
    }

    public StateAccess State { get; }

    /// <summary>To be proposed only if the report has no error.</summary>
    public Batch Batch { get; } = new() { Atomic = true };

    public ApplyReport Report { get; } = new();

    public FieldValues Values { get; } = new();

    /// <summary>The calendars as they are after the batch.</summary>
    public CalendarTable Calendars { get; } = new();

    /// <summary>Whether the request has such an item, even one with errors.</summary>
    public bool Lists(string kind, string name) => _listed.ContainsKey((kind, name));

    /// <summary>
    /// Returns the items, except those that are refused because they are no objects or repeat a name.
    /// </summary>
    public List<(ApplyItem Item, ReadOnlyMemory<byte> Json)> ItemsOf(string kind, List<ReadOnlyMemory<byte>> all)
    {
        List<(ApplyItem, ReadOnlyMemory<byte>)> items = [];
        foreach (var (index, json) in all.Index())
        {
            var item = ApplyItem.Of(kind, index, json);
            if (json.Span[0] != '{')
                Report.Refuse(item, ApiError.BadRequest($"the item is {Shown.Text(json.Span)}; must be an object"));
            else if (item.Name is { } name && !_listed.TryAdd((kind, name), index))
                Report.Refuse(item, ApiError.BadRequest($"name is also that of {kind}s[{_listed[(kind, name)]}]"));
            else
                items.Add((item, json));
        }

        return items;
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
            var after = new StoredCalendar(read.Calendar);
            if (State.Guard is { } guard)
            {
                // The tasks of a team follow the stored calendar, whoever changes it, and whenever.
                if (before is null)
                    Report.Refuse(item, guard.NewCalendar);
                else if (after.Hash != before.Hash)
                    Report.Warn(item, [guard.OtherCalendar]);
                else
                    Report.CountUnchanged();
                continue;
            }

            Calendars.Put(after);
            Batch.Expected.Add(Expectations.OfCalendar(after.Name, before));
            Report.Warn(item, [.. read.Warnings, .. CalendarPresenter.WarningsOf(after, before, State)]);
            if (after.Hash == before?.Hash)
            {
                Report.CountUnchanged();
                continue;
            }

            if (StateErrors.OfDefinition(Add(new TaskCommand { SetCalendar = after.Message }), default) is { } full)
                Report.Refuse(item, full);
            if (before is null)
                Report.Add(FieldValues.Creation(item, Values.Of(after.Message)));
            else
                _updatedCalendars.Add((item, before, after));
        }
    }

    /// <summary>Reports the calendars that change, with what they do to runs. Call it after the tasks.</summary>
    /// <param name="forecast">Finds those runs.</param>
    /// <param name="rescheduled">The tasks whose own changes say what happens to their runs.</param>
    public void ReportCalendarUpdates(CalendarForecast forecast, IEnumerable<TaskId> rescheduled)
    {
        foreach (var (item, before, after) in Report.Error is null ? _updatedCalendars : [])
        {
            var change = FieldValues.Update(item, Values.Of(before.Message), Values.Of(after.Message));
            Report.Add(change with { Effect = forecast.Of(before, after, rescheduled, out var warnings) });
            Report.WarnOfEffects(item, warnings);
        }
    }

    public void AddQueues(ApplyRequest request)
    {
        foreach (var (item, json) in ItemsOf(ApplyItem.Queue, request.Queues))
        {
            // A limit that is left out is removed, but a pause stays.
            var queue = new SetQueue { MaxConcurrent = 0, MaxPerSecond = 0 };
            if ((QueueJson.ReadInto(json, queue) ?? State.Guard?.RefuseName("name", queue.Name))
                is { } error)
            {
                Report.Refuse(item, error);
                continue;
            }

            var before = State.Tasks.Queues.Find(queue.Name)?.Limits;
            var after = QueueHandlers.LimitsAfter(queue, before);
            Batch.Expected.Add(Expectations.OfQueue(queue.Name, before));
            Report.Warn(item, SlotWarnings.OfQueue(_places, after.MaxConcurrent));
            if (after.IsPaused && !queue.HasPaused)
                Report.Warn(item, ["The queue is paused, and stays so. To resume it, set paused to false."]);
            if (after == before)
            {
                Report.CountUnchanged();
                continue;
            }

            if (StateErrors.OfDefinition(Add(new TaskCommand { SetQueue = queue }), default) is { } full)
                Report.Refuse(item, full);
            Report.Add(before is null
                ? FieldValues.Creation(item, Values.Of(after))
                : FieldValues.Update(item, Values.Of(before), Values.Of(after)));
        }
    }

    /// <summary>
    /// Stands for the request and for all that the finished plan has read. Runs do not change it. A pause or a resume
    /// does, because the plan could undo it.
    /// </summary>
    public string FingerprintOf(ApplyRequest request)
    {
        var hash = new ManagedSha256();
        hash.Add(Encoding.UTF8.GetBytes($"{request.Set} {request.Prunes} {request.Adopts}"));
        foreach (var item in request.Calendars.Concat(request.Queues).Concat(request.Tasks))
            hash.Add(item.Span);

        // The size of the set also counts tasks that the key does not see. The others each have an expectation.
        foreach (var expected in Batch.Expected.Where(static expected => expected.Set.Length == 0))
        {
            var isPaused = expected.Task is not "" and var name
                && State.Tasks.FindByName(name) is { Phase: TaskPhase.Paused };
            hash.Add([.. expected.ToByteArray(), isPaused ? (byte)1 : (byte)0]);
        }

        return Convert.ToHexStringLower(hash.Finish(), 0, FingerprintBytes);
    }

    public void Dispose() => Values.Dispose();

    private static ApiError? RefuseDryRun(CalendarJson read) => read.IsDryRun
        ? ApiError.BadRequest("dry_run is given for one calendar; must be given for the whole request")
        : null;
}
