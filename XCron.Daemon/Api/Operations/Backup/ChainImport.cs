using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Restores;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Writes the imported tasks whose state depends on tasks of the cluster. There are two cases. A unit (tasks that
/// chains and needs link) replaces tasks of the cluster, and takes over what they have done. Or a follower joins a
/// predecessor in the cluster, and owes the times that it has missed.
/// </summary>
/// <remarks>
/// Each case is one log entry, which names the revisions that it was computed from. So a crash leaves a whole unit or
/// nothing of it. If a run ends in the meantime, the log refuses the entry, and the entry is computed again.
/// </remarks>
internal sealed class ChainImport(StateAccess state, IImportSink sink, ImportBatch batch, ImportReport report)
{
    private const int MaxTries = 8;
    private const int MaxShownTimes = 20;

    /// <summary>The clocks of two nodes can differ by this much.</summary>
    private const long MaxClockOffsetMs = 10_000;

    private readonly ScheduleCache _schedules = new();

    // The tasks of the cluster that the current unit replaces under another name, by their names in the file.
    private readonly Dictionary<string, TaskRecord> _renamed = new(StringComparer.Ordinal);

    /// <summary>The pause that the tasks of a replacing unit get. Null if the import replaces no tasks.</summary>
    public PauseMessage? Pause { get; init; }

    /// <summary>Whether the client has asked the import to replace tasks.</summary>
    public bool MayReplace => Pause is not null;

    /// <summary>The task of the cluster that a task of the file replaces, or null.</summary>
    public TaskRecord? FindReplaced(TaskRecordMessage task) => MayReplace ? batch.ImportConflicts.Find(task) : null;

    /// <summary>The watched task of the cluster whose successes this definition follows, or null.</summary>
    public TaskRecord? FindJoined(EncodedDefinition definition)
    {
        if (definition.After is not { When: AfterWhen.Succeeds } after)
            return null;
        return FindInCluster(after.Name) is { IsWatched: true } predecessor ? predecessor : null;
    }

    /// <summary>Writes the tasks in one log entry, and reports the result of each.</summary>
    /// <param name="tasks">The tasks in the order in which they must be written.</param>
    /// <param name="replaces">Whether the tasks are a replacing unit, and so are all paused.</param>
    public async Task WriteAsync(IReadOnlyList<DeferredTask> tasks, bool replaces)
    {
        await batch.WriteAsync();
        for (var tries = 1; !report.HasStopped; tries++)
        {
            var entry = Plan(tasks, replaces);
            if (entry.Error is { } error)
            {
                foreach (var task in tasks)
                    report.Reject(task.Line, error);
                return;
            }

            // If a task of the cluster has changed since the plan, the log gives every item the code Changed.
            var codes = await batch.SendAsync(entry.Command, tasks[0].Line);
            if (codes is [ResultCode.Changed, ..] && tries < MaxTries)
                continue;
            ReportResults(tasks, entry, codes);
            return;
        }
    }

    private static string NameOf(TaskRecordMessage task) => task.Definition.View.Name;

    private static ApiError CannotReplace(TaskRecordMessage task, Wording why) => new(
        ApiCode.Conflict, ImportRefusals.CannotReplace(NameOf(task), why),
        ApiReason.LimitReached);

    private static Wording WarnOfRename(KeyValuePair<string, TaskRecord> renamed) =>
        ImportRefusals.ReplacesRenamed(renamed.Key, renamed.Value.Definition.Name);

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

    private static Moment TimeOf(TimeView time) => new(time.ScheduledMs);

    /// <summary>Computes the log entry from the state as it is now.</summary>
    private PlannedEntry Plan(IReadOnlyList<DeferredTask> tasks, bool replaces)
    {
        if (replaces)
            NoteRenamed(tasks);

        var command = new Restore();
        var replaced = new List<ReplacedTask>();
        var effects = new RestoreEffects(state, sink.Calendars);
        ApiError? error = null;
        foreach (var task in tasks)
        {
            var refusal = Add(command, task.Item.Task, replaces ? effects : null, replaced);
            error ??= refusal;
        }

        error ??= RefuseOrphans(command) ?? ImportBatch.RefuseSize(command);
        List<Wording> warnings = [.. effects.Warnings(), .. _renamed.Select(WarnOfRename)];
        _renamed.Clear();
        return new PlannedEntry(command, replaced, warnings, error);
    }

    private void NoteRenamed(IReadOnlyList<DeferredTask> tasks)
    {
        foreach (var task in tasks)
        {
            if (batch.ImportConflicts.FindRenamed(task.Item.Task) is { } conflicting)
                _renamed[NameOf(task.Item.Task)] = conflicting;
        }
    }

    private void ReportResults(IReadOnlyList<DeferredTask> tasks, PlannedEntry entry, IReadOnlyList<int> codes)
    {
        // Without codes, the write has failed and the import has stopped.
        if (codes.Count == 0)
            return;

        // A unit is written whole or not at all, so the first code speaks for all items.
        var isWritten = codes[0] == ResultCode.Ok;
        foreach (var (index, task) in tasks.Index())
        {
            var item = isWritten ? entry.Command.Items[index] : task.Item;
            batch.ReportResult(codes[index], item, TaskLineKind.Instance, task.Line);
        }

        if (isWritten)
        {
            entry.Replaced.ForEach(report.CountReplaced);
            entry.Warnings.ForEach(report.Warn);
        }
    }

    /// <summary>Adds a task of the file to the command. Returns why it cannot be written, or null.</summary>
    /// <param name="line">The record that was read from the task's line in the file.</param>
    /// <param name="effects">
    /// Collects what a replacing unit does, for its warnings. Null for a follower that only joins a predecessor.
    /// </param>
    /// <param name="shown">Collects the replaced tasks for the response.</param>
    private ApiError? Add(Restore command, TaskRecordMessage line, RestoreEffects? effects, List<ReplacedTask> shown)
    {
        var restored = RestoredTask.RecordOf(line, queue: null, sink.Queues);
        var nowMs = state.NowMs;
        var joined = restored.IsFollower ? FindJoined(restored.Definition) : null;
        restored = WithWatch(restored, joined);

        var replaced = effects is null ? null : FindReplaced(line);
        if (replaced is not null)
        {
            if (replaced.Ledger is { OlderCount: > 0 })
                return CannotReplace(line, ImportRefusals.TooManyDebts);
            restored = TakeOver(restored, replaced, nowMs, out var succession);
            Expect(command, replaced, isReplaced: true);
            shown.Add(Describe(restored, replaced, succession));
            if (succession.MayLackMakeUps)
                report.Warn(ImportRefusals.MayLackMakeUps(NameOf(line)));
        }

        // If the backup is from Monday, and the predecessor succeeded on Tuesday, the follower owes Tuesday.
        if (joined is not null)
        {
            var due = DueTimesOf(restored);

            // The time of the backup and the ends of runs come from different clocks. So a success shortly before that
            // time may be missing from the backup too.
            var upToDateUntilMs = batch.ImportConflicts.BackupMs - MaxClockOffsetMs;
            restored = MissedSuccesses.Owe(restored, WithPredecessors(joined), due, upToDateUntilMs, nowMs);
            Expect(command, joined, isReplaced: false);
        }

        // The import has found the ids of the predecessor and the followers, and has put them into the line.
        var message = SnapshotFormat.MessageOf(restored with { Links = null });
        message.Predecessor = line.Predecessor;
        message.Followers.Add(line.Followers);
        if (effects is not null)
        {
            RestoredTask.Pause(message, Pause!);
            effects.Add(replaced, restored);
        }

        command.Items.Add(new RestoreItem { Task = message });
        return RestoredTask.Refusal(message, state.Tasks.Version) is { } why
            ? CannotReplace(line, ImportRefusals.WithRunsOfBoth(why))
            : null;
    }

    /// <summary>
    /// Gives a task the watch of its own definition. A follower that is not watched yet gets the watch of the
    /// predecessor that it joins. Other followers stay as they are.
    /// </summary>
    private TaskRecord WithWatch(TaskRecord task, TaskRecord? joined)
    {
        TaskRecord watched;
        if (!task.IsFollower)
            watched = DebtRules.Watch(task, task.Definition.Watch, sinceMs: 0);
        else if (joined is not null && !task.IsWatched)
            watched = DebtRules.Watch(task, joined.Ledger!.Spec, sinceMs: 0);
        else
            return task;

        // If the task gets its first ledger here, its earlier failures have no debts, and would look settled. So its
        // earlier runs are marked as extra, which is the mark of every run that the ledger does not count.
        return RunFlagRules.BeginsLedger(task, watched, state.Tasks.Version)
            ? RunFlagRules.MarkExtra(watched)
            : watched;
    }

    /// <summary>Gives a restored task what the replaced task has done, so that no time is sent twice.</summary>
    private TaskRecord TakeOver(TaskRecord restored, TaskRecord replaced, long nowMs, out Succession succession)
    {
        succession = new Succession(
            replaced, state.Tasks.Order.WithPredecessors(replaced), state.Tasks.Failures, DueTimesOf, nowMs,
            state.Tasks.Version);
        restored = succession.PassTo(restored, BusinessDays.ZoneOf(FirstOfChain(restored)));
        var isRenamed = replaced.Definition.Name != restored.Definition.Name;
        return isRenamed ? restored with { FormerName = replaced.Definition.Name } : restored;
    }

    /// <summary>
    /// A task that is replaced under another name gives up its present name. All tasks that follow or need that name
    /// must be replaced too, or they would wait forever.
    /// </summary>
    private ApiError? RefuseOrphans(Restore command)
    {
        foreach (var item in command.Items)
        {
            if (!_renamed.TryGetValue(NameOf(item.Task), out var replaced))
                continue;
            foreach (var id in replaced.Followers.Concat(state.Tasks.Needs.Of(replaced.Definition.Name)))
            {
                var isReplacedToo = command.Expected.Any(expected => expected.Replace && expected.TaskId == id.Value);
                if (isReplacedToo)
                    continue;
                return CannotReplace(item.Task, ImportRefusals.NameStillNeeded(replaced.Definition.Name, id));
            }
        }

        return null;
    }

    /// <summary>Finds a task by its name in the file, even if the cluster has it under another name.</summary>
    private TaskRecord? FindInCluster(string name) => sink.FindByName(name) ?? _renamed.GetValueOrDefault(name);

    /// <summary>Makes the log refuse the command if this task of the cluster has changed in the meantime.</summary>
    private static void Expect(Restore command, TaskRecord task, bool isReplaced) => command.Expected.Add(
        new ExpectedTask { TaskId = task.Id.Value, Revision = task.Revision, Replace = isReplaced });

    /// <summary>The task, then its predecessor in the cluster, and so on up to the first task of the chain.</summary>
    private List<TaskRecord> WithPredecessors(TaskRecord task)
    {
        List<TaskRecord> steps = [task];
        var seen = new HashSet<TaskId>();
        while (steps[^1].Definition.After is { } after
            && FindInCluster(after.Name) is { } earlier && seen.Add(earlier.Id))
            steps.Add(earlier);
        return steps;
    }

    /// <summary>The task at the start of the chain, or the task itself if it follows no task of the cluster.</summary>
    private TaskRecord FirstOfChain(TaskRecord task) => WithPredecessors(task)[^1];

    /// <summary>
    /// The due times of the first task in the chain, or null if it has no fixed times.
    /// </summary>
    /// <remarks>
    /// After a restore, the first task may skip Tuesday, because the task that it has replaced ran Tuesday already
    /// (<see cref="TaskRecord.Taken"/>). A follower may still owe Tuesday, so for a follower it stays a due time.
    /// </remarks>
    private DueTimes? DueTimesOf(TaskRecord task)
    {
        var first = FirstOfChain(task);
        var hasFixedTimes = first.Definition.Type == TaskType.Periodic && !first.IsFollower
            && first.Definition.DelayMs == 0 && !first.Definition.IsManual;
        if (!hasFixedTimes)
            return null;
        return _schedules.FindDueTimes(task.IsFollower ? first with { Taken = null } : first, sink.Calendars);
    }

    /// <summary>
    /// A command, and what the response says if the log accepts it. With an error, it is not proposed.
    /// </summary>
    private sealed record PlannedEntry(
        Restore Command, List<ReplacedTask> Replaced, List<Wording> Warnings, ApiError? Error);
}
