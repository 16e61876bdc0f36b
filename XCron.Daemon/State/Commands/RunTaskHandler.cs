using Google.Protobuf;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Opens a manual run. It is granted immediately to the owner of the task. In a named queue, and for runs of runFailed,
/// it waits for its turn. The schedule does not change. A finished task is finished again when the run ends. For each
/// given past time, there is only one run, even if the command is repeated. To get another one, the command must
/// contain the id of the run to repeat.
/// </summary>
internal static class RunTaskHandler
{
    public static ApplyResult Apply(StateTables tables, RunTask command)
    {
        if (tables.Find(command.TaskId, command.Name) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);
        if (command.NowMs <= 0 || command.ScheduledMs < 0 || command.ScheduledMs > command.NowMs)
            return new ApplyResult(ResultCode.Invalid);

        var account = new TaskAccount(record, tables.Failures);
        var runs = account.Runs;
        if (command is { ScheduledMs: 0, Again: "" })
        {
            return command.Body.IsEmpty || record.TakesOwnBodies
                ? Open(tables, account, FreeTime(account, command, tables.Version), "", command.Body, command)
                : new ApplyResult(ResultCode.TakesNoBody);
        }

        var former = runs.Find(run => RunId.Format(record.Id, run.Sequence) == command.Again);
        if (command.Again.Length > 0 && former is null)
        {
            if (RunId.Parse(command.Again) is { } id && id.Task == record.Id
                && account.OfRun(id.Sequence) is { IsBodyForgotten: true })
                return new ApplyResult(ResultCode.BodyForgotten);
            if (command.UnrepeatedAt == 0)
                return new ApplyResult(ResultCode.UnknownRun);

            // If another call has repeated the run since the proposer looked, the history must still show that.
            var ended = record.RunCount + record.MissedCount - command.UnrepeatedAt;
            if (ended < 0 || ended > record.Definition.KeptRuns / 2)
                return new ApplyResult(ResultCode.Changed);
        }

        var scheduledMs = former?.ScheduledMs ?? command.ScheduledMs;
        var time = account.At(scheduledMs);
        if (command.UnlessSettled && time.IsSettled)
            return new ApplyResult(ResultCode.Settled);
        var hasOwnBody = former?.HasOwnBody ?? (command.HadOwnBody || time.HasOwnBody);
        var body = hasOwnBody && record.TakesOwnBodies ? record.OwnBodies?.Find(scheduledMs)?.Body : null;
        if (hasOwnBody && body is null)
            return new ApplyResult(ResultCode.BodyForgotten);

        var known = runs.Find(run => run.ScheduledMs == scheduledMs && run.HasOwnBody == hasOwnBody
            && (run.Sequence > (former?.Sequence ?? 0) || (run.IsOpen && run == former)));
        if (known is not null)
            return Ok(new ChangeResult(record.Id, known.Sequence) { Running = known.IsOpen, Existing = true });

        // The id of a run with its own body does not follow from its time, so a receiver would take this for new work.
        if (hasOwnBody && command.Again.Length == 0 && time.Skip is null)
            return new ApplyResult(ResultCode.BodyForgotten);

        // An update can have made it a due time since the proposer looked.
        var isOffSchedule = command.OffSchedule && !(tables.Version.Has(Rule.ReservedDueTimes)
            && (scheduledMs == record.NextDueMs || scheduledMs == record.QueuedDueMs));
        return !hasOwnBody && !isOffSchedule && record.IsStillDue(scheduledMs)
            ? new ApplyResult(IsBehind(tables, record, scheduledMs) ? ResultCode.EarlierTimeOpen : ResultCode.StillDue)
            : Open(tables, account, scheduledMs, former?.AfterRun ?? "", body ?? ByteString.Empty, command);
    }

