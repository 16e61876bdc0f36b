using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Enters in the history what each command made of tasks, when the first node applies it.</summary>
internal sealed class LogWitness(History history)
{
    private LogIndex _seen;

    /// <summary>Whether it reads all tasks after each change that a client has asked for.</summary>
    public bool TakesCensuses { get; init; }

    /// <summary>If there is one, it looks at the tasks instead.</summary>
    public DebtWitness? Debts { get; init; }

    /// <summary>The command before it is applied; null where a node has applied it already.</summary>
    public Look? Before(LogEntry entry, SchedulerState state)
    {
        if (entry.Index <= _seen)
            return null;

        _seen = entry.Index;
        var command = TaskCommand.Parser.ParseFrom(entry.Payload.Span);
        if (state.Version < ClusterVersions.Floor && command.Raise is null)
            throw new InvalidOperationException($"A command is in the log below the floor: {command}");
        var look = new Look(command, TakesCensuses ? state.TaskBytes : 0);
        if (Debts is not null)
            return look;
        if (ChangesMany(command))
        {
            look.Touched.AddRange(Census.RecordsOf(state).Select(static task => (task.Id, (TaskRecord?)task)));
            return look;
        }

        foreach (var id in TouchedBy(command, state))
            look.Touched.Add((id, state.Find(id)));
        foreach (var (_, record) in look.Touched)
            AddFollowers(look, record, state);
        return look;
    }

    public void After(Look look, ApplyResult result, SchedulerState state)
    {
        var command = look.Command;
        if (command.KindCase is TaskCommand.KindOneofCase.Renew or TaskCommand.KindOneofCase.End
            or TaskCommand.KindOneofCase.Drain or TaskCommand.KindOneofCase.Node)
            return;

        if (Debts is not null)
        {
            Debts.After(command, result, state);
            return;
        }

        if (command.KindCase == TaskCommand.KindOneofCase.Create)
        {
            look.Touched.AddRange(ItemResults.Decode(result.Data.Span)
                .Where(static answer => answer is { Code: ResultCode.Ok, Existing: false })
                .Select(static answer => (answer.Id, (TaskRecord?)null)));
        }

        if (ChangesMany(command))
        {
            look.Touched.AddRange([.. Census.RecordsOf(state)
                .ExceptBy(look.Touched.Select(static touched => touched.Id), static task => task.Id)
                .Select(static task => (task.Id, (TaskRecord?)null))]);
        }

        var first = history.Log.Count;
        EnterTouched(look, state);
        EnterFollowers(look, state, first);
        if (TakesCensuses && ChangesDefinitions(command) && (result.Code == ResultCode.Ok || history.Log.Count > first))
            history.Censuses.Add(Census.Of(state, history.NowMs, CauseOf(command), look.TaskBytes));
    }

    private void EnterTouched(Look look, SchedulerState state)
    {
        var command = look.Command;
        for (var i = 0; i < look.Touched.Count; i++)
        {
            var (id, before) = look.Touched[i];
            var after = state.Find(id);
            if (before?.Revision == after?.Revision)
                continue;

            var happened = new LogEvent(history.NowMs, KindOf(command, before, after), id, before, after)
            {
                Session = SessionOf(command),
                Cause = CauseOf(command),
            };
            if (command.KindCase == TaskCommand.KindOneofCase.Finish)
            {
                var attempt = command.Finish.Attempts[i];
                var run = before?.Runs.Find(attempt.RunSequence);
                if (run?.Attempt != attempt.Attempt || run.ClaimedBy != SessionOf(command))
                    continue; // stale, and another result of the same command changed the task
                var succeeded = attempt.Outcome == AttemptOutcome.Succeeded;
                happened = happened with
                {
                    Kind = attempt.Outcome is AttemptOutcome.Sending or AttemptOutcome.Returned
                        ? LogKind.Announce
                        : LogKind.Finish,
                    Recorded = (attempt.RunSequence, attempt.Attempt, succeeded),
                    IsSkip = attempt.Outcome == AttemptOutcome.Skipped,
                    IsRequeued = attempt.Outcome == AttemptOutcome.Returned,
                };
            }

            history.Log.Add(happened);
        }
    }

    private void EnterFollowers(Look look, SchedulerState state, int first)
    {
        foreach (var before in look.Followers)
        {
            if (state.Find(before.Id) is { } after && after.Revision != before.Revision
                && history.Log.FindIndex(first, happened => happened.Task == before.Id) < 0)
                history.Log.Add(new LogEvent(history.NowMs, LogKind.Follow, before.Id, before, after));
        }
    }

