using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Changes the definition of a task. If the schedule has changed, the command has <c>ReplacesDue</c> and the new due
/// time. A new name replaces the old name, which is then free. Once the time of a one-time task has come,
/// that time cannot change, because the task would run twice.
/// </summary>
internal static class UpdateTaskHandler
{
    /// <summary>
    /// <paramref name="isChecked"/> says that the update is a step of a batch that was checked as a whole.
    /// </summary>
    public static ApplyResult Apply(StateTables tables, UpdateTask command, bool isChecked = false)
    {
        if (tables.Tasks.Find(new TaskId(command.TaskId)) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);
        if (record.Revision != command.Revision)
            return new ApplyResult(ResultCode.Changed);

        if (Refuse(tables, record, command, isChecked ? null : tables.Order) is { } refusal)
            return refusal;

        EncodedDefinition definition = command.Definition;
        var name = definition.Utf8Name;

        // New due times need a new calendar plan. If the command has none, the owner plans the task again.
        var proposedPlan = record.Plan;
        if (command.ReplacesDue)
            proposedPlan = command.Plan ?? CalendarPlanRules.Outdate(record.Plan);

        // Refuse has checked these three lookups.
        tables.Queues.TryFind(definition, out var queue);
        tables.Calendars.TryPlan(definition, proposedPlan, out var plan);
        new LinkCheck(tables).FindPredecessor(definition, record.Id, out var predecessor, mayBeCycle: false);

        // After a clock was ahead, a rewind makes the chain forget its early runs. None of them may be in progress.
        if (command.Rewinds && ChainRewind.IsBusy(tables, record, command.CorrectedMs))
            return new ApplyResult(ResultCode.RunGoingOn);

        var after = Update(record, command, queue, tables.Version) with { Plan = plan };
        after = after with { Links = ChainLinks.OfSorted(predecessor, record.Followers) };

        after = UpdateWatch(tables, record, after, command);

        // An old failed one-time task may still have the new name, and gives it up.
        var hasNewName = !name.IsEmpty && !name.SequenceEqual(record.Definition.Utf8Name);
        if (hasNewName)
            tables.Displace(tables.FindByName(definition.Name));
        tables.Redefine(record, OrderRules.Switch(record, ClearDueIfWaiting(after)), name);
        UpdateChain(tables, record, command);
        return new ApplyResult(ResultCode.Ok, record.ToChangeResult().Encode());
    }

    /// <summary>
    /// Returns the refusal, or null if the update is possible. <paramref name="order"/> is null for a step of a batch.
    /// The check of the whole batch has then covered cycles, in_order and needs.
    /// </summary>
    public static ApplyResult? Refuse(ITaskLookup state, TaskRecord record, UpdateTask command, Order? order)
    {
        var code = Refuse(record, command);
        if (code == ResultCode.TimeIsOver)
            return new ApplyResult(code, record.ToChangeResult().Encode());
        if (code != ResultCode.Ok)
            return new ApplyResult(code);

        var name = command.Definition.View.Name;
        if (name.Length > 0 && state.FindHolder(name) is { } holder && holder.Id != record.Id)
            return new ApplyResult(ResultCode.NameTaken, new ChangeResult(holder.Id, RunSequence: 0).Encode());

        code = CheckLinks(state, record, command, order);
        return code == ResultCode.Ok ? null : new ApplyResult(code);
    }

    /// <summary>Whether the task is a step of a backfill, and the update changes what it runs after.</summary>
    public static bool RelinksStep(ITaskLookup state, TaskRecord record, EncodedDefinition definition) =>
        Backfills.FirstOf(record, state) is not null && definition.After != record.Definition.After;

    /// <summary>
    /// Checks what does not depend on other tasks, queues or calendars. Returns a <see cref="ResultCode"/>.
    /// </summary>
    public static int Refuse(TaskRecord record, UpdateTask command)
    {
        EncodedDefinition definition = command.Definition;
        if (!definition.TryRead(out var type, out _, out _) || type != record.Definition.Type)
            return ResultCode.Invalid;
        if (!DueChange.IsValid(command.NextDueMs, command.NextDelayMs, 0))
            return ResultCode.Invalid;

        // Only a follower and a task with @manual can do without a due time.
        var removesDueTime = command is { ReplacesDue: true, NextDueMs: 0 };
        if (removesDueTime && definition.After is null && !definition.IsManual)
            return ResultCode.Invalid;

        var beginsOrder = !record.IsInOrder && definition.IsInOrder;
        if (beginsOrder && HasSettledTimeToCome(record, command))
            return ResultCode.SettledTimeToCome;
        if (record.Runs.HasOwnBody && !TakesOwnBodiesAfter(record, command))
            return ResultCode.BodyStillNeeded;

        // A one-time task has no next due time once its time has come.
        return command.ReplacesDue && type == TaskType.OneShot && record.NextDueMs == 0
            ? ResultCode.TimeIsOver
            : ResultCode.Ok;
    }

