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
/// Repairs many times: for changeTasks, runFailed, and retryRun with all. Each time is judged just before its command
/// is written, and the log checks that command again. So a call that ends halfway can be repeated. Use it once.
/// </summary>
/// <param name="state">The tasks.</param>
/// <param name="judge">Gives the verdict on a time, after so many runs of its task that are being opened.</param>
/// <param name="count">Hears once of each time what has become of it.</param>
internal sealed class RepairLoop(
    StateAccess state, Func<RepairCheck, RepairItem, int, RepairVerdict> judge, Action<RepairItem, RepairVerdict> count)
{
    /// <summary>The number of concurrent commands, which share a few log entries.</summary>
    private const int AtOnce = 256;

    // A task has room for only so many open runs. The loop waits with the others until none has got room for 10 s.
    private const int MaxWaiting = 100_000;
    private const int MaxIdleLooks = 100;

    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(100);

    private readonly List<(RepairItem Item, RepairVerdict Why)> _waiting = [];
    private bool _hasWaited;

    public bool IsDryRun { get; init; }

    public bool WaitsForRoom { get; init; } = true;

    /// <summary>How many times it has retried or dismissed.</summary>
    public int Repaired { get; private set; }

    /// <summary>Returns the error at which it stopped, or null.</summary>
    /// <param name="items">Those of one task are together, the oldest first.</param>
    /// <param name="cancellationToken">Ends the loop between two writes.</param>
    public async Task<ApiError?> RunAsync(IEnumerable<RepairItem> items, CancellationToken cancellationToken)
    {
        var error = await WriteAsync(items, cancellationToken);
        for (var idleLooks = 0; error is null && _waiting.Count > 0 && idleLooks < MaxIdleLooks;)
        {
            await Task.Delay(LookAgain, state.Time, cancellationToken);
            RepairItem[] again = [.. from one in _waiting orderby one.Item.Task.Value, one.Item.TimeMs select one.Item];
            _waiting.Clear();
            _hasWaited = true;
            error = await WriteAsync(again, cancellationToken);
            idleLooks = _waiting.Count < again.Length ? 0 : idleLooks + 1;
        }

        _waiting.ForEach(one => count(one.Item, one.Why));
        return error;
    }

    private async Task<ApiError?> WriteAsync(IEnumerable<RepairItem> items, CancellationToken cancellationToken)
    {
        foreach (var some in Judge(items).Chunk(AtOnce))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (IsDryRun)
            {
                Array.ForEach(some, one => End(one.Item, one.Verdict));
                continue;
            }

            var outcomes = await Task.WhenAll(some.Select(one => ProposeAsync(one.Verdict.Command!)));
            ProposeOutcome? failed = null;
            foreach (var ((item, verdict), outcome) in some.Zip(outcomes))
            {
                if (outcome is ProposeOutcome.Applied applied)
                    End(item, AsApplied(item, verdict, applied.Result));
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

            // A run that waits is judged again only when it has room.
            var verdict = check is null ? Refusal(item, ResultCode.UnknownTask)
                : _hasWaited && item.NeedsRoom && !check.HasRoom(item.TimeMs, opening)
                    ? Refusal(item, ResultCode.TooManyRuns)
                : judge(check, item, opening);
            if (verdict.Command is null)
            {
                End(item, verdict);
                continue;
            }

            opening += verdict.Outcome == RepairOutcome.Opens ? 1 : 0;
            yield return (item, verdict);
        }
    }

    private RepairVerdict AsApplied(RepairItem item, RepairVerdict verdict, ApplyResult result)
    {
        if (result.Code != ResultCode.Ok)
            return Refusal(item, result.Code);

        var wasDone = verdict.Outcome == RepairOutcome.Dismisses
            ? DismissResult.Parser.ParseFrom(result.Data.Span).Dismissed == 0
            : ChangeResult.Decode(result.Data.Span).Existing;
        return wasDone ? new(RepairOutcome.Known) : verdict;
    }

    private RepairVerdict Refusal(RepairItem item, long code) =>
        RepairCheck.RefusedByLog(code) with { Error = state.ErrorOf(code, new TaskKey(item.Task, null)) };

    private void End(RepairItem item, RepairVerdict verdict)
    {
        var lacksRoom = verdict.Outcome is RepairOutcome.NoRoom or RepairOutcome.NoMemory;
        var canWait = WaitsForRoom && (lacksRoom || verdict.Code == ResultCode.Changed) && _waiting.Count < MaxWaiting;
        if (canWait && !IsDryRun)
        {
            _waiting.Add((item, verdict));
            return;
        }

        // The real call would wait for room.
        verdict = canWait ? new(RepairOutcome.Opens) : verdict;
        Repaired += verdict.Outcome < RepairOutcome.Known ? 1 : 0;
        count(item, verdict);
    }
}

/// <summary>A time that a call wants to repair, as the call has seen it.</summary>
/// <param name="Task">The task.</param>
/// <param name="TimeMs">The scheduled time.</param>
/// <param name="Seen">Its latest run, or null if it has none.</param>
internal sealed record RepairItem(TaskId Task, long TimeMs, RunAccount? Seen)
{
    public bool NeedsRoom { get; init; } = Seen is not { IsOpen: true };

    /// <summary>False if somebody else has retried the time since.</summary>
    public bool Means(RunAccount latest) =>
        latest.Sequence == Seen?.Sequence && (Seen.IsOpen || (!latest.IsOpen && latest.Attempt == Seen.Attempt));
}
