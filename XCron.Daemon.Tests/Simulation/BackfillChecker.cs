using System.Globalization;
using System.Text.Json;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Judges <see cref="BackfillWorkload"/> only by what the operator was told and the services have got.
/// </summary>
internal sealed class BackfillChecker(History history, BackfillWorkload workload)
{
    private readonly ILookup<(int Step, long TimeMs), TargetCall> _successes =
        history.Calls.Where(static call => call.IsOk).ToLookup(static call => (call.Story, call.ScheduledMs));

    private readonly ILookup<long, ClientOperation> _dismissals = history.Operations
        .Where(static call => call.Call == "dismissRun" && (call.IsAcknowledged || call.IsInDoubt))
        .ToLookup(static call => MsOf(JsonElement.Parse(call.Body).GetProperty("scheduled_time")));

    public SimulationReport Judge() => new()
    {
        Wrongs =
        [
            .. workload.Stuck,
            .. history.Operations.Where(static call => call.Code is 1099).Select(static call => $"a defect: {call}"),
            .. history.Calls.Where(call => call.Run != call.ScheduledMs && !IsAskedFor(call))
                .Select(static call => $"another id, which nobody has asked for: {call}"),
            .. history.Calls.Where(IsEarly).Select(static call => $"before its predecessor has succeeded: {call}"),
            .. workload.Started.Where(MustEnd).SelectMany(Missing),
        ],
        Sent = history.Calls.Count,
        Operations = history.Operations.Count,
        Debts = new Dictionary<string, int>
        {
            ["backfills checked"] = workload.Started.Count(MustEnd),
            ["runs of the past"] = history.Calls.Count(call => call.ScheduledMs < history.StartMs),
            ["repeated"] = history.Calls.Count(static call => call.Run != call.ScheduledMs),
            ["cancelled"] = history.Operations.Count(
                static call => call.Has("cancel") && call is { IsAcknowledged: true, IsExisting: false }),
            ["pauses with an end"] =
                history.Operations.Count(static call => call is { Call: "pauseTask", IsAcknowledged: true }),
            ["done by hand"] = history.Operations.Count(static call => call.IsAcknowledged && IsByHand(call)),
            ["restores"] = workload.Lost.ToMs == 0 ? 0 : 1,
        },
    };

    private static bool IsByHand(ClientOperation call) => call.Call == "dismissRun" && call.Has("followers");

    private static bool IsFor(ClientOperation call, int step) =>
        call.Body.Contains(BackfillWorkload.NameOf(step / BackfillWorkload.Steps, step % BackfillWorkload.Steps));

    private static long MsOf(JsonElement time) =>
        (long)(decimal.Parse(time.GetString()!, CultureInfo.InvariantCulture) * 1000);

    /// <summary>
    /// The plan begins with the number of its first run, or with 0 if the runs have the ids of their times.
    /// </summary>
    private static IEnumerable<(long TimeMs, long Run)> RunsOf(JsonElement plan)
    {
        var first = long.Parse(
            plan.GetProperty("plan").GetString()!.Split('-')[0], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        var done = plan.TryGetProperty("backfill", out var progress) ? progress.GetProperty("done").GetInt32() : 0;
        return plan.GetProperty("times").EnumerateArray().Select(MsOf)
            .Select((timeMs, index) => (timeMs, first == 0 ? timeMs : first + done + index));
    }

    private bool IsAskedFor(TargetCall sent) => workload.Started.Exists(one =>
        one.Chain == sent.Story / BackfillWorkload.Steps && (one.Call.IsAcknowledged || one.Call.IsInDoubt)
        && one.Call.InvokedMs <= sent.StartMs && RunsOf(one.Plan).Contains((sent.ScheduledMs, sent.Run)));

    private bool IsEarly(TargetCall call) => call.Story % BackfillWorkload.Steps > 0
        && !_dismissals[call.ScheduledMs].Any(done =>
            IsByHand(done) && IsFor(done, call.Story - 1) && done.InvokedMs <= call.StartMs)
        && !_successes[(call.Story - 1, call.ScheduledMs)].Any(before =>
            before.AnsweredMs <= call.StartMs && (before.Run == call.Run || call.Run == call.ScheduledMs));

    private bool MustEnd((int Chain, JsonElement Plan, ClientOperation Call) started)
    {
        var (call, plan) = (started.Call, started.Plan.GetProperty("plan").GetString());
        return call is { IsAcknowledged: true, IsExisting: false } && !IsLost(call)
            && !history.Operations.Exists(cancel =>
            cancel.Has("cancel") && cancel.Story == started.Chain
            && (cancel.IsInDoubt || (cancel.IsAcknowledged && !cancel.IsExisting
                && cancel.Data.GetProperty("plan").GetString() == plan)));
    }

    private bool IsLost(ClientOperation call) =>
        call.EndedMs >= workload.Lost.FromMs && call.InvokedMs <= workload.Lost.ToMs;

    /// <summary>A dismissal leaves out later steps, unless the work was done by hand during the backfill.</summary>
    private IEnumerable<string> Missing((int Chain, JsonElement Plan, ClientOperation Call) started) =>
        from run in RunsOf(started.Plan)
        from step in Enumerable.Range(started.Chain * BackfillWorkload.Steps, BackfillWorkload.Steps)
        where !_dismissals[run.TimeMs].Any(call => IsByHand(call) && call.InvokedMs > started.Call.EndedMs
            ? IsFor(call, step)
            : call.Body.Contains($"days/{started.Chain}/"))
        where !_successes[(step, run.TimeMs)].Any(call => call.Run == run.Run || run.Run == run.TimeMs)
        select $"step {step} never did {run} of {started.Call.Body}";
}
