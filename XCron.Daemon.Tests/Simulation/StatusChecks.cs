using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Whenever creates have failed or due runs have waited for a minute, status is not all right on any node that answers.
/// This reads only what clients and the service of <see cref="StatusWorkload"/> saw.
/// </summary>
internal sealed class StatusChecks(History history, Action<string> wrong)
{
    public const string OfCreates = "while creates failed";
    public const string OfRuns = "while runs waited";

    private const long MinuteMs = 60_000;

    /// <summary>Failures that are further apart do not show that creates have failed all the time.</summary>
    private const long MaxGapMs = 20_000;

    /// <summary>Status may be all right again when the late run is on its way.</summary>
    private const long OnItsWayMs = 2000;

    /// <summary>Other tasks fail all the time, so a problem of tasks would let every answer pass.</summary>
    private static readonly string[] KindsThatCount =
    [
        "no_leader", "node_down", "node_not_ready", "member_gone",
        "link_broken", "runs_late", "writes_refused", "writes_failing",
    ];

    /// <summary>How many answers of status were given under each premise.</summary>
    public Dictionary<string, int> Counts { get; } = [];

    public void Check()
    {
        // A success of any client shows that not all creates fail.
        var creates = history.Operations.Where(static one => one.Story == StatusWorkload.CreateStory
            || one is { Call: "createTask", IsAcknowledged: true });
        foreach (var ofProcess in creates.GroupBy(static create => create.Process))
            CheckCreates(ofProcess);

        // By a wrong clock, other runs are due than by the true one.
        foreach (var story in history.HadClockFaults ? [] : StatusWorkload.RunStories)
        {
            long[] sent = [.. history.Calls.Where(call => call.Story == story).Select(static call => call.StartMs)];
            foreach (var (beforeMs, nextMs) in sent.Zip(sent.Skip(1).Append(history.EndMs)))
                Require(OfRuns, $"story {story}", beforeMs + StatusWorkload.PeriodMs, nextMs - OnItsWayMs);
        }
    }

    /// <summary>It is enough that all creates fail at one node.</summary>
    private void CheckCreates(IEnumerable<ClientOperation> creates)
    {
        List<ClientOperation> failed = [];
        foreach (var create in creates.Where(static create => create.Code is not null))
        {
            var hasFailed = create.Code >= ApiCode.NoLeader;
            if (!hasFailed || create.InvokedMs - failed.LastOrDefault()?.InvokedMs > MaxGapMs)
                EndSpell();
            if (hasFailed)
                failed.Add(create);
        }

        EndSpell();

        void EndSpell()
        {
            if (failed is [var first, .., var last])
                Require(OfCreates, $"node {first.Node.Value}", first.InvokedMs, last.InvokedMs);
            failed.Clear();
        }
    }

    private void Require(string premise, string where, long fromMs, long toMs)
    {
        if (toMs - fromMs < MinuteMs)
            return;

        var answers = history.Operations.Where(one => one.Call.StartsWith("status?", StringComparison.Ordinal)
            && one.IsAcknowledged && one.InvokedMs >= fromMs + MinuteMs && one.EndedMs <= toMs);
        foreach (var status in answers)
        {
            Counts[premise] = Counts.GetValueOrDefault(premise) + 1;
            var kinds = status.Data.GetProperty("problems").EnumerateArray()
                .Select(static problem => problem.GetProperty("kind").GetString());
            if (status.Data.GetProperty("ok").GetBoolean() || !kinds.Intersect(KindsThatCount).Any())
                wrong($"all right {premise} for {status.InvokedMs - fromMs} ms ({where}, since {fromMs}): {status}");
        }
    }
}