    /// <summary>
    /// The task after the update, for a proposer that wants to know when it runs. It is not for the store.
    /// </summary>
    public static TaskRecord Preview(TaskRecord record, UpdateTask command, ClusterVersion version)
    {
        var after = Update(record, command, record.Queue, version);
        return ClearDueIfWaiting(after with
        {
            Plan = command.ReplacesDue ? command.Plan : record.Plan,

            // Any id will do: it only matters that the task is a follower, and its predecessor may have no id yet.
            Links = after.Definition.After is null ? null : new ChainLinks(record.Id, []),
        });
    }

    /// <summary>
    /// Checks what the new definition refers to, and who refers to the task. Returns a <see cref="ResultCode"/>.
    /// </summary>
    private static int CheckLinks(ITaskLookup state, TaskRecord record, UpdateTask command, Order? order)
    {
        EncodedDefinition definition = command.Definition;
        if (!state.Queues.TryFind(definition, out _))
            return ResultCode.NoSuchQueue;
        if (!state.Calendars.TryPlan(definition, null, out _))
            return ResultCode.NoSuchCalendar;

        // Followers refer to the task by its name. Only a batch can give them the new name in the same log entry.
        var isInBatch = order is null;
        var renamesPredecessor = !record.Followers.IsEmpty && definition.Name != record.Definition.Name;
        if (renamesPredecessor && !(command.Renames && isInBatch))
            return ResultCode.HasFollowers;

        var linking = new LinkCheck(state).FindPredecessor(definition, record.Id, out _, mayBeCycle: !isInBatch);
        if (linking != ResultCode.Ok)
            return linking;
        if (order is not null && order.Refuses(record, definition))
            return ResultCode.BreaksOrder;
        return RelinksStep(state, record, definition) ? ResultCode.InBackfill : ResultCode.Ok;
    }

    private static bool TakesOwnBodiesAfter(TaskRecord record, UpdateTask command) =>
        (record with { DefinitionBytes = command.Definition.ToByteArray() }).TakesOwnBodies;

    /// <summary>
    /// Whether the task would still send a time that owes nothing, which in_order does not allow. Example: on Monday,
    /// somebody dismisses Tuesday. Without in_order, Tuesday is sent anyway, and with in_order it is not. So in_order
    /// cannot begin until Tuesday's run has passed.
    /// </summary>
    private static bool HasSettledTimeToCome(TaskRecord task, UpdateTask command)
    {
        if (OrderRules.SendsSettledTime(command.ReplacesDue ? ReplaceDue(task, command) : task))
            return true;

        // A follower has no next due time, so any dismissal of its future counts. Times up to SkipUntilMs are an
        // exception, because they get no run anyway.
        return task is { IsFollower: true, Ledger: { } ledger }
            && ledger.DismissedUntilMs > Math.Max(command.NowMs, ledger.SkipUntilMs);
    }

    /// <summary>Starts, changes or ends the ledger, as done_within and only_latest of the new definition say.</summary>
    private static TaskRecord UpdateWatch(StateTables tables, TaskRecord before, TaskRecord after, UpdateTask command)
    {
        var spec = command.Definition.View.Watch;
        if (spec.OnlyLatest && tables.Version.Has(Rule.LastingDismissals))
            after = DebtRules.FreeDismissed(after, tables.Failures, tables.Version);

        // A follower has no done_within of its own. Its chain decides whether it stays watched. Without
        // FollowersKeepDebts, a task first loses its ledger when it becomes a follower.
        var keepsLedger = after.IsFollower && (before.IsFollower || tables.Version.Has(Rule.FollowersKeepDebts));
        return keepsLedger ? after : DebtRules.Watch(after, spec, command.NowMs);
    }

    /// <summary>
    /// Reports skipped and dismissed times to the followers, and corrects the chain after a wrong clock.
    /// </summary>
    private static void UpdateChain(StateTables tables, TaskRecord before, UpdateTask command)
    {
        if (command is { ReplacesDue: true, Skipped: { } skipped })
            tables.Chains.TimesPassed(before, command.Owed, skipped.LastMs, command.NowMs);

        // Coming lists the future times of the new schedule that an earlier dismissal covers.
        if (command.Coming is not null)
            tables.Chains.TimesDismissedAhead(before.Id, command.Coming, command.NowMs);

        // CorrectedMs is the right time after a clock was ahead, or 0.
        if (command.CorrectedMs != 0)
        {
            var first = tables.Find(before.Id)!;
            foreach (var (ahead, right) in ClockRules.Rewind(first, tables.Find, command.CorrectedMs, command.FormerMs))
                tables.Change(ahead, right);
        }

        if (command.Rewinds)
            ChainRewind.Apply(tables, before.Id, command.CorrectedMs);
    }

