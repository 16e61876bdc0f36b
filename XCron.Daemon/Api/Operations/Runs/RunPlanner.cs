using Google.Protobuf;
using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Plans and carries out every call about many runs: changeTasks, runFailed, and retryRun with all. A dry run and the
/// real call take the same steps. Each time is judged just before its command is written, and the log checks that
/// command again. So a call that ends halfway can be repeated. Use an instance only once.
/// </summary>
/// <param name="state">Finds the tasks, and proposes the commands.</param>
/// <param name="intent">What the caller wants, and what it has agreed to.</param>
/// <param name="audit">Gets the tasks that change, or null.</param>
internal sealed class RunPlanner(StateAccess state, Intent intent, AuditNotes? audit = null)
{
    /// <summary>The number of concurrent commands, which share a few log entries.</summary>
    private const int MaxAtOnce = 256;

    // A task has room for only a few open runs. Its other times wait, and the loop polls for room. The loop gives up
    // when no time has got room for 10 s.
    private const int MaxWaiting = 100_000;
    private const int MaxIdlePolls = 100;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly List<(RepairItem Item, RepairVerdict Why)> _waiting = [];

    // Whether the first pass is over, so that every time that is judged now has waited.
    private bool _isPolling;

    /// <summary>
    /// Gives the verdict on a time. The number says for how many times of the same task this pass has already decided
    /// to open a run or to write a dismissal.
    /// </summary>
    public required Func<RepairCheck, RepairItem, int, RepairVerdict> Judge { private get; init; }

    public bool WaitsForRoom { get; init; } = true;

    public RunTally Tally { get; } = new(state) { Audit = intent.IsDryRun ? null : audit };

    /// <summary>What a dry run has counted. Null in a real call.</summary>
    public PlanDraft? Draft { get; } = intent.NewDraft(state);

    /// <summary>Returns the error at which it stopped, or null.</summary>
    /// <param name="items">The times of one task must be together, the oldest first.</param>
    /// <param name="cancellationToken">Ends the loop between two writes.</param>
    public async Task<ApiError?> RunAsync(IEnumerable<RepairItem> items, CancellationToken cancellationToken)
    {
        var error = await WriteAsync(items, cancellationToken);
        var idlePolls = 0;
        while (error is null && _waiting.Count > 0 && idlePolls <= MaxIdlePolls)
        {
            if (idlePolls > 0)
                await Task.Delay(PollInterval, state.Time, cancellationToken);
            RepairItem[] again = [.. from one in _waiting orderby one.Item.Task.Value, one.Item.TimeMs select one.Item];
            _waiting.Clear();
            _isPolling = true;
            error = await WriteAsync(again, cancellationToken);
            var hasProgressed = _waiting.Count < again.Length;
            idlePolls = hasProgressed ? 0 : idlePolls + 1;
        }

        // The times that still wait are counted with the reason for their wait.
        _waiting.ForEach(one => Tally.Count(one.Item, one.Why));
        return error is null ? null : AfterEarlierWrites(error);
    }

    /// <summary>Adds to an error how far the call has come.</summary>
    public ApiError AfterEarlierWrites(ApiError error) => Tally.Runs == 0 || intent.IsDryRun
        ? error
        : error.AfterEarlierWrites() with
        {
            Text = ActionRefusals.SomeDone(Tally.Runs, intent.Action == PlanAction.Dismiss, error.Text),
        };

    private async Task<ApiError?> WriteAsync(IEnumerable<RepairItem> items, CancellationToken cancellationToken)
    {
        foreach (var some in FindCommands(items).Chunk(MaxAtOnce))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (intent.IsDryRun)
            {
                Array.ForEach(some, one => CountOrWait(one.Item, one.Verdict));
                continue;
            }

            var outcomes = await Task.WhenAll(
                some.Select(async one => await state.Replica.ProposeAsync(one.Verdict.Command!.ToByteArray())));

            // An unknown outcome wins over a rejection, because its command may have been applied.
            ProposeOutcome? failed = null;
            foreach (var ((item, verdict), outcome) in some.Zip(outcomes))
            {
                if (outcome is ProposeOutcome.Applied applied)
                    CountOrWait(item, AsApplied(item, verdict, applied.Result));
                else if (failed is not ProposeOutcome.Unknown)
                    failed = outcome;
            }

            if (failed is not null)
                return WriteOutcome.Of(failed);
        }

