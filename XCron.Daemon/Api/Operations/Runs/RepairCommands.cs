using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>Makes the commands that send a time again. Each run waits for its turn.</summary>
/// <param name="state">Has the version and the clock.</param>
/// <param name="unlessSettled">Whether a success or a dismissal that comes first in the log stops the command.</param>
internal sealed class RepairCommands(StateAccess state, bool unlessSettled)
{
    private bool IsGuarded => unlessSettled && state.Tasks.Version.Has(Rule.StoredDismissals);

    /// <summary>Before 0.5, a forgotten run is made up for, which gives it the id of its time again.</summary>
    public RepairCommand Retry(TaskAccount account, long sequence, int attempt) =>
        !state.Tasks.Version.Has(Rule.ListedRunsCanBeRetried)
        && account.OfRun(sequence) is { Standing: not Standing.Succeeded, Latest: { IsOnlyListed: true } run }
        && (run.Sequence, run.ScheduledMs) == (sequence, sequence) && sequence <= state.NowMs
        && (attempt == 0 || attempt == run.Ended!.Attempt)
            ? MakeUp(account, sequence)
            : CommandOf(account, new RetryRun
            {
                TaskId = account.Task.Id.Value,
                RunSequence = sequence,
                Attempt = attempt,
                NowMs = state.NowMs,
                UnlessSettled = IsGuarded,
            });

    public RepairCommand MakeUp(TaskAccount account, long timeMs) =>
        CommandOf(account, new RunTask { ScheduledMs = timeMs, HadOwnBody = account.At(timeMs).HasOwnBody });

    /// <summary>A repetition has a new id.</summary>
    public RepairCommand Repeat(TaskAccount account, FinishedRun run)
    {
        // The task was read before the log of failures, which is then at least as new.
        var task = account.Task;
        var command = new RunTask { Again = RunId.Format(task.Id, run.Sequence), HadOwnBody = run.HasOwnBody };
        if (run.ScheduledMs <= state.NowMs
            && state.Tasks.Failures.IsUnrepeated(task.Id.Value, run.ScheduledMs, run.Sequence))
            (command.ScheduledMs, command.UnrepeatedAt) = (run.ScheduledMs, task.RunCount + task.MissedCount);
        return CommandOf(account, command);
    }

    private RepairCommand CommandOf(TaskAccount account, RunTask command)
    {
        (command.TaskId, command.NowMs) = (account.Task.Id.Value, Math.Max(state.NowMs, command.ScheduledMs));
        (command.Waits, command.UnlessSettled) = (true, IsGuarded);
        return new(TaskCommands.EncodeRun(command), opening => state.Tasks.ManualRuns.Of(account, command, opening));
    }

    private RepairCommand CommandOf(TaskAccount account, RetryRun command) =>
        new(TaskCommands.EncodeRetry(command), opening => state.Tasks.ManualRuns.Of(account, command, opening));
}

/// <param name="Bytes">For the log.</param>
/// <param name="Judge">Says what the log would do with it, if so many other runs of its task were opened first.</param>
internal sealed record RepairCommand(byte[] Bytes, Func<int, SendVerdict> Judge);
