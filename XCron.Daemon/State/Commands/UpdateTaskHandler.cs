using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Changes the definition of a task and, if the schedule has changed, its due time. A new name replaces the old one,
/// which is then free. Runs that have begun continue with their bodies. If the time of a one-time task has come, it
/// cannot change, because the task would run twice.
/// </summary>
internal static class UpdateTaskHandler
{
    /// <param name="tables">The state.</param>
    /// <param name="command">The update.</param>
    /// <param name="isChecked">Whether it is a step of a batch whose links were checked as a whole.</param>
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
        var proposed = command.ReplacesDue ? command.Plan ?? PlanRules.Outdate(record.Plan) : record.Plan;
        tables.Queues.TryFind(definition, out var queue);
        tables.Calendars.TryPlan(definition, proposed, out var plan);
        new Linking(tables).FindPredecessor(definition, record.Id, out var predecessor, mayBeCycle: false);
        if (command.Rewinds && ChainRewind.IsBusy(tables, record, command.CorrectedMs))
            return new ApplyResult(ResultCode.RunGoingOn);

        var after = Update(record, command, queue, tables.Version) with { Plan = plan };
        after = after with { Links = ChainLinks.OfSorted(predecessor, record.Followers) };

        if (definition.Watch.OnlyLatest && tables.Version.Has(Rule.LastingDismissals))
            after = DebtRules.FreeDismissed(after, tables.Failures, tables.Version);

        // A follower has no option of its own. Its chain decides whether it stays watched.
        if (!after.IsFollower || (!record.IsFollower && !tables.Version.Has(Rule.FollowersKeepDebts)))
            after = DebtRules.Watch(after, definition.Watch, command.NowMs);
        if (!name.IsEmpty && !name.SequenceEqual(record.Definition.Utf8Name))
            tables.Displace(tables.FindByName(definition.Name));
        tables.Redefine(record, OrderRules.Switch(record, WaitForEnds(after)), name);
        if (command is { ReplacesDue: true, Skipped: { } skipped })
            tables.Chains.TimesPassed(record, command.Owed, skipped.LastMs, command.NowMs);
        if (command.Coming is not null)
            tables.Chains.TimesDismissedAhead(record.Id, command.Coming, command.NowMs);
        if (command.CorrectedMs != 0)
        {
            foreach (var (ahead, right) in ClockRules.Rewind(tables.Find(record.Id)!, tables.Find, command.CorrectedMs))
                tables.Change(ahead, right);
        }

