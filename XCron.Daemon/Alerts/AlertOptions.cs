using XCron.Daemon.Schedules;

namespace XCron.Daemon.Alerts;

/// <summary>The options of alerts.</summary>
internal sealed class AlertOptions
{
    // Replaced by a reload while the loops of the alerts and the API read it.
    private volatile IReadOnlyList<AlertAddress> _to = [];

    public IReadOnlyList<AlertAddress> To
    {
        get => _to;
        set => _to = value;
    }

    /// <summary>After this time, a due run that has not started is late.</summary>
    public TimeSpan LateAfter { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>After this time, an open incident is sent again. Zero for never.</summary>
    public TimeSpan RemindAfter { get; init; }

    /// <summary>What to request each minute while the cluster can write, or empty. It is a secret.</summary>
    public string HeartbeatUrl { get; init; } = "";

    /// <summary>The URL of the console for links, or empty.</summary>
    public string ConsoleUrl { get; init; } = "";

    /// <summary>Distinguishes the messages of different clusters.</summary>
    public string Env { get; init; } = "product";

    /// <summary>The language of messages.</summary>
    public Language Language { get; init; }

    /// <summary>The time zone of the times in messages.</summary>
    public Zone Zone { get; init; } = Zone.Utc;
}
