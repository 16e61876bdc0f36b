namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Judges when the orders of <see cref="OutageWorkload"/> were sent, from what the shop has got. It looks only at times
/// in which the cluster had no fault, and at orders that no operator has touched.
/// </summary>
internal sealed class PaceChecks
{
    /// <summary>A claim, and the way to the shop.</summary>
    private const long OnTimeMs = 1000;

    /// <summary>First attempts and retries can each rely on a quarter of max_per_host, whatever hangs.</summary>
    private const int Quarter = 16;

    /// <summary>For how many refused retries a success pays, and a whole balance.</summary>
    private const double RefusalsPerSuccess = 2.5;

    private const int MaxSavedRefusals = 250;
    private const int SlowForTimeouts = 10;

    private readonly History _history;
    private readonly OutageWorkload _workload;
    private readonly FreeTimes _quiet = new();
    private readonly FreeTimes _quick = new();
    private readonly HashSet<int> _touched;
    private readonly ILookup<int, TargetCall> _calls;
    private readonly Dictionary<int, long> _dueMs;

    public PaceChecks(History history, OutageWorkload workload, SimulatedTimeouts timeouts)
    {
        (_history, _workload) = (history, workload);
        _calls = history.Calls.ToLookup(static call => call.Story);
        _touched = [.. from one in history.Operations where one.Call != "createTask" select one.Story];
        _dueMs = history.Log.Where(static one => one.Kind == LogKind.Create).DistinctBy(static one => one.Task)
            .ToDictionary(
                static one => OutageWorkload.OrderOf(one.After!.Definition.Name),
                static one => Math.Max(one.AtMs, one.After!.NextDueMs));

        _quiet.Take(history.StartMs - 1, history.StartMs + timeouts.RecoveryMs);
        foreach (var trouble in history.Troubles.Where(static trouble => trouble.Kind != "end"))
            _quiet.Take(trouble.FromMs - 1, trouble.ToMs + timeouts.RecoveryMs);
        _quiet.Take(history.HadClockFaults ? 0 : workload.Lost.FromMs, long.MaxValue);

        const long TimeoutMs = OutageWorkload.TimeoutMs;
        foreach (var slow in history.Calls.Where(static one => one.IsOk && EndOf(one) - one.StartMs > TimeoutMs / 4))
            _quick.Take(slow.StartMs, slow.AnsweredMs + ((SlowForTimeouts + 1) * TimeoutMs));
    }

    public IEnumerable<string> Wrongs =>
    [
        .. FirstAttempts().Where(HasWaitedInVain)
            .Select(order => $"order {order} was due at {_dueMs[order]}, and has waited: {FirstOf(order)}"),
        .. LastTenths().Where(tenth => !HasLastAttempt(tenth) && !IsBeyondLimit(tenth))
            .Select(static tenth => $"order {tenth.Order} has had no attempt from {tenth.FromMs} to {tenth.ToMs}"),
        .. RetriesOfDeadShop().SelectMany(FindFlood),
    ];

    public IEnumerable<KeyValuePair<string, int>> Counts =>
    [
        new("first attempts judged", FirstAttempts().Count()),
        new("last attempts judged", LastTenths().Count(HasLastAttempt)),
        new("retries of a dead shop", RetriesOfDeadShop().Sum(static retries => retries.Length)),
    ];

    private static long EndOf(TargetCall call) => call.IsRefused ? call.StartMs
        : call.AnsweredMs != 0 ? call.AnsweredMs
        : call.StartMs + OutageWorkload.TimeoutMs;

    private static bool IsDuring(TargetCall call, long fromMs, long toMs) =>
        call.StartMs <= toMs && EndOf(call) >= fromMs;

    private IEnumerable<string> FindFlood(TargetCall[] retries) => (
        from first in retries.Index()
        let successes = _history.Calls.Count(call => call.IsOk && call.Sender == first.Item.Sender
            && call.StartMs < first.Item.StartMs)
        let saved = Math.Min(RefusalsPerSuccess * successes, MaxSavedRefusals)
        from last in retries.Index().Skip(first.Index)
        let seconds = (last.Item.StartMs - first.Item.StartMs + OnTimeMs) / 1000
        where last.Index - first.Index > saved + 1 + seconds
        select $"{last.Index - first.Index + 1} retries for a dead shop, from {first.Item} to {last.Item}").Take(1);

    private TargetCall? FirstOf(int order) => _calls[order].FirstOrDefault();

    private bool IsRetry(TargetCall call) => !ReferenceEquals(call, FirstOf(call.Story));