        if (command.Rewinds)
            ChainRewind.Apply(tables, record.Id, command.CorrectedMs);
        return new ApplyResult(ResultCode.Ok, record.ToChangeResult().Encode());
    }

    /// <summary>Null if the update is possible. Without an order, its links were checked as part of a batch.</summary>
    public static ApplyResult? Refuse(ITaskLookup state, TaskRecord record, UpdateTask command, Order? order)
    {
        if (Refuse(record, command) is not ResultCode.Ok and var own)
            return own == ResultCode.TimeIsOver ? new(own, record.ToChangeResult().Encode()) : new ApplyResult(own);

        EncodedDefinition definition = command.Definition;
        if (definition.Name is not "" and var name && state.FindHolder(name) is { } holder && holder.Id != record.Id)
            return new ApplyResult(ResultCode.NameTaken, new ChangeResult(holder.Id, 0).Encode());
        var code = !state.Queues.TryFind(definition, out _) ? ResultCode.NoSuchQueue
            : !state.Calendars.TryPlan(definition, null, out _) ? ResultCode.NoSuchCalendar
            : !record.Followers.IsEmpty && definition.Name != record.Definition.Name
                && !(command.Renames && order is null) ? ResultCode.HasFollowers
            : new Linking(state).FindPredecessor(definition, record.Id, out _, mayBeCycle: order is not null);
        if (code == ResultCode.Ok && order?.Refuses(record, definition) == true)
            code = ResultCode.BreaksOrder;
        if (code == ResultCode.Ok && RelinksStep(state, record, definition))
            code = ResultCode.InBackfill;
        return code == ResultCode.Ok ? null : new ApplyResult(code);
    }

    /// <summary>Whether a step of a backfill would get another place in its chain.</summary>
    public static bool RelinksStep(ITaskLookup state, TaskRecord record, EncodedDefinition definition) =>
        Backfills.FirstOf(record, state) is not null && definition.After != record.Definition.After;

    /// <summary>
    /// Checks what does not depend on other tasks, queues or calendars. Returns a <see cref="ResultCode"/>.
    /// </summary>
    public static int Refuse(TaskRecord record, UpdateTask command)
    {
        EncodedDefinition definition = command.Definition;
        if (!definition.TryRead(out var type, out _, out _)
            || type != record.Definition.Type
            || !DueChange.IsValid(command.NextDueMs, command.NextDelayMs, 0)
            || (command is { ReplacesDue: true, NextDueMs: 0 } && definition.After is null
                && !definition.IsManual))
            return ResultCode.Invalid;
        if (!record.IsInOrder && definition.IsInOrder && HasSettledTimeToCome(record, command))
            return ResultCode.SettledTimeToCome;
        if (record.Runs.HasOwnBody
            && !(record with { DefinitionBytes = command.Definition.ToByteArray() }).TakesOwnBodies)
            return ResultCode.BodyStillNeeded;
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
        return WaitForEnds(after with
        {
            Plan = command.ReplacesDue ? command.Plan : record.Plan,

            // Only whether it follows matters here, and the predecessor may not have an id yet.
            Links = after.Definition.After is null ? null : new ChainLinks(record.Id, []),
        });
    }

    /// <summary>A follower has no next due time, so any dismissal of its future counts.</summary>
    private static bool HasSettledTimeToCome(TaskRecord task, UpdateTask command) =>
        OrderRules.SendsSettledTime(command.ReplacesDue ? ReplaceDue(task, command) : task)
        || (task is { IsFollower: true, Ledger: { } ledger }
            && ledger.DismissedUntilMs > Math.Max(command.NowMs, ledger.SkipUntilMs));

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
            HasForgotten = record.HasForgotten || (version.Has(Rule.NotedForgetting)
                && definition.KeptRuns > record.Definition.KeptRuns
                && new RecordAccount(record).ForgottenUntilMs != 0),
        };
        if (version.Has(Rule.FormerUrls)
            && definition.Url != record.Definition.Url)
            after = MarkUrlChanged(after);
        if (!command.ReplacesDue)
            return after;

        after = ReplaceDue(after, command);
        return version.Has(Rule.FutureDebtsEnd) && command.NowMs != 0
            && after is { IsFollower: false, Ledger.Debts: [.., var last] } && last.ScheduledMs > command.NowMs
            ? DebtRules.EndSchedule(after, command.NowMs, command.NowMs, version)
            : after;
    }

    private static TaskRecord ReplaceDue(TaskRecord task, UpdateTask command)
    {
        task = DebtRules.Name(task, command.Owed);
        var queuedMs = command.DropsQueued ? command.QueuedDueMs : task.QueuedDueMs;
        if (command.NowMs != 0 && task.QueuedDueMs != 0 && task.QueuedDueMs != queuedMs)
        {
            var dropped = new SkippedTimes { FirstMs = task.QueuedDueMs, LastMs = task.QueuedDueMs, Count = 1 };
            task = RunEnding.Miss(task, dropped, SkipReason.NewSchedule, command.NowMs, 0);
        }

        if (command.Skipped is { } skipped)
            task = RunEnding.Miss(task, skipped, SkipReason.NewSchedule, command.NowMs, 0);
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

    /// <summary>A follower has no due time, and neither has a task with @delay while a run is open.</summary>
    private static TaskRecord WaitForEnds(TaskRecord task) =>
        task.IsFollower || (task.Runs.Any(static run => !run.HasOwnBody) && task.Definition.DelayMs != 0)
            ? task with { NextDueMs = 0, NextDelayMs = 0, QueuedDueMs = 0 }
            : task;

    private static OpenRuns KeepBodies(TaskRecord record, EncodedDefinition definition, ClusterVersion version)
    {
        var body = record.Definition.Body;
        if (record.Runs.IsEmpty || body.SequenceEqual(definition.Body))
            return record.Runs;

        var kept = body.ToArray();
        var mayTake = version.Has(Rule.WaitingRunsTakeUpdates);
        return record.Runs.Map(run =>
            run with { Body = run.HasOwnBody || (mayTake && run.IsUntouched) ? null : run.Body ?? kept });
    }
}
