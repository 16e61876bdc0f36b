using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Whether each request that the target saw was allowed when it was sent.</summary>
internal sealed class CallChecks(
    FreeTimes quiet,
    SimulatedTimeouts timeouts,
    History history,
    Action<string> wrong)
{
    public long Early { get; private set; }

    public long Doubled { get; private set; }

    public long AfterDelete { get; private set; }

    /// <summary>Runs with max_attempts 1 that may have been sent, and were not sent again.</summary>
    public long GivenUp { get; private set; }

    public void Check(TaskChronicle task)
    {
        var seen = new HashSet<(long Run, int Attempt)>();
        for (var i = 0; i < task.Calls.Count; i++)
        {
            var call = task.Calls[i];
            if (!seen.Add((call.Run, call.Attempt)))
                wrong($"an attempt was sent twice: {call}");
            if (!task.Grants.TryGetValue((call.Run, call.Attempt), out var grant)
                || grant.By.AtMs > call.StartMs || grant.Run.ClaimedBy != call.Sender)
            {
                wrong($"sent without the log's leave: {call}");
                continue;
            }

            CheckTime(call, grant.Run);
            CheckNotOver(task, call);
            CheckNotDeleted(task, call);
            for (var earlier = 0; earlier < i; earlier++)
                CheckPair(task, task.Calls[earlier], call, grant.By);
        }

        CheckAttempts(task);
        foreach (var run in task.Calls.GroupBy(static call => call.Run))
            CheckRun(task, [.. run]);
        CheckGivenUp(task);
    }

    /// <summary>The id of a periodic run stands for one body. With max_attempts 1, a run is sent once.</summary>
    private void CheckRun(TaskChronicle task, TargetCall[] calls)
    {
        if (task.FirstDefinition.Type == TaskType.Periodic && calls.DistinctBy(static call => call.Body).Count() > 1)
            wrong($"sent with another body under the same run id: {calls[^1]}: {calls[0].Body}, then {calls[^1].Body}");

        // If a node cannot connect and hands over, another node sends the run that the service has not seen.
        // The shard can also come back first. Then the same node sends it.
        var handedOver = calls.Zip(calls.Skip(1)).Count(pair =>
            pair.First.IsRefused && (pair.First.Sender != pair.Second.Sender || task.WasRequeued(pair.First)));
        if (calls.Length - handedOver > 1 && IsSentOnce(task, calls[0].Run))
            wrong($"sent {calls.Length} times with max_attempts 1: {calls[0]}, {calls[^1]}");
    }

    /// <summary>What is recorded as perhaps sent was at least about to be, and its node was lost.</summary>
    private void CheckGivenUp(TaskChronicle task)
    {
        foreach (var happened in task.Log.Where(static happened => happened.Kind == LogKind.Claim))
        {
            if (happened.After?.LastRun is not { Status: RunStatus.Failed } over || over.Sequence == 0
                || happened.Before?.Runs.Find(over.Sequence) is not { IsUnderWay: true, Job: null } run)
                continue;
            GivenUp++;
            var announced = task.Log.Find(said => said.Kind == LogKind.Announce
                && said.Recorded is var sending && (sending.Run, sending.Attempt) == (run.Sequence, run.Attempt));

            // A claim can announce its attempt too.
            announced ??= task.Log.Find(claim => claim.Kind == LogKind.Claim
                && claim.Before?.Runs.Find(run.Sequence) is null
                && claim.After?.Runs.Find(run.Sequence) is { IsUnsent: false } opened && opened.Attempt == run.Attempt
                && claim.After.Definition.IsSentAtMostOnce);
            if (announced is null)
                wrong($"run {run.Sequence} of {task.Id} was given up, and was never about to be sent");
            else if (quiet.IsFree(announced.AtMs, happened.AtMs) || !history.MayLoseOwners)
                wrong($"run {run.Sequence} of {task.Id} was given up although nobody was lost");
        }
    }

    private static bool IsSentOnce(TaskChronicle task, long run) => task.Grants
        .Where(grant => grant.Key.Run == run)
        .All(static grant => TaskChronicle.DefinitionOf(grant.Value.By.After!).MaxAttempts == 1);

    /// <summary>Never early by the clock of who sends, whoever claimed it and by what clock.</summary>
    private void CheckTime(TargetCall call, OpenRun granted)
    {
        if (call.ScheduledMs != granted.ScheduledMs)
            wrong($"sent with another time than it was claimed for, {granted.ScheduledMs}: {call}");
        if (granted.IsByHand || call.StartMs + call.AheadMs >= granted.ScheduledMs + granted.DelayMs)
            return;

        Early++;
        var earlyMs = granted.ScheduledMs + granted.DelayMs - call.StartMs;
        wrong($"early by {earlyMs} ms, clock ahead {call.AheadMs}: {call}");
    }

    private void CheckNotOver(TaskChronicle task, TargetCall call)
    {
        foreach (var happened in task.Log)
        {
            if (happened.Kind == LogKind.Finish && happened.Recorded.Run == call.Run && happened.Recorded.Succeeded
                && happened.AtMs < call.StartMs)
                wrong($"sent after its success was recorded: {call}");
        }
    }

    /// <summary>
    /// An attempt that was claimed before the delete can still begin while its owner has not applied the delete and may
    /// send. The response to the delete waits until one of these ends. After that, an attempt can only begin within the
    /// difference of two clocks.
    /// </summary>
    private void CheckNotDeleted(TaskChronicle task, TargetCall call)
    {
        if (task.GoneMs >= call.StartMs)
            return;

        var gone = task.Log[^1];
        var run = gone.Before?.Runs.Find(call.Run);
        if (run is null || !run.IsUnderWay || run.Attempt != call.Attempt)
            wrong($"sent after the task was gone: {call}");
        var maySendMs = (long)(timeouts.Owner.TotalMilliseconds / 2);
        var slackMs = (maySendMs * 3 / 100) + 50;
        if (call.StartMs > gone.AtMs + maySendMs + slackMs)
            wrong($"sent {call.StartMs - gone.AtMs} ms after the delete, after its right to send: {call}");
        // The one that this delete was answered to: a create in doubt may have made another task of the name before
        // or after, whose delete says nothing of this one.
        var answer = history.Operations.FirstOrDefault(operation => operation.Call == "deleteTask"
            && operation.Story == task.Story && operation.IsAcknowledged && operation.EndedMs < call.StartMs
            && operation.InvokedMs <= gone.AtMs && gone.AtMs <= operation.EndedMs);
        if (answer is null)
            return;

        AfterDelete++;
        if (!answer.WasRunning)
            wrong($"sent after a delete that was answered with running: false: {call}");
        if (call.StartMs > answer.EndedMs + slackMs)
            wrong($"sent {call.StartMs - answer.EndedMs} ms after a delete was answered: {call}");
    }

    /// <summary>In a long job, a worker's report of a failure counts for more than a 2xx, so a retry follows.</summary>
    private static bool HasWorkerFailed(TaskChronicle task, TargetCall earlier, TargetCall call) =>
        earlier.Token.Length > 0 && task.Log.Exists(happened => happened.Kind == LogKind.Report
            && happened.AtMs >= earlier.StartMs && happened.AtMs <= call.StartMs
            && happened.After?.Runs.Find(call.Run)?.Failures > happened.Before?.Runs.Find(call.Run)?.Failures);

    private void CheckPair(TaskChronicle task, TargetCall earlier, TargetCall call, LogEvent grant)
    {
        if (earlier.Run == call.Run && earlier.IsOk && earlier.AnsweredMs <= call.StartMs
            && !HasWorkerFailed(task, earlier, call))
        {
            Doubled++;
            if (quiet.IsFree(earlier.StartMs, call.StartMs) || !history.MayLoseOwners)
                wrong($"sent again after a 2xx although nobody was lost: {call}, before that {earlier}");
            if (earlier.Sender == call.Sender && grant.Before?.Runs.Find(call.Run)?.ClaimedBy == call.Sender)
                wrong($"sent again by whoever had its 2xx: {call}");
            return;
        }

        // A long job can end before its response. JobChecks looks at its workers instead.
        if (earlier.Run == call.Run || earlier.AnsweredMs <= call.StartMs || call.Token.Length > 0
            || !quiet.IsFree(earlier.StartMs, call.StartMs))
            return;
        var definition = TaskChronicle.DefinitionOf(grant.After!);
        if (definition.Overlap != Overlap.Allow && task.FirstDefinition.Overlap != Overlap.Allow)
            wrong($"two runs at once: {call} beside {earlier}");
    }

    /// <summary>No more failed attempts than allowed, and none before its wait is over.</summary>
    private void CheckAttempts(TaskChronicle task)
    {
        var failures = new Dictionary<long, int>();
        foreach (var happened in task.Log)
        {
            if (happened.Kind != LogKind.Finish || happened.Recorded.Succeeded
                || task.Rewound.Contains(happened.Recorded.Run))
                continue;
            var run = happened.Recorded.Run;
            if (happened.After?.Runs.Find(run) is { IsWithWorker: true })
                continue;

            // A run that was never sent has not failed, and runTask may start it again with the same id.
            if (happened.IsSkip && !task.Calls.Exists(call => call.Run == run && call.StartMs <= happened.AtMs))
                continue;
            var count = failures[run] = failures.GetValueOrDefault(run) + 1;
            var definition = TaskChronicle.DefinitionOf(happened.Before!);
            if (definition.RetryForMs == 0 && count > definition.MaxAttempts)
                wrong($"run {run} of {task.Id} failed {count} times; max_attempts is {definition.MaxAttempts}");
        }
    }
}
