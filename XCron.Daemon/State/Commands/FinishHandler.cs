using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Records the results of attempts. The session does not have to own the shard any more: its result is valid until
/// another session claims the attempt. The code of the result is the number of recorded attempts.
/// </summary>
internal static class FinishHandler
{
    public static ApplyResult Apply(StateTables tables, FinishAttempts command)
    {
        var session = SessionMessage.Read(command.Session);
        var recorded = 0;
        foreach (var attempt in command.Attempts)
        {
            FinishRules.RequireKnown(attempt.Outcome);
            if (tables.Tasks.Find(new TaskId(attempt.TaskId)) is not { } record)
                continue;

            // OneTimeRules is a fast path for the usual success of a one-time task. If neither rule returns a record,
            // the result is ignored, for example because the session no longer has this attempt.
            var after = OneTimeRules.Succeed(record, attempt, session)
                ?? FinishRules.Record(record, attempt, session, tables.Version);
            if (after is null)
                continue;

            tables.Change(record, after);
            var hasPaused = after.Phase == TaskPhase.Paused && record.Phase != TaskPhase.Paused;
            if (hasPaused && tables.Version.Has(Rule.PausesByServicesInJournal))
                tables.Changes.NotePauseByService(after);
            recorded++;
        }

        return new ApplyResult(recorded);
    }
}
