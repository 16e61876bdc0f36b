using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Restores;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Writes the tasks whose state depends on tasks of the cluster: a unit that replaces some, and a follower that joins
/// one. Each is one log entry, which names the revisions that it was computed from. So a crash leaves a whole unit or
/// none of it, and a run that ends meanwhile makes the log refuse the entry, which is then computed again.
/// </summary>
internal sealed class ChainImport(StateAccess state, IImportTarget target, ImportBatch batch, ImportReport report)
{
    private const int MaxTries = 8;
    private const int MaxShownTimes = 20;

    /// <summary>The clocks of two nodes can differ by this much.</summary>
    private const long MaxOffsetMs = 10_000;

    private readonly ScheduleCache _schedules = new();

    // The tasks that the unit replaces under another name, by their names in the file.
    private readonly Dictionary<string, TaskRecord> _renamed = new(StringComparer.Ordinal);

    /// <summary>The pause for chains that replace tasks. Null if the import replaces none.</summary>
    public PauseMessage? Pause { get; init; }

    /// <summary>The task of the cluster that this one replaces, or null.</summary>
    public TaskRecord? FindReplaced(TaskRecordMessage task) => Pause is null ? null : batch.Namesakes.Find(task);

    /// <summary>The watched task of the cluster whose successes this one follows, or null.</summary>
    public TaskRecord? FindJoined(EncodedDefinition definition) =>
        definition.After is { When: AfterWhen.Succeeds } after
        && FindStep(after.Name) is { IsWatched: true } predecessor ? predecessor : null;

    /// <param name="chain">In the order in which they must be written.</param>
    /// <param name="replaces">Whether they replace tasks, and so are all paused.</param>
    public async Task WriteAsync(IReadOnlyList<HeldTask> chain, bool replaces)
    {
        await batch.WriteAsync();
        for (var tries = 1; !report.HasStopped; tries++)
        {
            foreach (var (item, _, _) in replaces ? chain : [])
            {
                if (batch.Namesakes.FindRenamed(item.Task) is { } other)
                    _renamed[NameOf(item.Task)] = other;
            }

            var command = new Restore();
            var replaced = new List<ReplacedTask>();
            var effects = new RestoreEffects(state, target.Calendars);
            var error = chain.Select(held => Add(command, held.Item.Task, replaces ? effects : null, replaced)).ToList()
                .Find(static error => error is not null) ?? RefuseOrphans(command) ?? ImportBatch.RefuseSize(command);
            List<Wording> warnings = [.. effects.Warnings(), .. _renamed.Select(WarnOfRename)];
            _renamed.Clear();
            var codes = error is null ? await batch.SendAsync(command, chain[0].Line) : [];
            if (codes is [ResultCode.Changed, ..] && tries < MaxTries)
                continue;

            var isWritten = codes is [ResultCode.Ok, ..];
            foreach (var (index, (item, line, _)) in chain.Index())
            {
                if (error is not null)
                    report.Reject(line, error);
                else if (codes.Count > 0)
                    batch.Count(codes[index], isWritten ? command.Items[index] : item, TaskLineKind.Instance, line);
            }

            if (isWritten)
            {
                replaced.ForEach(report.CountReplaced);
                warnings.ForEach(report.Warn);
            }

            return;
        }
    }

    private static string NameOf(TaskRecordMessage task) => task.Definition.View.Name;

    private static ApiError CannotReplace(TaskRecordMessage task, string why) => new(
        ApiCode.Conflict, $"\"{NameOf(task)}\" cannot be replaced, and the tasks linked to it stay as they are: {why}",
        ApiReason.LimitReached);

    private static string WarnOfRename(KeyValuePair<string, TaskRecord> renamed) =>
        $"\"{renamed.Key}\" replaces \"{renamed.Value.Definition.Name}\", which is the same task under another name. "
        + "Before you resume it, apply its set again or restart the application that declares it.";

    private static ReplacedTask Describe(TaskRecord task, TaskRecord replaced, Succession succession) => new()
    {
        Name = task.Definition.Name,
        TaskId = task.Id.ToString(),
        ReplacedTaskId = replaced.Id.ToString(),
        Differs = !SameDefinition.Is(task.Definition, replaced.Definition),
        Runs = succession.RunCount,
        Settled = [.. succession.Ended.Where(static time => time.IsSettled).TakeLast(MaxShownTimes).Select(TimeOf)],
        Failed = [.. succession.Ended.Where(static time => !time.IsSettled).TakeLast(MaxShownTimes).Select(TimeOf)],
    };

    private static Moment TimeOf(TimeAccount time) => new(time.ScheduledMs);

