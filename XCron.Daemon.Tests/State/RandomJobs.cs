using Google.Protobuf;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

/// <summary>Adds long jobs and chains to the commands of <see cref="CommandSource"/>.</summary>
internal static class RandomJobs
{
    /// <summary>Returns the command with tokens, acceptances and followers, or a report, cancel or retry.</summary>
    public static TaskCommand Enrich(TaskCommand command, SchedulerState state, Random random)
    {
        var tasks = StateFixture.AllOf(state);
        var jobs = tasks.SelectMany(
                static task => task.Runs, static (task, run) => (task.Id, Run: run))
            .Where(static one => one.Run.Job is not null).ToArray();
        if (jobs.Length > 0 && random.Next(5) == 0)
            return OfWorker(random.GetItems(jobs, 1)[0], random);

        var ended = tasks.SelectMany(static task => task.History?.ToList() ?? [], static (task, run) => (task.Id, run))
            .Where(static one => one.run.Status is RunStatus.Failed or RunStatus.Cancelled).ToArray();
        if (ended.Length > 0 && random.Next(12) == 0)
        {
            var (id, run) = random.GetItems(ended, 1)[0];
            return new() { Retry = new() { TaskId = id.Value, RunSequence = run.Sequence, NowMs = run.EndMs + 1 } };
        }

        var names = tasks.Select(static task => task.Definition.Name)
            .Where(static name => name.Length > 0).ToArray();
        foreach (var task in command.Create?.Tasks ?? [])
        {
            if (names.Length > 0 && random.Next(3) == 0)
                Follow(task, $"{random.GetItems(names, 1)[0]} {random.GetItems(["", "fails", "ends"], 1)[0]}");
        }

        foreach (var claim in command.Claim?.Claims ?? [])
        {
            if (state.Find(new TaskId(claim.TaskId)) is { } task && task.Definition.IsAsync)
                claim.Secret = ByteString.CopyFrom(random.GetItems<byte>([1, 2, 3, 255], ReportToken.SecretBytes));
        }

        foreach (var attempt in command.Finish?.Attempts ?? [])
        {
            var run = state.Find(new TaskId(attempt.TaskId))?.Runs.Find(attempt.RunSequence);
            if (run?.Job is not null && attempt.Outcome == AttemptOutcome.Succeeded)
                attempt.Outcome = AttemptOutcome.Accepted;
            attempt.InDoubt = run?.Job is not null && attempt is { Outcome: AttemptOutcome.Failed, HttpStatus: < 400 };
        }

        return command;
    }

    private static void Follow(CreateTask task, string after)
    {
        var definition = TaskDefinition.Parser.ParseFrom(task.Definition);
        (definition.Type, definition.Format, definition.Timezone) = (TaskType.Periodic, $"@after {after}", "UTC");
        (definition.JitterMs, definition.Misfire, definition.Overlap) = (0, default, default);
        (definition.Calendar, definition.DayOff, definition.WorkingDays) = ("", 0, 0);
        (definition.DoneWithinMs, definition.OnlyLatest) = (0, false);
        (task.Definition, task.FirstDueMs, task.MostDelayMs) = (definition.ToByteString(), 0, 0);
    }

    private static TaskCommand OfWorker((TaskId Task, OpenRun Run) job, Random random)
    {
        var (task, run) = job;
        var nowMs = run.ClaimedMs + 1 + random.Next(100);
        if (random.Next(6) == 0)
        {
            return new TaskCommand
            {
                Cancel = new() { TaskId = task.Value, RunSequence = run.Sequence, NowMs = nowMs, ExpireAtMs = nowMs },
            };
        }

        var report = new ReportRun
        {
            TaskId = task.Value,
            Secret = ByteString.CopyFrom(run.Job!.NewestSecret),
            Status = (ReportStatus)random.Next(1, 4),
            Progress = random.Next(3) / 2.0,
            Message = "第 \"1\" 批",
            Worker = "机器-\"1\"",
            Log = "at Settle()\n\t\0第 2 行",
            NowMs = nowMs,
            ExpireAtMs = nowMs,
        };
        return new TaskCommand { Report = report };
    }
}