    private static void AddFollowers(Look look, TaskRecord? record, SchedulerState state)
    {
        foreach (var id in record?.Followers ?? [])
        {
            look.Followers.Add(state.Find(id)!);
            AddFollowers(look, look.Followers[^1], state);
        }
    }

    /// <summary>What these do is found by comparing all tasks.</summary>
    private static bool ChangesMany(TaskCommand command) =>
        command is { Batch: not null } or { Restore: not null } or { Raise: not null };

    private static bool ChangesDefinitions(TaskCommand command) => ChangesMany(command) || command
        is { Create: not null } or { Update: not null } or { Delete: not null } or { Pause: not null }
        or { Resume: not null } or { SetQueue: not null };

    private static Cause CauseOf(TaskCommand command) => command switch
    {
        { Batch.Atomic: true } => Cause.Apply,
        { Batch: not null } => Cause.BulkChange,
        { Restore: not null } => Cause.Import,
        _ => Cause.Other,
    };

    private static LogKind KindOf(TaskRecord? before, TaskRecord? after) =>
        before is null ? LogKind.Create
        : after is null ? LogKind.Delete
        : !before.DefinitionBytes.AsSpan().SequenceEqual(after.DefinitionBytes) ? LogKind.Update
        : (before.Phase == TaskPhase.Paused) == (after.Phase == TaskPhase.Paused) ? LogKind.Follow
        : after.Phase == TaskPhase.Paused ? LogKind.Pause
        : LogKind.Resume;

    private static LogKind KindOf(TaskCommand command, TaskRecord? before, TaskRecord? after) => command.KindCase switch
    {
        _ when ChangesMany(command) => KindOf(before, after),
        TaskCommand.KindOneofCase.Create or TaskCommand.KindOneofCase.Import => LogKind.Create,
        TaskCommand.KindOneofCase.Delete => LogKind.Delete,
        TaskCommand.KindOneofCase.Claim => after is null ? LogKind.Sweep : LogKind.Claim,
        TaskCommand.KindOneofCase.Finish => LogKind.Finish,
        TaskCommand.KindOneofCase.Pause => LogKind.Pause,
        TaskCommand.KindOneofCase.Resume => LogKind.Resume,
        TaskCommand.KindOneofCase.Run => LogKind.Run,
        TaskCommand.KindOneofCase.Update => LogKind.Update,
        TaskCommand.KindOneofCase.Report => LogKind.Report,
        TaskCommand.KindOneofCase.Cancel => LogKind.Cancel,
        var other => throw new NotSupportedException($"The simulation knows no {other}."),
    };

    private static OwnerSession SessionOf(TaskCommand command) => command.KindCase switch
    {
        TaskCommand.KindOneofCase.Claim => SessionMessage.Read(command.Claim.Session),
        TaskCommand.KindOneofCase.Finish => SessionMessage.Read(command.Finish.Session),
        _ => OwnerSession.None,
    };

    private static IEnumerable<TaskId> TouchedBy(TaskCommand command, SchedulerState state)
    {
        TaskId ByName(long id, string name) => id != 0 ? new TaskId(id) : state.FindByName(name)?.Id ?? default;

        return command.KindCase switch
        {
            TaskCommand.KindOneofCase.Import => command.Import.Tasks.Select(static task => new TaskId(task.TaskId)),
            TaskCommand.KindOneofCase.Delete => [ByName(command.Delete.TaskId, command.Delete.Name)],
            TaskCommand.KindOneofCase.Claim => command.Claim.Claims.Select(static claim => new TaskId(claim.TaskId)),
            TaskCommand.KindOneofCase.Finish =>
                command.Finish.Attempts.Select(static attempt => new TaskId(attempt.TaskId)),
            TaskCommand.KindOneofCase.Pause => [ByName(command.Pause.TaskId, command.Pause.Name)],
            TaskCommand.KindOneofCase.Resume => [new TaskId(command.Resume.TaskId)],
            TaskCommand.KindOneofCase.Run => [ByName(command.Run.TaskId, command.Run.Name)],
            TaskCommand.KindOneofCase.Update => [new TaskId(command.Update.TaskId)],
            TaskCommand.KindOneofCase.Report => [new TaskId(command.Report.TaskId)],
            TaskCommand.KindOneofCase.Cancel => [new TaskId(command.Cancel.TaskId)],
            _ => [],
        };
    }

    internal sealed record Look(TaskCommand Command, long TaskBytes)
    {
        public List<(TaskId Id, TaskRecord? Before)> Touched { get; } = [];

        public List<TaskRecord> Followers { get; } = [];
    }
}
