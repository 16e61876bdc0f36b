using Google.Protobuf;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Repairs a list of scheduled times: for changeTasks, runFailed, and retryRun with all. Each time is judged just
/// before its command is written, and the log checks that command again. So a call that ends halfway can be repeated.
/// Use an instance only once.
/// </summary>
/// <param name="state">Finds the tasks, and proposes the commands.</param>
/// <param name="judge">
/// Gives the verdict on a time. The number says how many runs of the same task this pass has already decided to open.
/// </param>
/// <param name="count">Gets the final verdict on each time, once.</param>
internal sealed class RepairLoop(
    StateAccess state, Func<RepairCheck, RepairItem, int, RepairVerdict> judge, Action<RepairItem, RepairVerdict> count)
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

    public bool IsDryRun { get; init; }

    public bool WaitsForRoom { get; init; } = true;

    /// <summary>The number of scheduled times that it has retried or dismissed.</summary>
    public int Repaired { get; private set; }

    /// <summary>Returns the error at which it stopped, or null.</summary>
    /// <param name="items">The times of one task must be together, the oldest first.</param>
    /// <param name="cancellationToken">Ends the loop between two writes.</param>
    public async Task<ApiError?> RunAsync(IEnumerable<RepairItem> items, CancellationToken cancellationToken)
    {
        var error = await WriteAsync(items, cancellationToken);
        var idlePolls = 0;
        while (error is null && _waiting.Count > 0 && idlePolls < MaxIdlePolls)
        {
            await Task.Delay(PollInterval, state.Time, cancellationToken);
            RepairItem[] again = [.. from one in _waiting orderby one.Item.Task.Value, one.Item.TimeMs select one.Item];
            _waiting.Clear();
            _isPolling = true;
            error = await WriteAsync(again, cancellationToken);
            var hasProgressed = _waiting.Count < again.Length;
            idlePolls = hasProgressed ? 0 : idlePolls + 1;
        }

        // The times that still wait are counted with the reason for their wait.
        _waiting.ForEach(one => count(one.Item, one.Why));
        return error;
    }

    private async Task<ApiError?> WriteAsync(IEnumerable<RepairItem> items, CancellationToken cancellationToken)
    {
        foreach (var some in Judge(items).Chunk(MaxAtOnce))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (IsDryRun)
            {
                Array.ForEach(some, one => CountOrWait(one.Item, one.Verdict));
                continue;
            }

            var outcomes = await Task.WhenAll(some.Select(one => ProposeAsync(one.Verdict.Command!)));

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

    private async Task<ProposeOutcome> ProposeAsync(TaskCommand command) => command.Dismiss is { } dismissal
        ? await DismissalWriter.ProposeAsync(state, dismissal)
        : await state.Replica.ProposeAsync(command.ToByteArray());

    /// <summary>Returns the times that have a command, for as many runs of each task as it has room for.</summary>
    private IEnumerable<(RepairItem Item, RepairVerdict Verdict)> Judge(IEnumerable<RepairItem> items)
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

            opening += verdict.Outcome == RepairOutcome.Opens ? 1 : 0;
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
        return judge(check, item, opening);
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
        if (canWait && !IsDryRun)
        {
            _waiting.Add((item, verdict));
            return;
        }

        // A dry run assumes that the real call would get room by waiting.
        if (canWait)
            verdict = new(RepairOutcome.Opens);
        if (verdict.Outcome is RepairOutcome.Opens or RepairOutcome.Hastens or RepairOutcome.Dismisses)
            Repaired++;
        count(item, verdict);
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
