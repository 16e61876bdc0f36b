using System.Text.Json;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Judges <see cref="OutageWorkload"/> by what the operator was told and the shop has got. The log only tells when the
/// first failure of an order was recorded, and when a resume has started its retry.for anew.
/// </summary>
internal sealed class OutageChecker(History history, OutageWorkload workload, SimulatedTimeouts timeouts)
{
    /// <summary>late_after, and some time for clocks that differ.</summary>
    private const long LateMs = 65_000;

    private const long SkewMs = 1000;

    private readonly PaceChecks _pace = new(history, workload, timeouts);
    private readonly ILookup<int, TargetCall> _calls = history.Calls.ToLookup(static call => call.Story);

    private readonly ILookup<int, ClientOperation> _requests = history.Operations
        .Where(static request => request.Call != "createTask" && (request.IsAcknowledged || request.IsInDoubt))
        .ToLookup(static request => request.Story);

    private readonly Dictionary<TaskId, long> _failedMs = history.Log
        .Where(static one => one is { Kind: LogKind.Finish, After.Run.LastAttempt: not null })
        .DistinctBy(static one => one.Task).ToDictionary(static one => one.Task, static one => one.AtMs);

    private readonly ILookup<TaskId, long> _resumedMs = history.Log
        .Where(static one => one is { Before.Phase: TaskPhase.Paused, After.Phase: TaskPhase.Scheduled })
        .ToLookup(static one => one.Task, static one => one.AtMs);

    public SimulationReport Judge() => new()
    {
        Wrongs =
        [
            .. history.Operations.Where(static call => call.Code is 1099).Select(static call => $"a defect: {call}"),
            .. workload.Created.Order().Select(FindLoss).OfType<string>(),
            .. _calls.Where(static calls => calls.DistinctBy(static call => (call.Task, call.Run)).Count() > 1)
                .Select(static calls => $"two run ids: {calls.Last()}"),
            .. history.Calls.Where(IsTooLate).Select(static call => $"after its time or its deadline: {call}"),
            .. Stops().Where(IsIgnored).Select(static stop => $"attempts have gone on after {stop}"),
            .. _pace.Wrongs,
            .. history.Calls.Where(IsBeyondQueue).Select(static call => $"beyond the limit of its queue: {call}"),
            .. MustWarn().Where(static status => status.Data.GetProperty("problems").GetArrayLength() == 0)
                .Select(static status => $"all right at {status.InvokedMs}, although orders fail: {status}"),
        ],
        Sent = history.Calls.Count,
        Operations = history.Operations.Count,
        Debts = new Dictionary<string, int>(_pace.Counts)
        {
            ["done after a failure"] = _calls.Count(static calls => !calls.First().IsOk && calls.Last().IsOk),
            ["pauses and dismissals"] = Stops().Count(),
            ["status during an outage"] = MustWarn().Count(),
            ["restores"] = workload.Lost.ToMs == 0 ? 0 : 1,
        },
    };

    private static string? StateOf(JsonElement task) => task.GetProperty("state").GetString();

    private bool WasAsked(int order, string call) => _requests[order].Any(request => request.Call == call);

    /// <summary>An order is done, dismissed, or visibly failed. It fails only if its time or a clock allows that.
    /// </summary>
    private string? FindLoss(int order)
    {
        var isDone = _calls[order].Any(static call => call.IsOk) || WasAsked(order, "dismissRun");
        if (!workload.Listed.TryGetValue(OutageWorkload.NameOf(order), out var task))
            return isDone ? null : $"order {order} is gone";

        var mayFail = history.HadClockFaults
            || OutageWorkload.KindOf(order) is OrderKind.Short or OrderKind.Poison or OrderKind.Stuck or OrderKind.Sale;
        return !OutageWorkload.HasEnded(task) ? $"order {order} is stuck: {task}"
            : isDone || (mayFail && StateOf(task) != "completed") ? null
            : $"order {order} is lost: {task}";
    }

    private bool IsTooLate(TargetCall call)
    {
        var lastMs = OutageWorkload.KindOf(call.Story) switch
        {
            OrderKind.Sale => call.ScheduledMs + OutageWorkload.DeadlineMs,
            OrderKind.Short or OrderKind.Poison or OrderKind.Stuck
                when _failedMs.TryGetValue(call.Task, out var failedMs) && !IsLost(failedMs) =>
                _resumedMs[call.Task].Where(atMs => atMs <= call.StartMs).Append(failedMs).Max()
                    + OutageWorkload.ShortForMs,
            _ => long.MaxValue,
        };
        if (call.StartMs - SkewMs <= lastMs || history.HadClockFaults || WasAsked(call.Story, "retryRun"))
            return false;

        // One attempt may come after retry.for, if the one before it has lost contact. None may after a deadline.
        var earlier = _calls[call.Story].TakeWhile(other => other != call).TakeLast(2).ToList();
        var hasHadIt = earlier is [{ HungUpMs: not 0 }, var latest] && latest.StartMs - SkewMs > lastMs;
        return OutageWorkload.KindOf(call.Story) == OrderKind.Sale || earlier is not [.., { HungUpMs: not 0 }]
            || hasHadIt;
    }

    private bool IsLost(long atMs) => workload.Lost.FromMs <= atMs && atMs <= workload.Lost.ToMs;

    private IEnumerable<ClientOperation> Stops() => history.Operations.Where(request =>
        request is { Call: "pauseTask" or "dismissRun", IsAcknowledged: true } && !IsLost(request.EndedMs)
        && OutageWorkload.KindOf(request.Story) != OrderKind.Price);

    /// <summary>The attempt that was claimed before may still begin.</summary>
    private bool IsIgnored(ClientOperation stop)
    {
        var untilMs = _requests[stop.Story]
            .Where(request => request.Call == "retryRun" || (request.Call, stop.Call) is ("resumeTask", "pauseTask"))
            .Where(request => request.IsInDoubt || request.EndedMs >= stop.InvokedMs)
            .Select(static request => request.InvokedMs).Append(workload.Moods[^1].ToMs).Min();
        return _calls[stop.Story].Count(call => stop.EndedMs < call.StartMs && call.StartMs < untilMs) > 1;
    }

    /// <summary>Only the requests of one session count, because the queue forgets those of a lost one.</summary>
    private bool IsBeyondQueue(TargetCall call) => OutageWorkload.KindOf(call.Story) == OrderKind.Queued
        && !IsLost(call.StartMs)
        && history.Calls.Count(other => other.Sender == call.Sender && other.StartMs <= call.StartMs
            && call.StartMs < other.AnsweredMs && OutageWorkload.KindOf(other.Story) == OrderKind.Queued)
        > OutageWorkload.QueueSlots;

    /// <summary>The answers of status while an order that nobody has touched has been failing for late_after.</summary>
    private IEnumerable<ClientOperation> MustWarn() => history.Operations.Where(status =>
        status is { Call: "status?", IsAcknowledged: true } && !history.HadClockFaults
        && status.EndedMs < workload.Lost.FromMs
        && _calls.Any(calls => OutageWorkload.KindOf(calls.Key) == OrderKind.Plain && !_requests[calls.Key].Any()
            && _failedMs.GetValueOrDefault(calls.First().Task, long.MaxValue) < status.InvokedMs - LateMs
            && !calls.Any(call => call.IsOk && call.StartMs <= status.EndedMs)));
}