    /// <summary>
    /// Runs that are waiting for a retry also wait until this run has ended, unless runs may overlap.
    /// </summary>
    private static ApplyResult Open(
        StateTables tables, TaskAccount account, long scheduledMs, string afterRun, ByteString body, RunTask command)
    {
        // The repair of a debt waits for the earlier ones. A person who asks for a run is told of them.
        var (record, nowMs) = (account.Task, command.NowMs);
        if (Backfills.HasYetToDo(record, scheduledMs, tables))
            return new ApplyResult(ResultCode.InBackfill);
        if (IsBehind(tables, record, scheduledMs) && !(command.Waits && record.Ledger!.Owes(scheduledMs)))
            return new ApplyResult(ResultCode.EarlierTimeOpen);

        // A long job gets its token from a claim.
        var waits = command.Waits || record.Queue is not null || record.Definition.IsAsync
            || tables.Order.HoldOf(record, scheduledMs) is not null;
        var owner = waits ? OwnerSession.None : tables.Owners.Current.Of(record);
        if (owner.IsNone && !waits)
            return new ApplyResult(ResultCode.NoOwner);
        var mayOverlap = record.Definition.Overlap == Overlap.Allow;
        var isGoingOn = record.Runs.CountUnderWay() > 0
            || record.Runs.FindNotBegun(record.Phase == TaskPhase.Paused) is not null;
        if (isGoingOn && !mayOverlap && !command.Waits)
            return new ApplyResult(ResultCode.RunGoingOn);
        if (record.Runs.Count >= OpenRuns.Most && !OrderRules.HasSpareRoom(record, scheduledMs, tables.Version))
            return new ApplyResult(ResultCode.TooManyRuns);

        // With the id of its time, a run with its own body could come back with the task's body once it is forgotten.
        var sequence = command.Again.Length > 0 || !body.IsEmpty
            ? RunSequences.OfRepetition(record, scheduledMs, nowMs, tables.Version)
            : RunSequences.Next(record, scheduledMs, nowMs, tables.Version);
        var run = OpenRun.New(sequence, scheduledMs, nowMs - scheduledMs, nowMs, tables.Version) with
        {
            IsByHand = true,
            AfterRun = afterRun,
            Marks = body.IsEmpty ? RunMarks.None : RunMarks.OwnBody,
        };
        if (tables.Version.Has(Rule.StoredDismissals) && command is not { ScheduledMs: 0, Again: "" }
            && account.At(scheduledMs) is var time && time.ScheduledMs == scheduledMs
            && time is not { Result: null, Debt: null })
            run = run with { Marks = run.Marks | MarksOf(time, sequence != scheduledMs, tables.Version) };
        if (command.ScheduledMs != 0 && tables.Version.Has(Rule.RetriesById))
        {
            // A forgotten failure is open again if its id comes back.
            run = WorkRules.Begin(account, run);
            if (tables.Failures.IsUnrepeated(record.Id.Value, scheduledMs, sequence))
                tables.Reopen(record.Id, sequence);
        }

        var after = DueRules.Open(record, run, owner, nowMs) with
        {
            Revision = record.Revision + 1,
            Phase = record.IsFinished ? TaskPhase.Scheduled : record.Phase,
            ExpireAtMs = 0,
            History = RunHistory.AddByHand(record.History, 1),
            OwnBodies = body.IsEmpty || record.OwnBodies?.Find(scheduledMs) is not null
                ? record.OwnBodies
                : OwnBodies.Add(record.OwnBodies, new OwnBody(scheduledMs, body), record.Runs),
        };
        tables.Change(record, after);
        tables.Changes.NoteRun(record, run, body);
        if (!waits)
            tables.Observers.AttemptGranted(owner, after);
        return Ok(new ChangeResult(record.Id, sequence) { Running = true });
    }

    private static bool IsBehind(StateTables tables, TaskRecord task, long timeMs) =>
        task.Ordering.WaitsForEarlierTimes && tables.Order.EarlierThan(task, timeMs) is not null;

    private static ApplyResult Ok(ChangeResult answer) => new(ResultCode.Ok, answer.Encode());

    /// <summary>A new run of a dismissed time is dismissed too. One with the id of a failure continues it.</summary>
    private static RunMarks MarksOf(TimeAccount time, bool isRepetition, ClusterVersion version) =>
        time.Standing == Standing.Dismissed ? RunMarks.Dismissed
        : time is { HasFailed: true, IsUnsettled: true } && !isRepetition ? RunMarks.HadFailed
        : !isRepetition || !version.Has(Rule.MarkedRepetitions) ? RunMarks.None
        : time.Standing == Standing.Succeeded ? RunMarks.RepeatsSuccess
        : (time.Latest?.Marks ?? RunMarks.None) & RunMarks.RepeatsSuccess;

    /// <summary>The time is the id of the run, so it must not be that of another run or of the next due time.</summary>
    private static long FreeTime(TaskAccount account, RunTask command, ClusterVersion version)
    {
        var (record, freeMs) = (account.Task, command.NowMs);
        while (version.Has(Rule.IdsOfTimes) && record.Definition.Type == TaskType.Periodic
            && (freeMs == record.NextDueMs || freeMs == record.QueuedDueMs
                || account.Runs.Exists(run => run.Sequence == freeMs) || IsOtherWork(account.At(freeMs))))
            freeMs--;
        return freeMs;

        bool IsOtherWork(TimeAccount time) =>
            time.HasOwnBody || (!command.Body.IsEmpty && time is not { Latest: null, Debt: null });
    }
}
