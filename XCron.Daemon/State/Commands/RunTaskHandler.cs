using System.Diagnostics;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Opens a manual run if <see cref="ManualRunCheck"/> allows it. It is granted immediately to the owner of the task.
/// In a named queue, and for a repair, it waits for its turn. The schedule does not change. A finished task is finished
/// again when the run ends.
/// </summary>
internal static class RunTaskHandler
{
    public static ApplyResult Apply(StateTables tables, RunTask command)
    {
        if (tables.Find(command.TaskId, command.Name) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);

        var account = tables.AccountOf(record);
        return tables.ManualRuns.Of(account, command) switch
        {
            ManualRunVerdict.Refused refused => new ApplyResult(refused.Code),
            ManualRunVerdict.Known { Run: var run } =>
                Ok(new ChangeResult(record.Id, run.Sequence) { Running = run.IsOpen, Existing = true }),
            ManualRunVerdict.Open open => Ok(Open(tables, account, open, command)),
            var verdict => throw new UnreachableException($"No verdict on a new run: {verdict}."),
        };
    }

    private static ChangeResult Open(
        StateTables tables, TaskAccount account, ManualRunVerdict.Open open, RunTask command)
    {
        var record = account.Task;
        var nowMs = command.NowMs;
        var (scheduledMs, afterRun, body, owner) = open;

        // With the id of its time, a run with its own body could come back with the task's body once it is forgotten.
        var sequence = command.Again.Length > 0 || !body.IsEmpty
            ? RunSequences.OfRepetition(record, scheduledMs, nowMs, tables.Version)
            : RunSequences.OfRunByHand(record, scheduledMs, nowMs, tables.Version);
        var run = OpenRun.New(sequence, scheduledMs, nowMs - scheduledMs, nowMs, tables.Version) with
        {
            IsByHand = true,
            AfterRun = afterRun,
            Marks = body.IsEmpty ? KindOf(account, command, scheduledMs, tables.Version) : RunMarks.OwnBody,
        };
        if (tables.Version.Has(Rule.StoredDismissals) && command is not { ScheduledMs: 0, Again: "" }
            && account.At(scheduledMs) is var time && time.ScheduledMs == scheduledMs
            && (time is not { Result: null, Debt: null } || record.Settled?.IsDismissed(scheduledMs) == true))
            run = run with { Marks = run.Marks | MarksOf(time, sequence != scheduledMs, tables.Version) };
        if (account.IsOneTime && tables.Version.Has(Rule.DismissalsFailNothing))
            run = run with { Marks = run.Marks & ~RunMarks.Dismissed };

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
        if (!owner.IsNone)
            tables.Observers.AttemptGranted(owner, after);
        return new ChangeResult(record.Id, sequence) { Running = true };
    }

    private static ApplyResult Ok(ChangeResult answer) => new(ResultCode.Ok, answer.Encode());

    /// <summary>All runs of a one-time task do the same work. A repetition is extra if its first run was.</summary>
    private static RunMarks KindOf(TaskAccount account, RunTask command, long timeMs, ClusterVersion version) =>
        !version.Has(Rule.SettledTimes) ? RunMarks.None
        : account.IsOneTime
            ? account.At(timeMs).Standing == Standing.Succeeded ? RunMarks.RepeatsSuccess : RunMarks.None
        : command.Again.Length > 0 ? (account.At(timeMs).Latest?.Marks ?? RunMarks.None) & RunMarks.OffSchedule
        : (command.Extra || command.ScheduledMs == 0) && SettledRules.AreKeptBy(account.Task) ? RunMarks.OffSchedule
        : RunMarks.None;

    /// <summary>A new run of a dismissed time is dismissed too. One with the id of a failure continues it.</summary>
    private static RunMarks MarksOf(TimeAccount time, bool isRepetition, ClusterVersion version) =>
        time.Standing == Standing.Dismissed ? RunMarks.Dismissed
        : time is { HasFailed: true, IsUnsettled: true } && !isRepetition ? RunMarks.HadFailed
        : !isRepetition || !version.Has(Rule.MarkedRepetitions) ? RunMarks.None
        : time.Standing == Standing.Succeeded ? RunMarks.RepeatsSuccess
        : (time.Latest?.Marks ?? RunMarks.None) & RunMarks.RepeatsSuccess;
}