    /// <summary>Adds a task to the command. Returns why it cannot be written, or null.</summary>
    private ApiError? Add(Restore command, TaskRecordMessage line, RestoreEffects? unit, List<ReplacedTask> shown)
    {
        var task = RestoredTask.RecordOf(line, null, target.Queues);
        var nowMs = state.NowMs;
        var joined = task.IsFollower ? FindJoined(task.Definition) : null;
        if (!task.IsFollower || (joined is not null && !task.IsWatched))
        {
            var watched = DebtRules.Watch(task, joined?.Ledger!.Terms ?? task.Definition.Watch, 0);
            task = MarkRules.BeginsLedger(task, watched, state.Tasks.Version) ? MarkRules.MarkExtra(watched) : watched;
        }

        var replaced = unit is null ? null : FindReplaced(line);
        if (replaced is not null)
        {
            if (replaced.Ledger is { OlderCount: > 0 })
                return CannotReplace(line, "it has more outstanding runs than it can list; dismiss the oldest first");
            var succession = new Succession(
                replaced, state.Tasks.Order.Up(replaced), state.Tasks.Failures, DueTimesOf, nowMs, state.Tasks.Version);
            task = succession.PassTo(task, BusinessDays.ZoneOf(Up(task)[^1]));
            if (replaced.Definition.Name != task.Definition.Name)
                task = task with { FormerName = replaced.Definition.Name };
            Expect(command, replaced, isReplaced: true);
            shown.Add(Describe(task, replaced, succession));
            if (succession.MayLackMakeUps)
            {
                report.Warn(
                    $"\"{NameOf(line)}\" has had runs by hand, and no longer remembers all its runs. If one made up a "
                    + "time from before the task was declared again, dismiss that time before you resume the task.");
            }
        }

        if (joined is not null)
        {
            var due = DueTimesOf(task);
            var heardMs = batch.Namesakes.BackupMs - MaxOffsetMs;
            task = MissedSuccesses.Owe(task, Up(joined), due, heardMs, nowMs);
            Expect(command, joined, isReplaced: false);
        }

        var message = SnapshotFormat.MessageOf(task with { Links = null });
        message.Predecessor = line.Predecessor;
        message.Followers.Add(line.Followers);
        if (unit is not null)
            RestoredTask.Hold(message, Pause!);
        unit?.Add(replaced, task);
        command.Items.Add(new RestoreItem { Task = message });
        return RestoredTask.Refusal(message, state.Tasks.Version) is { } why
            ? CannotReplace(line, $"with the runs of both, {why}")
            : null;
    }

    /// <summary>A task that follows or needs a name that goes away would wait for ever.</summary>
    private ApiError? RefuseOrphans(Restore command) =>
        (from item in command.Items
         let replaced = _renamed.GetValueOrDefault(NameOf(item.Task))
         where replaced is not null
         from id in replaced.Followers.Concat(state.Tasks.Needs.Of(replaced.Definition.Name))
         where !command.Expected.Any(expected => expected.Replace && expected.TaskId == id.Value)
         select CannotReplace(
             item.Task,
             $"it is called \"{replaced.Definition.Name}\" here, and task {id} follows or needs that name; "
             + "delete that task first")).FirstOrDefault();

    private TaskRecord? FindStep(string name) => target.FindByName(name) ?? _renamed.GetValueOrDefault(name);

    private void Expect(Restore command, TaskRecord task, bool isReplaced)
    {
        var expected = new ExpectedTask { TaskId = task.Id.Value, Revision = task.Revision, Replace = isReplaced };
        if (state.Tasks.Version.Has(Rule.ReplacingRestores))
            command.Expected.Add(expected);
    }

    /// <summary>The task, and the steps of the cluster before it.</summary>
    private List<TaskRecord> Up(TaskRecord task)
    {
        List<TaskRecord> steps = [task];
        var seen = new HashSet<TaskId>();
        while (steps[^1].Definition.After is { } after
            && FindStep(after.Name) is { } earlier && seen.Add(earlier.Id))
            steps.Add(earlier);
        return steps;
    }

    /// <summary>Those of the first task in its chain. For a follower, they include the taken ones.</summary>
    private DueTimes? DueTimesOf(TaskRecord task)
    {
        var first = Up(task)[^1];
        return first.Definition.Type != TaskType.Periodic || first.IsFollower
            || first.Definition.DelayMs != 0 || first.Definition.IsManual
                ? null
                : _schedules.FindDueTimes(task.IsFollower ? first with { Taken = null } : first, target.Calendars);
    }
}
