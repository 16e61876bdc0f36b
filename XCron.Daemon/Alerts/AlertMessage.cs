using System.Diagnostics;
using System.Globalization;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Alerts;

/// <summary>The content of a message, independent of the product.</summary>
internal sealed class AlertMessage
{
    private readonly AlertOptions _options;

    private AlertMessage(AlertOptions options, IReadOnlyList<Incident> incidents, long told, long upTo)
    {
        (_options, Incidents, UpTo) = (options, incidents, upTo);
        Lines = [.. incidents.Select(incident => LineOf(incident, isNew: incident.Opened > told))];
        Summary = SummaryOf(incidents, told);
    }

    private AlertMessage(AlertOptions options, string summary, AlertLine line) =>
        (_options, Incidents, Summary, Lines) = (options, [], summary, [line]);

    /// <summary>A short summary.</summary>
    public string Summary { get; }

    /// <summary>The summary with the name of the cluster.</summary>
    public string Title => $"xcron ({_options.Env}): {Summary}";

    /// <summary>One for each incident.</summary>
    public IReadOnlyList<AlertLine> Lines { get; }

    public IReadOnlyList<Incident> Incidents { get; }

    /// <summary>The number of the last event in this message.</summary>
    public long UpTo { get; }

    /// <summary>
    /// Creates a message with all events that an address has not received yet. Null if there are none.
    /// </summary>
    /// <param name="state">The incidents.</param>
    /// <param name="told">The last event that the address has received. Null for a new address, which receives all
    /// current incidents.</param>
    /// <param name="options">The options of alerts.</param>
    public static AlertMessage? Compose(AlertState state, long? told, AlertOptions options)
    {
        // Tasks come last, because long lists are cut.
        var news = state.Incidents
            .Where(incident => told is null ? incident.Closed == 0 : Math.Max(incident.Opened, incident.Closed) > told)
            .OrderBy(static incident => (IsOver(incident), incident.Kind == IncidentKind.TaskFailing)).ToArray();
        return news.Length == 0 ? null : new AlertMessage(options, news, told ?? 0, state.News);
    }

    /// <summary>A test message.</summary>
    public static AlertMessage Test(AlertOptions options) => new(
        options, "a test message", new AlertLine("xcron", "Alerts arrive here.", LinkTo(options, "alerts")));

    /// <summary>The page of the console about an incident. Null without a console_url.</summary>
    public string? LinkOf(Incident incident) => LinkTo(_options, incident.Kind switch
    {
        IncidentKind.TaskFailing => $"tasks/{incident.Subject}",
        IncidentKind.MoreFailing => "failures",
        _ => "cluster",
    });

    /// <summary>Whether the incident has ended and this has to be reported.</summary>
    public static bool IsOver(Incident incident) => incident.Closed > incident.Opened;

    private static string? LinkTo(AlertOptions options, string page) =>
        options.ConsoleUrl.Length == 0 ? null : $"{options.ConsoleUrl.TrimEnd('/')}/{page}";

    private static string SummaryOf(IReadOnlyList<Incident> incidents, long told)
    {
        var tasks = incidents.Where(static incident => incident.Kind == IncidentKind.TaskFailing).ToArray();
        var failed = tasks.Where(incident => incident.Opened > told).ToArray();
        var recovered = tasks.Where(IsOver).ToArray();
        var others = incidents.Except(tasks).Select(static incident => $"{SubjectOf(incident)} {Short(incident)}");
        var parts = new List<string>();
        if (failed.Length > 0)
            parts.Add($"{Names(failed)} failed");
        if (recovered.Length > 0)
            parts.Add($"{Names(recovered)} {(recovered.Length == 1 ? "succeeds" : "succeed")} again");
        return string.Join(", ", parts.Concat(others));
    }

    private static string Names(Incident[] tasks) => tasks switch
    {
        [var one] => SubjectOf(one),
        [var one, var two] => $"{SubjectOf(one)} and {SubjectOf(two)}",
        [var one, var two, var three] => $"{SubjectOf(one)}, {SubjectOf(two)} and {SubjectOf(three)}",
        _ => $"{SubjectOf(tasks[0])}, {SubjectOf(tasks[1])} and {tasks.Length - 2} more",
    };

    private static string SubjectOf(Incident incident) => incident.Kind switch
    {
        IncidentKind.TaskFailing => incident.Name.Length > 0 ? incident.Name : $"task {incident.Subject}",
        IncidentKind.MoreFailing => "further tasks",
        _ => $"node {incident.Name}",
    };

    private static string Short(Incident incident) => (incident.Kind, IsOver(incident)) switch
    {
        (IncidentKind.TaskFailing, false) => "failed",
        (IncidentKind.MoreFailing, false) => $"failed ({Runs(incident.Count)})",
        (IncidentKind.TaskFailing, true) => "succeeds again",
        (_, true) when incident.Detail.Length > 0 => incident.Detail,
        (IncidentKind.RunsLate, false) => "sends runs late",
        (IncidentKind.RunsLate, true) => "sent runs late, and is on time again",
        (IncidentKind.MemberGone, false) => "is gone",
        (IncidentKind.MemberGone, true) => "is back",
        (IncidentKind.DiskNearlyFull, false) => "has a disk that is nearly full",
        (IncidentKind.DiskNearlyFull, true) => "has space on its disk again",
        var unknown => throw new UnreachableException($"No news: {unknown}."),
    };

    private AlertLine LineOf(Incident incident, bool isNew)
    {
        var text = incident.Kind switch
        {
            IncidentKind.TaskFailing when isNew => IsOver(incident)
                ? $"{Failure(incident)}. It succeeds again."
                : $"{Failure(incident)}.",
            IncidentKind.TaskFailing => $"succeeds again. {Runs(incident.Count)} failed since {At(incident.BeganMs)}.",
            _ when IsOver(incident) => $"{Short(incident)}. It began at {At(incident.BeganMs)}.",
            _ when incident.Detail.Length > 0 => $"{Short(incident)}: {incident.Detail}.",
            _ => $"{Short(incident)}, since {At(incident.BeganMs)}.",
        };
        return new AlertLine(SubjectOf(incident), text, LinkOf(incident));
    }

    private string Failure(Incident incident)
    {
        var often = incident.Count == 1 ? "failed" : $"failed {incident.Count} times";
        var error = incident.Detail.Length == 0 ? "" : $": {incident.Detail}";
        var attempts = incident.Attempts == 1 ? "1 attempt" : $"{incident.Attempts} attempts";
        return $"{often}{error} ({attempts}, due {At(incident.ScheduledMs)})";
    }

    private static string Runs(long count) => count == 1 ? "1 run" : $"{count} runs";

    private string At(long unixMs) => TimeZoneInfo
        .ConvertTime(DateTimeOffset.FromUnixTimeMilliseconds(unixMs), _options.Zone)
        .ToString("yyyy-MM-dd HH:mm:ss zzz", CultureInfo.InvariantCulture);
}

/// <summary>One incident in words.</summary>
/// <param name="Subject">The task or node, which is the text of the link.</param>
/// <param name="Text">Follows the subject.</param>
/// <param name="Link">The target of the link, or null.</param>
internal sealed record AlertLine(string Subject, string Text, string? Link);