    private long FirstOrEndMs(int order) => FirstOf(order)?.StartMs ?? _dueMs[order] + OutageWorkload.DeadlineMs;

    /// <summary>The orders whose first attempt could wait only for a place, as it would with counted attempts.
    /// </summary>
    private IEnumerable<int> FirstAttempts() => _dueMs.Keys.Order().Where(order =>
        OutageWorkload.KindOf(order) != OrderKind.Queued && !_touched.Contains(order)
        && _quiet.IsFree(_dueMs[order], FirstOrEndMs(order)) && _quick.IsFree(_dueMs[order], FirstOrEndMs(order)));

    /// <summary>Whether it has waited for a second in which first attempts had left places free.</summary>
    private bool HasWaitedInVain(int order)
    {
        for (var fromMs = _dueMs[order]; fromMs + OnTimeMs < FirstOrEndMs(order); fromMs += OnTimeMs)
        {
            var others = _history.Calls.Where(call => IsDuring(call, fromMs, fromMs + OnTimeMs) && !IsRetry(call));
            if (others.CountBy(static call => call.Sender).All(static sent => sent.Value < Quarter))
                return true;
        }

        return false;
    }

    /// <summary>The last tenth of the time of an order that was tried. Null if its time outlasts the simulation.
    /// </summary>
    private LastTenth? LastTenthOf(int order) => (OutageWorkload.KindOf(order), FirstOf(order)) switch
    {
        (OrderKind.Sale, { } first) => new(order, first.ScheduledMs, OutageWorkload.DeadlineMs),
        (OrderKind.Short or OrderKind.Poison or OrderKind.Stuck, { } first) =>
            new(order, first.StartMs, OutageWorkload.ShortForMs),
        _ => null,
    };

    /// <summary>Those of the orders that had not succeeded by then.</summary>
    private IEnumerable<LastTenth> LastTenths() => _dueMs.Keys.Order().Select(LastTenthOf).OfType<LastTenth>()
        .Where(tenth => !_touched.Contains(tenth.Order) && _quiet.IsFree(_dueMs[tenth.Order], tenth.ToMs)
            && _quick.IsFree(tenth.FromMs, tenth.ToMs)
            && !_calls[tenth.Order].Any(call => call.IsOk && call.StartMs < tenth.FromMs));

    /// <summary>So the order succeeds if the shop takes it throughout that time.</summary>
    private bool HasLastAttempt(LastTenth tenth) =>
        _calls[tenth.Order].Any(call => tenth.FromMs <= call.StartMs && call.StartMs <= tenth.ToMs);

    /// <summary>Whether an earlier attempt was still hanging, or other requests had taken the places or the turns.
    /// </summary>
    private bool IsBeyondLimit(LastTenth tenth)
    {
        var (middleMs, sender) = ((tenth.FromMs + tenth.ToMs) / 2, _calls[tenth.Order].Last().Sender);
        var others = _history.Calls.Count(call =>
            call.Sender == sender && IsDuring(call, tenth.FromMs - OnTimeMs, tenth.ToMs));
        return _calls[tenth.Order].Any(call => EndOf(call) > middleMs) || others >= Quarter;
    }

    /// <summary>For each budget and outage: the retries that it alone can have paid for.</summary>
    private IEnumerable<TargetCall[]> RetriesOfDeadShop() =>
        from span in _workload.Moods
        where span.Mood is ShopMood.Down or ShopMood.Unreachable or ShopMood.Hanging
        let fromMs = span.FromMs + OutageWorkload.TimeoutMs
        from retries in _history.Calls
            .Where(call => fromMs <= call.StartMs && call.StartMs < span.ToMs && IsRetry(call))
            .Where(call => OutageWorkload.KindOf(call.Story) != OrderKind.Price && !_touched.Contains(call.Story))
            .Where(call => _quiet.IsFree(call.StartMs, call.StartMs) && !MayBeLast(call))
            .GroupBy(static call => (call.Sender, OutageWorkload.KindOf(call.Story) == OrderKind.Queued))
        select retries.ToArray();

    private bool MayBeLast(TargetCall call) =>
        LastTenthOf(call.Story) is { } tenth && call.StartMs >= tenth.FromMs
        && !_calls[call.Story].Any(other => tenth.FromMs <= other.StartMs && other.StartMs < call.StartMs);

    private sealed record LastTenth(int Order, long SinceMs, long LengthMs)
    {
        public long ToMs => SinceMs + LengthMs;

        public long FromMs => ToMs - (LengthMs / 10);
    }
}
