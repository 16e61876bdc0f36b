using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Follows one run to its end. It polls, because a stream can drop events, and ends with its node.</summary>
internal sealed class RunFollower(Invocation cli, TaskResponse task, string runId)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1);

    /// <summary>A long job outlives a restart of the whole cluster, and so should the wait for it.</summary>
    private static readonly TimeSpan MaxOutage = TimeSpan.FromMinutes(5);

    private readonly long _began = cli.Time.GetTimestamp();

    // The due time of the run, once it is known. With it, a poll reads only the runs of that time.
    private Moment? _scheduled;

    // The run that blocks this task with in_order, as of the last poll, or null. It can be the followed run itself.
    private RootBlocker? _rootBlocker;
    private string? _shownError;
    private (int Tenths, string? Message) _shownReport;

    /// <returns>The exit code.</returns>
    public async Task<int> FollowAsync()
    {
        for (var pause = FirstPause; ; pause = pause * 2 < MaxPause ? pause * 2 : MaxPause)
        {
            var run = await ReadAsync();
            if (!run.Data.IsOpen)
                return Finish(run);
            Show(run.Data);

            // Stop waiting if the run is blocked, or is itself the blocking one, and only a person can change that.
            if (_rootBlocker is { IsStuck: true } && (run.Data.WaitsFor is not null || _rootBlocker.Is(run.Data)))
                throw _rootBlocker.Refuse($"the run {runId} stays open, but does not go on by itself");
            await Task.Delay(pause, cli.Time, cli.Interrupt);
        }
    }

    private async Task<ApiReply<TaskRunResponse>> ReadAsync()
    {
        var began = cli.Time.GetTimestamp();
        for (var failures = 0; ; failures++)
        {
            ApiReply<TaskRunResponse>? run;
            try
            {
                _rootBlocker = await RootBlocker.ReadAsync(cli.Api, task);
                run = await cli.Api.FindRunAsync(task.TaskId, runId, _scheduled);
            }
            catch (CommandException error) when (error.IsTemporary && cli.Time.GetElapsedTime(began) < MaxOutage)
            {
                if (failures == 0)
                    cli.Terminal.Note(Styled.Yellow($"{error.Message}; trying again"));
                await Task.Delay(MaxPause, cli.Time, cli.Interrupt);
                continue;
            }

            _scheduled = run?.Data.ScheduledTime;
            return run ?? throw new CommandException(
                ExitCode.Unavailable, $"the outcome is unknown: {task.Label} has forgotten the run {runId}");
        }
    }

    private void Show(TaskRunResponse run)
    {
        // A run that is being retried still shows its old error, which the task had before this command began to wait.
        var isOld = task.OpenFailure is { } failure && (failure.RunId, failure.Error) == (runId, run.Error);
        var heading = isOld ? "Its error so far:" : "An attempt failed:";
        if (run.Error is not null && _shownError != run.Error)
            cli.Terminal.Note(Styled.Yellow(Words.Join(" ", heading, run.Error, run.At)));
        _shownError = run.Error;

        // Where no progress bar can be drawn, as in the log of a script, print a line for each new message and for each
        // tenth of the work.
        var report = ((int)(run.Progress * 10 ?? 0), run.Message);
        if (!cli.Terminal.ShowsProgress && report != _shownReport)
            cli.Terminal.Note((run with { Error = null }).Detail);
        _shownReport = report;

        var elapsed = LocalTimes.Duration(TimeSpan.FromSeconds((long)cli.Time.GetElapsedTime(_began).TotalSeconds));
        var attempt = run.Attempt > 1 ? $"attempt {run.Attempt}" : null;
        cli.Terminal.ShowProgress(run.Progress, Words.Join("  ", run.StatusWord, elapsed, attempt, run.Message));
    }

    private int Finish(ApiReply<TaskRunResponse> reply)
    {
        var run = reply.Data;
        if (cli.IsJson)
        {
            cli.Terminal.Json(reply.Json);
        }
        else
        {
            var took = run is { Status: "ok", Took: not null } ? $"took {run.Took}" : null;
            cli.Terminal.Pairs([(run.Outcome, Words.Join("  ", took, run.Detail))]);
            if (run.Worker is not null)
                cli.Terminal.Pairs([(Styled.Dim("worker"), run.Worker)]);
            if (run.Answer is not null)
                cli.Terminal.Pairs([(Styled.Dim("answer"), run.Answer)]);
            RunLog.Show(cli.Terminal, run);
        }

        return run.Status == "ok" ? ExitCode.Ok : ExitCode.Failed;
    }
}
