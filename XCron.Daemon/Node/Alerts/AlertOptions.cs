using XCron.Daemon.Schedules;
using XCron.Daemon.Text;

namespace XCron.Daemon.Node.Alerts;

/// <summary>The options of alerts.</summary>
internal sealed class AlertOptions
{
    // Replaced by a reload while the loops of the alerts and the API read it.
    private volatile Reloadable _now = new([], TimeSpan.FromSeconds(60), TimeSpan.Zero, "", default);

    public IReadOnlyList<AlertAddress> To { get => _now.To; init => _now = _now with { To = value }; }

    /// <summary>After this time, a due run that has not started is late.</summary>
    public TimeSpan LateAfter { get => _now.LateAfter; init => _now = _now with { LateAfter = value }; }

    /// <summary>After this time, an open incident is sent again. Zero for never.</summary>
    public TimeSpan RemindAfter { get => _now.RemindAfter; init => _now = _now with { RemindAfter = value }; }

    /// <summary>What to request each minute while the cluster can write, or empty. It is a secret.</summary>
    public string HeartbeatUrl { get => _now.HeartbeatUrl; init => _now = _now with { HeartbeatUrl = value }; }

    /// <summary>The URL of the console for links, or empty.</summary>
    public string ConsoleUrl { get; init; } = "";

    /// <summary>Distinguishes the messages of different clusters.</summary>
    public string Env { get; init; } = "product";

    /// <summary>The language of messages.</summary>
    public Language Language { get => _now.Language; init => _now = _now with { Language = value }; }

    /// <summary>The time zone of the times in messages.</summary>
    public Zone Zone { get; init; } = Zone.Utc;

    /// <summary>The address of a page of the console. Null without a console_url.</summary>
    public string? LinkTo(string page) => ConsoleUrl.Length == 0 ? null : $"{ConsoleUrl.TrimEnd('/')}/{page}";

    /// <summary>Takes the settings that can change while the node runs.</summary>
    public void Reload(AlertOptions newer) => _now = newer._now;

    private sealed record Reloadable(
        IReadOnlyList<AlertAddress> To, TimeSpan LateAfter, TimeSpan RemindAfter, string HeartbeatUrl,
        Language Language);
}