        return null;
    }

    /// <summary>Returns the times that have a command, for as many runs of each task as it has room for.</summary>
    private IEnumerable<(RepairItem Item, RepairVerdict Verdict)> FindCommands(IEnumerable<RepairItem> items)
    {
        var check = default(RepairCheck);
        var opening = 0;
        foreach (var item in items)
        {
            if (item.Task != check?.Account.Task.Id)
            {
                check = state.Tasks.Find(item.Task) is { } task ? state.CheckOf(task) : null;
                opening = 0;
            }

            var verdict = VerdictOn(item, check, opening);
            if (verdict.Command is null)
            {
                CountOrWait(item, verdict);
                continue;
            }

            opening += verdict.Outcome == RepairOutcome.Hastens ? 0 : 1;
            yield return (item, verdict);
        }
    }

    /// <summary>The check is null if the task is gone.</summary>
    private RepairVerdict VerdictOn(RepairItem item, RepairCheck? check, int opening)
    {
        if (check is null)
            return Refusal(item, ResultCode.UnknownTask);

        // A time that has waited is judged again only when its task has room.
        if (_isPolling && item.NeedsRoom && !check.HasRoom(item.TimeMs, opening))
            return Refusal(item, ResultCode.TooManyRuns);

        // A dismissal is for one revision of its task, so a second one waits until the first is applied.
        if (intent is { Action: PlanAction.Dismiss, IsDryRun: false } && opening > 0)
            return Refusal(item, ResultCode.Changed);
        return WithinPlan(check.Account, item, Judge(check, item, opening));
    }

    /// <summary>A dry run counts the times that a verdict would touch. A real call touches only those.</summary>
    private RepairVerdict WithinPlan(TaskAccount account, RepairItem item, RepairVerdict verdict)
    {
        var task = account.Task;
        var touches = verdict.Command is not null || verdict.Outcome is RepairOutcome.NoRoom or RepairOutcome.NoMemory;
        if (!touches)
        {
            if (RunTally.ReasonOf(verdict.Outcome) is { } reason)
                Draft?.Show(task, account.At(item.TimeMs), reason);
            return verdict;
        }

        if (intent.Plan.IsEdited(task))
            return new(RepairOutcome.Refused) { Error = Plan.Edited };

        // One command dismisses all its times, so all are left out if the person has not seen one of them.
        var times = verdict.Times ?? [account.At(item.TimeMs)];

        // The warnings of a dismissal come and go with the attempts of its run, so they do not count.
        var warnings = intent.Action == PlanAction.Dismiss ? 0 : verdict.Warnings.Count;
        if (!times.All(time => intent.Plan.Allows(task.Id, time, warnings)) || !intent.Plan.Allows(task.Id))
            return new(RepairOutcome.NotPlanned) { Runs = verdict.Runs };

        Draft?.Count(task, times, warnings);
        return verdict;
    }

    private RepairVerdict AsApplied(RepairItem item, RepairVerdict verdict, ApplyResult result)
    {
        if (result.Code != ResultCode.Ok)
            return Refusal(item, result.Code);

        var wasAlreadyRepaired = verdict.Outcome == RepairOutcome.Dismisses
            ? DismissResult.Parser.ParseFrom(result.Data.Span).Dismissed == 0
            : ChangeResult.Decode(result.Data.Span).Existing;
        return wasAlreadyRepaired ? new(RepairOutcome.Known) : verdict;
    }

    private RepairVerdict Refusal(RepairItem item, long code) =>
        RepairCheck.RefusedByLog(code) with { Error = state.ErrorOf(code, new TaskKey(item.Task, null)) };

    /// <summary>Counts the verdict as final, or lets the time wait for the next poll.</summary>
    private void CountOrWait(RepairItem item, RepairVerdict verdict)
    {
        var lacksRoom = verdict.Outcome is RepairOutcome.NoRoom or RepairOutcome.NoMemory;
        var canWait = WaitsForRoom && (lacksRoom || verdict.Code == ResultCode.Changed) && _waiting.Count < MaxWaiting;
        if (canWait && !intent.IsDryRun)
        {
            _waiting.Add((item, verdict));
            return;
        }

        // A dry run assumes that the real call would get room by waiting.
        Tally.Count(item, canWait ? verdict with { Outcome = RepairOutcome.Opens, Error = null } : verdict);
    }
}

/// <summary>
/// A scheduled time that a call wants to repair. Seen is its latest run when the call found it, or null if it had none.
/// </summary>
internal sealed record RepairItem(TaskId Task, long TimeMs, RunAccount? Seen)
{
    /// <summary>Whether the repair opens a further run in the task.</summary>
    public bool NeedsRoom { get; init; } = Seen is not { IsOpen: true };

    /// <summary>
    /// Whether this is still the run that the call has seen. An open run stays the same through further attempts. An
    /// ended run does not if somebody has retried it since, because a retry keeps its number.
    /// </summary>
    public bool Means(RunAccount latest)
    {
        if (Seen is null || latest.Sequence != Seen.Sequence)
            return false;
        return Seen.IsOpen || (!latest.IsOpen && latest.Attempt == Seen.Attempt);
    }
}