    private static TaskRecord Update(
        TaskRecord record, UpdateTask command, TaskQueue? queue, ClusterVersion version)
    {
        EncodedDefinition definition = command.Definition;
        var after = record with
        {
            Revision = record.Revision + 1,
            DefinitionBytes = command.Definition.ToByteArray(),
            Queue = queue,
            FormerName = command.Renames ? record.Definition.Name : record.FormerName,
            Runs = KeepBodies(record, definition, version),
            HasForgotten = record.HasForgotten || HidesForgetting(record, definition, version),
        };
        if (version.Has(Rule.FormerUrls) && definition.Url != record.Definition.Url)
            after = MarkUrlChanged(after);
        if (!command.ReplacesDue)
            return after;

        after = ReplaceDue(after, command);

        // Before 0.4, the command had no time, so NowMs is 0.
        if (!version.Has(Rule.FutureDebtsEnd) || command.NowMs == 0 || after.IsFollower)
            return after;

        // Debts of future times belong to the old schedule.
        var hasFutureDebts = after.Ledger is { Debts: [.., var last] } && last.ScheduledMs > command.NowMs;
        return hasFutureDebts ? DebtRules.EndSchedule(after, command.NowMs, command.NowMs, version) : after;
    }

    /// <summary>
    /// Whether the history has dropped runs and now gets more room. A full history is the sign that runs may be
    /// missing. If keep_runs rises from 20 to 50, the history no longer looks full, so the record must store that fact.
    /// </summary>
    private static bool HidesForgetting(TaskRecord record, EncodedDefinition definition, ClusterVersion version) =>
        version.Has(Rule.NotedForgetting)
        && definition.KeptRuns > record.Definition.KeptRuns
        && new RecordRunsView(record).ForgottenUntilMs != 0;

    /// <summary>Moves the task to its new schedule, and records the times of the old schedule that it skips.</summary>
    private static TaskRecord ReplaceDue(TaskRecord task, UpdateTask command)
    {
        task = DebtRules.AddDebts(task, command.Owed);
        var queuedMs = command.DropsQueued ? command.QueuedDueMs : task.QueuedDueMs;
        var losesQueuedTime = task.QueuedDueMs != 0 && task.QueuedDueMs != queuedMs;

        // Before 0.4, the command had no time, and a dropped time was not recorded.
        if (losesQueuedTime && command.NowMs != 0)
        {
            var dropped = new SkippedTimes { FirstMs = task.QueuedDueMs, LastMs = task.QueuedDueMs, Count = 1 };
            task = RunEnding.Miss(task, dropped, SkipReason.NewSchedule, command.NowMs, node: 0);
        }

        if (command.Skipped is { } skipped)
            task = RunEnding.Miss(task, skipped, SkipReason.NewSchedule, command.NowMs, node: 0);
        return task with
        {
            NextDueMs = command.NextDueMs,
            NextDelayMs = (int)command.NextDelayMs,
            QueuedDueMs = queuedMs,
            Phase = task.IsFinished ? TaskPhase.Scheduled : task.Phase,
            ExpireAtMs = 0,
            Ledger = task.Ledger is null ? null : task.Ledger with { NextOwedMs = 0 },
        };
    }

    private static TaskRecord MarkUrlChanged(TaskRecord task) => task with
    {
        Runs = task.Runs.Map(static run => run with { IsUrlChanged = run.Attempt > 0 }),
        History = task.History?.Map(static run => run with { IsUrlChanged = true }),
        KeptFailure = task.KeptFailure is null ? null : task.KeptFailure with { IsUrlChanged = true },
        OwnBodies = task.OwnBodies?.MapFailures(static run => run with { IsUrlChanged = true }),
    };

    /// <summary>
    /// Removes the due time of a task that waits for the end of a run. A follower waits for its predecessor, and a task
    /// with @delay for its own open run.
    /// </summary>
    private static TaskRecord ClearDueIfWaiting(TaskRecord task)
    {
        var waitsForEndOfRun = task.IsFollower
            || (task.Runs.Any(static run => !run.HasOwnBody) && task.Definition.DelayMs != 0);
        return waitsForEndOfRun ? task with { NextDueMs = 0, NextDelayMs = 0, QueuedDueMs = 0 } : task;
    }

    /// <summary>
    /// If a periodic task gets a new body, each open run that has begun keeps the body that it has sent so far. A
    /// one-time task has no later run that would send the new body, so its next attempt does.
    /// </summary>
    private static OpenRuns KeepBodies(TaskRecord record, EncodedDefinition definition, ClusterVersion version)
    {
        var body = record.Definition.Body;
        if (record.Runs.IsEmpty || body.SequenceEqual(definition.Body))
            return record.Runs;

        if (record.Definition.Type == TaskType.OneShot && version.Has(Rule.OneTimeRunsTakeUpdates))
            return record.Runs.Map(static run => run with { Body = null });

        var oldBody = body.ToArray();
        var mayTakeNewBody = version.Has(Rule.WaitingRunsTakeUpdates);
        return record.Runs.Map(run =>
        {
            // With a Body of null, a run sends its own body or else the task's. A run that has kept a body from an
            // earlier update stays with that one.
            var needsOldBody = !run.HasOwnBody && !(mayTakeNewBody && run.IsUntouched);
            return run with { Body = needsOldBody ? run.Body ?? oldBody : null };
        });
    }
}
