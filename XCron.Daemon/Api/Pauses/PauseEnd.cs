using Google.Protobuf;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Pauses;

/// <summary>
/// Ends the pauses that have an until, each with an ordinary resume. One node does this for all tasks. It keeps nothing
/// in memory, and the log refuses the resume of a task that was paused anew. So any node can take over at any time.
/// </summary>
/// <remarks>
/// This loop also finishes dismissals in paused tasks. Example: Monday's run is dismissed during an attempt, so it
/// stays open. The attempt fails while the task is paused, and during a pause the log does not let the owner end the
/// run. Released versions have that rule, so it cannot change. So this loop dismisses Monday's run again.
/// </remarks>
/// <param name="state">Must see all tasks, so it has no prefix.</param>
/// <param name="settings">Has the misfire threshold, and says how long finished tasks are kept.</param>
/// <param name="hasTurn">Whether this node is the one that ends pauses.</param>
internal sealed class PauseEnd(StateAccess state, ApiSettings settings, Func<bool> hasTurn)
{
    /// <summary>Commands are small and written one at a time, so that claims and results pass between them.</summary>
    private const int MaxTasks = 500;

    /// <summary>Call this about once a second. A command that fails is repeated by the next call.</summary>
    /// <exception cref="InvalidDataException">This machine does not have the time zone of a task.</exception>
    public async Task RunOnceAsync()
    {
        var nowMs = state.NowMs;

        // For the journal. Commands with the same TimeMs and Call count as one call.
        var author =
            new Author { TimeMs = nowMs, By = "xcron", Note = "end of the pause", Call = nowMs, IsBulk = true };
        if (!hasTurn())
            return;

        // A task that cannot be planned must not keep the others paused, so its exception is thrown at the end.
        InvalidDataException? failure = null;

        // PauseEnds also has the tasks with a dismissal to finish, even if their pause goes on.
        foreach (var ids in state.Tasks.PauseEnds.Until(nowMs, int.MaxValue).Chunk(MaxTasks))
        {
            var batch = new Batch();
            foreach (var task in ids.Select(state.Tasks.Find).OfType<TaskRecord>())
            {
                try
                {
                    if (task.HeldAfterDismissal is { } run)
                        await state.Replica.ProposeAsync(TaskCommands.EncodeDismiss(DismissalOf(task, run, nowMs)));
                    else if (task.Pause is { UntilMs: > 0 } pause && pause.UntilMs <= nowMs)
                        batch.Steps.Add(new TaskCommand { Resume = TaskResume.Make(task, state, settings).Command });
                }
                catch (InvalidDataException unplannable)
                {
                    failure = unplannable;
                }
            }

            var command = new TaskCommand { Batch = batch, Author = author };
            if (batch.Steps.Count > 0
                && await state.Replica.ProposeAsync(command.ToByteArray()) is not ProposeOutcome.Applied)
                return;
        }

        if (failure is not null)
            throw failure;
    }

    private DismissRun DismissalOf(TaskRecord task, OpenRun run, long nowMs) => new()
    {
        TaskId = task.Id.Value,
        Revision = task.Revision,
        ScheduledMs = run.ScheduledMs,
        NowMs = nowMs,
        ExpireAtMs = settings.ExpireAtMs(nowMs),
    };
}
