using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using static XCron.Daemon.Tests.Simulation.DebtAnswerChecks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>A client that keeps asking which runs are outstanding, and which have succeeded.</summary>
internal sealed class DebtAuditor(SimulationWorld world)
{
    public const string ListOutstanding = "listRuns?status=outstanding&limit=1000&name=";
    public const string ListSuccesses = "listRuns?status=ok&limit=1000&ended_since=";

    private readonly SimulatedClient _client = new(world);

    // An answer has listed the successes up to here.
    private long _heardMs = world.History.StartMs;

    /// <summary>The answers about a name that have all its outstanding runs, in the order of the questions.</summary>
    public static IEnumerable<Audit> AuditsOf(History history, string name) =>
        from asked in history.Operations
        where asked.Call == ListOutstanding + name && (asked.Code == ApiCode.NoSuchTask
            || (asked.IsAcknowledged && asked.Data.GetProperty("next_cursor").ValueKind == JsonValueKind.Null))
        select new Audit(asked.InvokedMs, asked.EndedMs, [.. RunsIn(asked).Select(ListedRunOf)]);

    /// <summary>The successes of a task that xcron has listed, each with the first answer that had it.</summary>
    public static IEnumerable<ConfirmedRun> SuccessesOf(History history, TaskId task) => (
        from asked in history.Operations
        where asked.Call.StartsWith(ListSuccesses, StringComparison.Ordinal)
        from run in RunsIn(asked)
        where run.GetProperty("task_id").ValueEquals($"{task}")
        select new ConfirmedRun(MsOf(run, "scheduled_time"), MsOf(run, "end_time"), asked.EndedMs))
        .DistinctBy(static run => (run.TimeMs, run.EndMs));

    public void Audit(IEnumerable<string> names)
    {
        var askedMs = world.History.NowMs;
        var since = UnixTime.Format(_heardMs - (long)world.Timeouts.Request.TotalMilliseconds);
        _client.Ask(ListSuccesses + since, 0, "", answer => _heardMs = answer.IsAcknowledged ? askedMs : _heardMs);
        foreach (var name in names)
            _client.Ask(ListOutstanding + name, 0, "", static _ => { });
    }

    private static JsonElement[] RunsIn(ClientOperation answer) =>
        answer.IsAcknowledged ? [.. answer.Data.GetProperty("runs").EnumerateArray()] : [];

    private static ListedRun ListedRunOf(JsonElement run) => new(
        MsOf(run, "scheduled_time"),
        MsOf(run, "outstanding_since"),
        MsOf(run, run.TryGetProperty("missed_until", out _) ? "missed_until" : "scheduled_time"),
        run.TryGetProperty("missed", out var missed) ? missed.GetInt64() : 1);
}

/// <summary>The outstanding runs of a task at some moment between a question and its answer.</summary>
internal sealed record Audit(long AskedMs, long AnsweredMs, ListedRun[] Runs)
{
    public bool Lists(long timeMs) => Array.Exists(Runs, run => run.TimeMs <= timeMs && timeMs <= run.LastMs);
}

/// <summary>One time, or so many up to the last one if the task has no room to list each.</summary>
internal sealed record ListedRun(long TimeMs, long DeadlineMs, long LastMs, long Count);

/// <param name="TimeMs">The scheduled time.</param>
/// <param name="EndMs">When it ended, by the clock of its node.</param>
/// <param name="HeardMs">When the auditor was told.</param>
internal sealed record ConfirmedRun(long TimeMs, long EndMs, long HeardMs);
