using System.Text.Json.Nodes;
using static XCron.Daemon.Tests.Simulation.Gateways.GatewayPlan;

namespace XCron.Daemon.Tests.Simulation.Gateways.Grid;

/// <summary>A kind of task, as a user writes it. Its first run is due at 01:00 UTC, or a few seconds later.</summary>
/// <param name="Format">{0} stands for the second of its first run. Empty for a one-time task.</param>
/// <param name="PeriodMs">0 if its runs have no fixed times, or if only one falls into the story.</param>
/// <param name="Options">Its other fields, as a JSON object.</param>
internal sealed record GridTask(string Name, string Format, int PeriodMs = 0, string Options = "{}")
{
    private const string Nightly = "{0} 0 1 * * *";
    private const string EveryFiveMinutes = "{0} */5 * * * *";

    /// <summary>What the client libraries declare for a long job.</summary>
    private const string LongJob =
        """ "async": {"timeout": "2h", "heartbeat": "1m"}, "retry": {"max_attempts": 30, "min_backoff": 10} """;

    public static readonly GridTask[] All =
    [
        new("one-time", ""),
        new("every-10s", "{0}/10 * * * * *", 10_000),
        new("every-minute", "{0} * * * * *", MinuteMs),
        new("every-5m", EveryFiveMinutes, 5 * MinuteMs),
        new("hourly", "{0} 0 * * * *", HourMs),
        new("night", Nightly),
        new("delay", "@delay 10s"),
        new("night-succeeds", Nightly) { Follower = "" },
        new("night-fails", Nightly) { Follower = "fails" },
        new("night-ends", Nightly) { Follower = "ends" },
        new("night-in-order", Nightly, Options: """{"in_order": true, "done_within": "5h"}"""),
        new("night-queued", Nightly) { IsQueued = true },
        new("one-time-queued", "") { IsQueued = true },
        new("one-time-deadline", "", Options: """{"deadline": 300}"""),
        new("night-deadline", Nightly, Options: """{"deadline": 1500}"""),
        new("every-5m-1-attempt", EveryFiveMinutes, 5 * MinuteMs, """{"retry": {"max_attempts": 1}}"""),
        new("night-5-attempts", Nightly, Options: """{"retry": {"max_attempts": 5}}"""),
        new("long-job", Nightly, Options: $$"""{ {{LongJob}} }"""),
        new("long-job-deadline", Nightly, Options: $$"""{ {{LongJob}}, "deadline": 1500 }"""),
    ];

    /// <summary>The last word of its follower's format: empty for successes, null without a follower.</summary>
    public string? Follower { get; init; }

    /// <summary>Whether all tasks of the cell share a queue with one slot.</summary>
    public bool IsQueued { get; init; }

    public bool IsOneTime => Format == "";

    public bool HasOneRun => IsOneTime || Format == Nightly;

    public bool IsLongJob => Fields["async"] is not null;

    public bool IsInOrder => Fields["in_order"] is not null;

    public int? DeadlineMs => (int?)Fields["deadline"] * 1000;

    public int? MaxAttempts => (int?)Fields["retry"]?["max_attempts"];

    /// <summary>The default that the manual names.</summary>
    public int TimeoutMs => IsOneTime ? 2 * MinuteMs : 10 * MinuteMs;

    public JsonObject Fields => JsonNode.Parse(Options)!.AsObject();
}
