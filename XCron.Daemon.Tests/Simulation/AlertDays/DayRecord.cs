using System.Globalization;
using System.Text.Json;

namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>
/// What happened on a day, as the services, the person and the webhooks saw it. The rules read nothing else. Times are
/// milliseconds since the beginning of the day.
/// </summary>
/// <param name="Calls">In the order of their starts.</param>
internal sealed record DayRecord(DayPlan Plan, IReadOnlyList<ServiceCall> Calls)
{
    /// <summary>
    /// How old the content of a message can be. alerts.md: "What happens within ten seconds shares a message". The
    /// other five seconds are for xcron's loops, which look every second or two.
    /// </summary>
    public const long GatherMs = 15_000;

    /// <summary>As they took effect.</summary>
    public IReadOnlyList<Pause> Pauses { get; init; } = [];

    /// <summary>The responses of GET status.</summary>
    public IReadOnlyList<(long AtMs, JsonElement Body)> Statuses { get; init; } = [];

    /// <summary>In the order of their arrival.</summary>
    public IReadOnlyList<ReceivedNotification> Notifications { get; init; } = [];

    public ILookup<TaskGroup, DayRun> Runs => field ??=
        Plan.Groups.SelectMany(group => DayRun.AllOf(group, CallsOf(group))).ToLookup(static run => run.Group);

    /// <summary>
    /// The notifications that tell an address of a problem. A short problem can come together with its end.
    /// </summary>
    public IEnumerable<ReceivedNotification> Alerts => Notifications.Where((notification, index) =>
        !notification.IsOver
            || !Notifications.Take(index).Any(earlier => !earlier.IsOver && earlier.IsAboutSameAs(notification)));

    public IEnumerable<ServiceCall> CallsOf(TaskGroup group) => Calls.Where(call => call.Group == group);

    public IEnumerable<Pause> PausesOf(TaskGroup group) => Pauses.Where(pause => pause.Group == group);

    /// <summary>Null for a notification about a node. Only the text of times_waiting names its task.</summary>
    public TaskGroup? GroupOf(ReceivedNotification notification) =>
        Plan.Groups.Find(group => notification.Kind == "times_waiting" ? notification.Says(
            group.Prefix) : group.HasName(notification.Name));

    /// <summary>When the address was told that the problem is over; long.MaxValue for never.</summary>
    public long EndOf(ReceivedNotification alert) =>
        Notifications.FirstOrDefault(notification => notification.IsOver && notification.AtMs >= alert.AtMs
            && notification.IsAboutSameAs(alert))?.AtMs
        ?? long.MaxValue;

    /// <summary>
    /// The troubles of an endpoint. A failed call is trouble from its start to the end of its Retry-After. Failures
    /// that are less than late_after apart are one trouble.
    /// </summary>
    public List<(long FromMs, long ToMs)> TroublesOf(TaskGroup group)
    {
        List<(long FromMs, long ToMs)> troubles = [];
        foreach (var call in CallsOf(group).Where(static call => !call.IsOk))
        {
            var toMs = call.EndMs + call.RetryAfterMs;
            if (troubles.Count > 0 && call.StartMs - troubles[^1].ToMs < DayPlan.LateAfterMs)
                troubles[^1] = (troubles[^1].FromMs, Math.Max(troubles[^1].ToMs, toMs));
            else
                troubles.Add((call.StartMs, toMs));
        }

        return troubles;
    }
}

/// <summary>A request, as the service has recorded it.</summary>
/// <param name="Item">Which task of the group.</param>
internal sealed record ServiceCall(TaskGroup Group, int Item, long DueMs)
{
    public required long StartMs { get; init; }

    /// <summary>Without an answer: when the caller has given up.</summary>
    public required long EndMs { get; init; }

    /// <summary>0 for no answer.</summary>
    public required int Status { get; init; }

    public long RetryAfterMs { get; init; }

    /// <summary>A 202 counts, because the workers of a day always finish.</summary>
    public bool IsOk => Status is 200 or 202;
}

/// <summary>One incident in a message that a webhook has received.</summary>
/// <param name="Team">The prefix of the address. Empty for the one that gets everything.</param>
/// <param name="Text">The incident's message, on one line.</param>
internal sealed record ReceivedNotification(long AtMs, string Team, string Kind, string Name, string Text)
{
    public bool IsOver { get; init; }

    public long SinceMs { get; init; }

    /// <summary>When xcron has decided that it is over. The message comes up to ten seconds later.</summary>
    public long UntilMs { get; init; } = AtMs;

    /// <param name="atUnixMs">When the message came.</param>
    /// <param name="startUnixMs">When the day began.</param>
    public static IEnumerable<ReceivedNotification> Read(
        long atUnixMs, string team, JsonElement message, long startUnixMs) =>
        from incident in message.GetProperty("incidents").EnumerateArray()
        let text = $"{incident.GetProperty("message")}".ReplaceLineEndings(" | ")
        select new ReceivedNotification(
            atUnixMs - startUnixMs, team, $"{incident.GetProperty("kind")}", $"{incident.GetProperty("name")}", text)
        {
            IsOver = incident.GetProperty("over").GetBoolean(),
            SinceMs = UnixMsOf(incident.GetProperty("since")) - startUnixMs,
            UntilMs = (incident.TryGetProperty("until", out var until) ? UnixMsOf(until) : atUnixMs) - startUnixMs,
        };

    /// <summary>A family of one task can be named after it, so the number of a task does not count.</summary>
    public bool IsAboutSameAs(ReceivedNotification other) => Team == other.Team && Kind == other.Kind
        && (Kind == "task_failing" ? Name == other.Name : WithoutItem(Name) == WithoutItem(other.Name));

    public bool Says(string words) => Text.Contains(words, StringComparison.Ordinal);

    public override string ToString() => $"{(IsOver ? "end of " : "")}{Kind} to '{Team}': {Text}";

    private static long UnixMsOf(JsonElement time) =>
        (long)(1000 * decimal.Parse($"{time}", CultureInfo.InvariantCulture));

    private static string WithoutItem(string name) =>
        name.Contains('/', StringComparison.Ordinal) ? name.TrimEnd("*0123456789".ToCharArray()) : name;
}
