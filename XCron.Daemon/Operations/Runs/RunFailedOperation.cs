using System.Text;
using XCron.Daemon.Compatibility;
using XCron.Daemon.Contract;
using XCron.Daemon.Json;
using XCron.Daemon.Overview;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Commands;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Runs;
using XCron.Daemon.Tasks.Store;
using XCron.Daemon.Tasks.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Operations.Runs;

/// <summary>
/// POST /xcron/runFailed: repeats failed runs, each with its own scheduled time. Skips runs that were already repeated,
/// so the request can safely be sent again.
/// </summary>
internal sealed class RunFailedOperation(StateAccess state, IRecentRuns recentRuns)
    : IBodyOperation<RunFailedOperation.RunFilter, RunFailedResponse>
{
    /// <summary>The number of concurrent commands, which share a few log entries.</summary>
    private const int AtOnce = 256;

    private const int MostErrors = 10;
    private const string SameId = "same_id";

    // A task can have only so many open runs. The call waits with the others until none has ended for 10 s.
    private const int MostWaiting = 100_000;
    private const int MostIdleLooks = 100;
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(100);

    private static readonly ObjectReader<RunFilter> Reader = new ObjectReader<RunFilter>()
        .Add(
            Field.OfTime("since", "Only runs with this scheduled_time or a later one."),
            static (ref json, table, field, filter) => json.Time(table, field, filter.NowMs, out filter.SinceMs))
        .Add(
            Field.OfTime("until", "Only runs with an earlier scheduled_time."),
            static (ref json, table, field, filter) => json.Time(table, field, filter.NowMs, out filter.UntilMs))
        .Add(
            Field.OfTime("ended_since", "Only runs that failed at this time or later."),
            static (ref json, table, field, filter) => json.Time(table, field, filter.NowMs, out filter.EndedSinceMs))
        .CheckedText(
            new("url_prefix", FieldType.Text, "the beginning of callback.url, as it was given")
            {
                Doc = "Only runs that called a URL with this beginning.",
            },
            static (filter, text) => (filter.UrlPrefix = text).Length > 0)
        .Name(
            new("queue", FieldType.Text, Names.Expected)
            {
                Doc = "Only runs of tasks in this queue.",
                TakesNumber = true,
            },
            static (filter, name) => filter.Queue = name)
        .CheckedText(
            new("error", FieldType.Text, "the error of a run, as listRuns shows it"),
            static (filter, text) => (filter.Error = text).Length > 0)
        .Add(
            new("run_ids", FieldType.Array, "an array with at least one run_id, as listRuns shows them")
            {
                Doc = "Only these runs.",
                ValueType = FieldType.Text,
            },
            ReadRunIds)
        .Name(
            new("set", FieldType.Text, Names.Expected)
            {
                Doc = "Only runs of the tasks that are now in this set of apply.",
                TakesNumber = true,
            },
            static (filter, name) => filter.Set = Encoding.UTF8.GetBytes(name))
        .Flag(
            SameId,
            "Retries each run with its own run id, as retryRun does. This is no filter.",
            static (filter, value) => filter.KeepsIds = value);

    private static readonly ApiError NoFilter = ApiError.BadRequest(
        $"the request has no filter; must have at least one of {string.Join(", ", Fields.Names.Except([SameId]))}");

    private static readonly ApiError InDoubt = new(
        ApiCode.Conflict,
        "this run may have been sent and done; to repeat it anyway, select it by error or id",
        ApiReason.RunInDoubt);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out RunFilter request)
    {
        request = new RunFilter { NowMs = state.NowMs };
        var error = Reader.ReadGivenFields(body, request, out var seen);

        // The last field is the only one that is no filter.
        return error ?? (seen == 0 || seen == 1U << (Fields.Names.Length - 1) ? NoFilter : null);
    }

    public async ValueTask<ApiResult<RunFailedResponse>> RunAsync(RunFilter request, ICaller caller)
    {
        if (request.KeepsIds
            && await state.RefuseUntilUpgradedAsync(Rule.RetriesById, SameId, caller.Aborted) is { } tooOld)
            return tooOld;
        if (!await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.OfBarrier;
        var tally = new Tally(state);
        return await RepeatAsync(request, tally, caller.Aborted) is { } error ? error : ResponseOf(tally);
    }

    /// <summary>
    /// Returns the error that stopped the call, or null. A repeated call skips the runs that were already started.
    /// </summary>
    private async Task<ApiError?> RepeatAsync(RunFilter filter, Tally tally, CancellationToken cancellationToken)
    {
        // After a restart, the recent runs are read from the state in the background.
        await recentRuns.Seeded.WaitAsync(cancellationToken);
        var all = RunsByTask(filter, tally).SelectMany(runs => ToRepeat(runs, filter, tally));
        var error = await StartAsync(all, filter, tally, cancellationToken);
        for (var idleLooks = 0; error is null && tally.Waiting.Count > 0 && idleLooks < MostIdleLooks;)
        {
            await Task.Delay(LookAgain, state.Time, cancellationToken);
            TaskRun[] waiting = [.. tally.Waiting.OrderBy(static run => (run.Task.Value, run.ScheduledMs))];
            tally.Waiting.Clear();
            error = await StartAsync(waiting, filter, tally, cancellationToken);
            idleLooks = tally.Waiting.Count < waiting.Length ? 0 : idleLooks + 1;
        }

        foreach (var run in tally.Waiting)
            tally.Refuse(run, ResultCode.TooManyRuns);
        return error is null || tally.Started == 0 ? error : error.AfterEarlierWrites() with
        {
            Message = $"{tally.Started} runs were started; send the same request again for the others. The call ended "
                + $"at a run with this error: {error.Message}",
        };
    }

    private async Task<ApiError?> StartAsync(
        IEnumerable<TaskRun> runs, RunFilter filter, Tally tally, CancellationToken cancellationToken)
    {
        foreach (var some in CommandsFor(runs, filter.KeepsIds, tally).Chunk(AtOnce))
        {
            cancellationToken.ThrowIfCancellationRequested();
            var outcomes = await Task.WhenAll(some.Select(one => state.Replica.ProposeAsync(one.Command).AsTask()));
            ProposeOutcome? failed = null;
            for (var place = 0; place < some.Length; place++)
            {
                if (outcomes[place] is ProposeOutcome.Applied applied)
                    tally.Count(some[place].Run, applied.Result);
                else if (failed is not ProposeOutcome.Unknown)
                    failed = outcomes[place];
            }

            if (failed is not null)
                return WriteOutcome.Of(failed);
        }

        return null;
    }

    /// <summary>Returns commands for as many runs of each task as it has room for. The others wait.</summary>
    private IEnumerable<(TaskRun Run, byte[] Command)> CommandsFor(
        IEnumerable<TaskRun> runs, bool keepsIds, Tally tally)
    {
        var (task, room, ended) = (default(TaskId), 0, 0L);
        List<KnownRun>? known = null;
        foreach (var run in runs)
        {
            if (run.Task != task)
            {
                // Read the task before IsUnrepeated, which is then at least as new.
                var record = state.Tasks.Find(task = run.Task);
                room = record is null ? int.MaxValue : OpenRuns.Most - (record.Runs?.Count ?? 0);
                ended = record is null ? 0 : record.RunCount + record.MissedCount;
                known = keepsIds ? record?.KnownRuns() : null;
            }

            if (room-- <= 0)
            {
                tally.Wait(run);
                continue;
            }

            var (nowMs, sequence) = (state.NowMs, run.Ended!.Sequence);
            var isUnrepeated = run.ScheduledMs <= nowMs
                && state.Tasks.Failures.IsUnrepeated(task.Value, run.ScheduledMs, sequence);

            // A run that its task has forgotten is made up for, which gives it the id of its time again.
            if (isUnrepeated && sequence == run.ScheduledMs && known?.Exists(one => one.Sequence == sequence) == false)
            {
                yield return (run, TaskCommands.EncodeRun(
                    new() { TaskId = task.Value, NowMs = nowMs, ScheduledMs = sequence, Waits = true }));
                continue;
            }

            if (keepsIds)
            {
                yield return (run, TaskCommands.EncodeRetry(
                    new() { TaskId = task.Value, RunSequence = sequence, Attempt = run.Ended.Attempt, NowMs = nowMs }));
                continue;
            }

            var command = new RunTask
            {
                TaskId = task.Value, NowMs = nowMs, Again = RunId.Format(task, sequence), Waits = true,
            };
            if (isUnrepeated)
                (command.ScheduledMs, command.UnrepeatedAt) = (run.ScheduledMs, ended);
            yield return (run, TaskCommands.EncodeRun(command));
        }
    }

    /// <summary>
    /// The known runs of each task that has failed, however many tasks these are. The recent runs of the cluster add
    /// those that a task has forgotten, and the URL that a run had before an update.
    /// </summary>
    private IEnumerable<TaskRun[]> RunsByTask(RunFilter filter, Tally tally)
    {
        var mayHaveForgotten = state.Tasks.Failures.ForgottenUntilMs > filter.EarliestEndMs;
        var recent = recentRuns.Read().GroupBy(static run => run.Task).ToDictionary(static runs => runs.Key);
        using var scan = new TaskScan(state.Tasks);
        while (scan.MoveNext())
        {
            if (new TaskFrame(scan.Frame).FailCount == 0 || !filter.MatchesSet(new TaskFrame(scan.Frame).Definition))
                continue;
            var task = new TaskFrame(scan.Frame).ToRecord(queue: null);
            TaskRun[] known = recent.Remove(task.Id, out var runs)
                ? [.. runs.UnionBy(TaskRun.AllOf(task), static run => run.Place.Sequence)]
                : [.. TaskRun.AllOf(task)];
            if (mayHaveForgotten && task.FailCount > known.Count(static run => run.Ended?.Status == RunStatus.Failed)
                && known.Any(filter.MatchesTarget) && known.Min(static run => run.Place.EndMs) > filter.EarliestEndMs)
                tally.IsComplete = false;
            yield return known;
        }

        foreach (var (task, runs) in recent)
        {
            if (filter.Set is null || (state.Tasks.Find(task) is { } record && filter.MatchesSet(record.Definition)))
                yield return [.. runs];
        }
    }

    /// <summary>
    /// The wanted runs of one task that are the last ones for their scheduled time, oldest first. All runs of a
    /// one-time task do the same work, so a later one has repeated the others, whatever its time.
    /// </summary>
    private TaskRun[] ToRepeat(TaskRun[] runs, RunFilter filter, Tally tally)
    {
        var last = runs.Where(static run => run.Ended?.Status != RunStatus.Skipped)
            .GroupBy(static run => run.Type == TaskType.OneShot ? 0 : run.ScheduledMs)
            .Select(static same => same.MaxBy(static run => run.Place.Sequence)!);
        TaskRun[] wanted = [.. last.Where(filter.Matches).OrderBy(static run => run.ScheduledMs)];
        tally.CountExisting(runs.Count(filter.Matches) - wanted.Length);

        // These tasks would rather have no callback than two.
        var inDoubt = wanted.ToLookup(run => filter is { Error: null, Runs: null } && IsInDoubt(run.Ended!)
            && (!filter.KeepsIds || EncodedDefinition.IsSentAtMostOnce(state.Tasks.Find(run.Task)?.Definition)));
        foreach (var run in inDoubt[true])
            tally.Refuse(run, InDoubt);
        return [.. inDoubt[false]];
    }

    private static bool IsInDoubt(FinishedRun run) =>
        run.Work == Work.None ? ErrorsOf03.IsInDoubt(run.Error) : run.Work == Work.InDoubt;

    private static bool ReadRunIds(ref StrictJson json, FieldTable table, int field, RunFilter filter)
    {
        filter.Runs = [];
        if (!json.Array(table, field))
            return false;
        while (json.NextElement() && json.String(table, field, out var text))
        {
            if (RunId.Parse(text) is not { } run)
                return json.Refuse(table, field);
            filter.Runs.Add(run);
        }

        return filter.Runs.Count == 0
            ? json.Fail(ApiError.BadRequest($"run_ids is empty; must be {table.Expected(field)}"))
            : json.Error is null;
    }

    private static RunFailedResponse ResponseOf(Tally tally) => new()
    {
        Started = tally.Started,
        Existing = tally.Existing,
        Refused = tally.Refused,
        Complete = tally.IsComplete,
        Errors = tally.Errors,
    };

    internal sealed class RunFilter
    {
        /// <summary>The time from which a delay in the request counts.</summary>
        public long NowMs;
        public long SinceMs;
        public long UntilMs = long.MaxValue;
        public long EndedSinceMs;
        public bool KeepsIds;
        public string UrlPrefix = "";
        public string? Queue;
        public byte[]? Set;
        public string? Error;
        public HashSet<(TaskId Task, long Sequence)>? Runs;

        /// <summary>No run that matches has ended before this.</summary>
        public long EarliestEndMs => Math.Max(SinceMs, EndedSinceMs);

        public bool Matches(TaskRun run) =>
            run.Ended is { Status: RunStatus.Failed } && run.ScheduledMs >= SinceMs && run.ScheduledMs < UntilMs
            && run.Ended.EndMs >= EndedSinceMs && MatchesTarget(run) && (Error is null || run.Ended.Error == Error)
            && Runs?.Contains((run.Task, run.Ended.Sequence)) != false;

        public bool MatchesSet(ReadOnlySpan<byte> definition) =>
            Set is null || EncodedDefinition.SetOf(definition).SequenceEqual(Set);

        public bool MatchesTarget(TaskRun run) => HasPrefix(run.Url) && (Queue is null || run.Queue == Queue);

        /// <summary>"http://shop/" selects "http://shop" too, and neither "http://shop2" nor its other ports.</summary>
        private bool HasPrefix(string url) =>
            url.StartsWith(UrlPrefix, StringComparison.Ordinal) || $"{url}/" == UrlPrefix;
    }

    private sealed class Tally(StateAccess state)
    {
        public int Started { get; private set; }

        /// <summary>The run was already repeated, whatever the result was.</summary>
        public int Existing { get; private set; }

        public int Refused { get; private set; }

        /// <summary>False if xcron has forgotten failed runs that may match too.</summary>
        public bool IsComplete { get; set; } = true;

        /// <summary>The first few.</summary>
        public List<RefusedRun> Errors { get; } = [];

        /// <summary>Runs to try again in this call.</summary>
        public List<TaskRun> Waiting { get; } = [];

        public void CountExisting(int runs) => Existing += runs;

        public void Count(TaskRun run, ApplyResult result)
        {
            if (result.Code == ResultCode.Ok)
            {
                var isExisting = ChangeResult.Decode(result.Data.Span).Existing;
                (Started, Existing) = isExisting ? (Started, Existing + 1) : (Started + 1, Existing);
            }
            else if (result.Code is ResultCode.TooManyRuns or ResultCode.Changed)
            {
                Wait(run);
            }
            else
            {
                Refuse(run, result.Code);
            }
        }

        public void Wait(TaskRun run)
        {
            if (Waiting.Count < MostWaiting)
                Waiting.Add(run);
            else
                Refuse(run, ResultCode.TooManyRuns);
        }

        public void Refuse(TaskRun run, long code) => Refuse(run, state.ErrorOf(code, new TaskKey(run.Task, null))!);

        public void Refuse(TaskRun run, ApiError why)
        {
            Refused++;
            if (Errors.Count == MostErrors)
                return;
            var id = RunId.Format(run.Task, run.Ended!.Sequence);
            Errors.Add(new RefusedRun { RunId = id, Reason = why.Reason, Message = why.Message });
        }
    }
}
