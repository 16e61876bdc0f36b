using System.Globalization;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>The request of an apply. The names of its set, its queue and its tasks have one prefix.</summary>
internal sealed record SetFile(string Prefix, IReadOnlyList<SetTask> Tasks)
{
    public int MaxConcurrent { get; init; } = 2;

    public bool Prunes { get; init; } = true;

    public string Set => Prefix + "tasks";

    public string Queue => Prefix + "queue";

    public string Body() => string.Create(
        CultureInfo.InvariantCulture,
        $$"""
        {"set":"{{Set}}","prune":{{(Prunes ? "true" : "false")}},
        "queues":[{"name":"{{Queue}}","max_concurrent":{{MaxConcurrent}}}],
        "tasks":[{{string.Join(',', Tasks.Select(static task => task.Body()))}}]}
        """);
}

/// <summary>A periodic task of a set.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Format">Its schedule.</param>
/// <param name="Edition">Is its title, and decides about its target and its size.</param>
internal sealed record SetTask(string Name, string Format, int Edition)
{
    /// <summary>The story of all tasks of sets and of their copies, and of the requests about them.</summary>
    public const int Story = -1;

    /// <summary>A schedule whose period is longer than any simulation.</summary>
    public const string Seldom = "@every 2000h";

    public const long SeldomSeconds = 2000 * 3600;

    private static readonly string[] Hosts = ["ok0", "flaky0", "ok1", "failing0", "ok1"];

    /// <summary>The last makes a task that the store keeps as objects.</summary>
    private static readonly int[] Paddings = [0, 2500, 0, 4500];

    public string Queue { get; init; } = "";

    public bool IsPaused { get; init; }

    /// <summary>The checker needs every run of a task in its history.</summary>
    public int KeepRuns { get; init; } = 250;

    public string Title => Edition.ToString(CultureInfo.InvariantCulture);

    public string Url => string.Create(
        CultureInfo.InvariantCulture, $"http://{Hosts[Edition % Hosts.Length]}.test/{Story}");

    public string CallbackBody => $$"""{"text":"{{Title}}{{new string('x', Paddings[Edition % Paddings.Length])}}"}""";

    public string? After => SeenTask.NameIn(Format);

    public string Body()
    {
        var options = (After is null ? ",\"timezone\":\"UTC\"" : "") + (IsPaused ? ",\"paused\":true" : "")
            + (Queue.Length > 0 ? $",\"queue\":\"{Queue}\"" : "");
        return string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"type":1,"name":"{{Name}}","format":"{{Format}}","title":"{{Title}}","keep_runs":{{KeepRuns}},"""
            + $$""" "callback":{"url":"{{Url}}","body":{{CallbackBody}}},"retry":{"max_attempts":2},"""
            + $$""" "alert":false{{options}}}""");
    }
}
