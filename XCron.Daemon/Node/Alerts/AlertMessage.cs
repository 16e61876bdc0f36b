using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>The notifications for one address in words, independent of the product.</summary>
internal sealed class AlertMessage
{
    /// <summary>How many incidents of nodes and calendars a summary names.</summary>
    private const int MaxNamedOthers = 8;

    /// <summary>How many incidents a message lists after the address has refused it.</summary>
    private const int MaxListedInShort = 5;

    private readonly AlertOptions _options;
    private readonly long _nowMs;
    private readonly CurrentFindings _current;
    private readonly Dictionary<Incident, TaskAlert> _details = new(ReferenceEqualityComparer.Instance);

    /// <param name="tasks">Has the details of the tasks. Null for a message without them.</param>
    /// <param name="nowMs">Up to when the details count the times that wait.</param>
    /// <param name="team">The prefix of the address. The details name no task outside it.</param>
    /// <param name="findCurrent">Returns the findings about the tasks of the address. Null for the stored counts.
    /// </param>
    public AlertMessage(
        PendingNotifications pending, AlertOptions options, ITaskReader? tasks, long nowMs, NamePrefix? team,
        Func<Finding[]>? findCurrent = null)
    {
        Pending = pending;
        _options = options;
        _nowMs = nowMs;
        _current = new(findCurrent ?? (static () => []));
        foreach (var incident in pending.Incidents.Where(static one => one.IsOfTask()))
            _details[incident] = new TaskAlert(incident, tasks, options, nowMs, team);

        // Incidents with the same cause share a line: those of one family, or those that one run causes. Long lists are
        // cut, so the tasks of large families come after all others.
        var families = FamilyNotification.Of(pending.All, tasks);
        IGrouping<object, Incident>[] causes = [.. pending.Incidents.GroupBy(CauseOf)];
        var ofLargeFamilies = causes.Where(static same => same.Key is FamilyNotification or Finding && IsLarge(same))
            .SelectMany(static same => same.Where(static one => one.IsOfTask()))
            .ToHashSet(ReferenceEqualityComparer.Instance);
        Incidents = [.. pending.Incidents.OrderBy(ofLargeFamilies.Contains)];
        Lines = [.. causes.OrderBy(same => same.All(ofLargeFamilies.Contains)).Select(LineOf)];
        Summary = Say(Summarize(causes));
        Count = Incidents.Count;

        object CauseOf(Incident incident)
        {
            if (!families.TryGetValue(incident, out var family))
                return _current.Of(incident) is { IsOfMany: true } found ? found : RunKeyOf(incident);
            return (object?)_current.Of(family) ?? family;
        }
    }

    public PendingNotifications Pending { get; }

    public Language Language => _options.Language;

    public string Summary { get; private init; }

    /// <summary>The summary with the name of the cluster.</summary>
    public string Title => $"xcron ({_options.Env}): {Summary}";

    /// <summary>One for each cause. Several incidents can have the same.</summary>
    public IReadOnlyList<AlertLine> Lines { get; private init; }

    public IReadOnlyList<Incident> Incidents { get; }

    /// <summary>The number of incidents, including those that a shorter form leaves out.</summary>
    public int Count { get; private init; }

    public static AlertMessage Test(AlertOptions options) =>
        new(PendingNotifications.Of([], received: null, upTo: 0, []), options, tasks: null, nowMs: 0, team: null)
        {
            Summary = AlertMessages.TestSummary.In(options.Language),
            Lines = [new AlertLine("xcron", AlertMessages.Test.In(options.Language), options.LinkTo("alerts"))],
        };

    /// <summary>The page of the console about an incident. Null without a console_url.</summary>
    public string? LinkOf(Incident incident) => _options.LinkTo(incident.Kind switch
    {
        IncidentKind.TaskFailing when incident.RunSequence != 0 =>
            $"runs/{RunId.Format(new TaskId((long)incident.Subject), incident.RunSequence)}",
        _ when incident.IsOfTask() => $"tasks/{incident.Subject}?at={UnixTime.Format(incident.ScheduledMs)}",
        IncidentKind.MoreFailing => "failures",
        IncidentKind.CalendarEnding => "calendars",
        IncidentKind.MemoryNearlyFull => "alerts",
        IncidentKind.Finding => "",
        _ => "cluster",
    });

    /// <summary>Null unless the incident is about a task.</summary>
    public TaskAlert? DetailsOf(Incident incident) => _details.GetValueOrDefault(incident);

    /// <summary>The words for one incident.</summary>
    /// <param name="waiters">The tasks in this message that wait for the same run.</param>
    public Message MessageOf(Incident incident, string[]? waiters = null) => incident switch
    {
        _ when Pending.FlappingOf(incident) is { } notification => DetailsOf(incident)!.ToMessage(notification),
        _ when DetailsOf(incident) is { } task => task.ToMessage(Pending.IsNew(incident), waiters ?? []),
        { Kind: IncidentKind.MoreFailing } => AlertMessages.OfFurtherTasks(incident.Outstanding, incident.Count),
        _ when IsOver(incident) => FindingMessages.OfEnd(incident.ToFinding(), _options.Zone),
        _ => FindingMessages.Of(FindingOf(incident), _options.Zone),
    };

    /// <summary>What an incident has reported. The sender of a reminder does not know how late a node is now.</summary>
    public Finding FindingOf(Incident incident)
    {
        var found = incident.ToFinding();
        if (_current.Of(incident) is { } current)
            return current with { Since = found.Since };
        return incident.Kind == IncidentKind.RunsLate && IsReminder(incident)
            ? found with { Detail = null, Seconds = null }
            : found;
    }

    /// <summary>Whether the address has received this open incident before.</summary>
    public bool IsReminder(Incident incident) => incident.Closed == 0 && !Pending.IsNew(incident);

    /// <summary>
    /// Whether the incident has ended and this has to be reported. An end that needs no notification gets no number of
    /// its own: Closed then equals Opened.
    /// </summary>
    public static bool IsOver(Incident incident) => incident.Closed > incident.Opened;

    /// <summary>
    /// The forms to try if an address refuses this message. The first has no errors and titles, and is small. The
    /// second has nothing that a user or a service wrote.
    /// </summary>
    public AlertMessage[] ShorterForms()
    {
        var listed = Incidents.Take(MaxListedInShort).Select(static incident =>
            incident.Kind is IncidentKind.TaskFailing or IncidentKind.MoreFailing or IncidentKind.NodeCannotReach
                or IncidentKind.BackupFailing or IncidentKind.MemoryNearlyFull
                ? new Incident(incident) { Detail = "", WorkDetail = "", Answer = "", Finding = "" }
                : incident);
        return [Form([.. listed], Summary), Form([], Say(AlertMessages.Refused))];

        AlertMessage Form(Incident[] incidents, string summary) =>
            new(Pending with { Incidents = incidents, All = incidents }, _options, tasks: null, _nowMs, team: null)
            {
                Summary = summary,
                Count = Count,
            };
    }

    /// <summary>
    /// The text that counts the incidents which the first lines leave out. Null if they leave out none.
    /// </summary>
    public string? RestAfter(int listed) =>
        Count - Lines.Take(listed).Sum(static line => line.Incidents) is > 0 and var rest
        ? Say(listed == 0 ? AlertMessages.NotShown(rest) : AlertMessages.More(rest))
        : null;

    private string Say(Wording phrase) => phrase.In(_options.Language);

    private static bool IsLarge(IEnumerable<Incident> same) => same.Count() > Findings.MaxNamedTasks;

    /// <summary>A family is named as a whole if its tasks are periodic, or if some of them have no incident.</summary>
    private Wording Summarize(IGrouping<object, Incident>[] causes)
    {
        var isWhole = causes.ToLookup(static same =>
            same.Key is Finding || (same.Key is FamilyNotification { IsPeriodic: true } && IsLarge(same)));
        Incident[] byName = [.. Incidents.Except<Incident>(
            isWhole[true].SelectMany(static same => same), ReferenceEqualityComparer.Instance)];
        var ofStable = from incident in byName
                       where incident.IsOfTask() && Pending.FlappingOf(incident) is null
                       from what in _details[incident].Summarize(Pending.IsNew(incident))
                       group NameOf(incident) by what into same
                       orderby same.Key
                       select AlertMessages.Of(same.Key, [.. same]);
        var ofFlapping = from notification in byName.Select(Pending.FlappingOf).OfType<FlappingNotification>()
                         group NameOf(notification.Incident) by notification.Trend into same
                         select FlappingMessages.Title(same.Key, [.. same]);
        Wording[] others =
        [
            .. from same in isWhole[true] select same.Key is Finding found
                ? FindingMessages.Of(found, _options.Zone).Title
                : TitleOf((FamilyNotification)same.Key, same.Count()),
            .. from incident in byName where !incident.IsOfTask() select MessageOf(incident).Title,
        ];
        var titles = others.Take(MaxNamedOthers);
        if (others.Length > MaxNamedOthers)
            titles = titles.Append(AlertMessages.More(others.Length - MaxNamedOthers));
        return AlertMessages.Summary(ofStable.Concat(ofFlapping), titles);

        static Wording NameOf(Incident incident) => AlertMessages.Task(incident.Name, incident.Subject);
    }

    /// <summary>Equal for the open incidents that one run causes. Any other incident gets a key of its own.</summary>
    private object RunKeyOf(Incident incident) =>
        !IsOver(incident) && Pending.FlappingOf(incident) is null && DetailsOf(incident)?.Run is { } run
            ? (run.TaskId, run.Name, run.ScheduledTime.UnixMs)
            : new object();

    /// <summary>If the family has an incident of its own, further tasks may have the same notification.</summary>
    private Wording TitleOf(FamilyNotification pending, int tasks)
    {
        var ofFamilies = Pending.All.FindingsOf(TaskProblems.TasksFailing)
            .Concat(Pending.All.FindingsOf(TaskProblems.RunsOutstanding));
        var mayBeMore = ofFamilies.Any(found => CurrentFindings.IsAbout(found, pending));
        return AlertMessages.OfFamily(pending.What, pending.Name.Text, tasks, mayBeMore);
    }

    private AlertLine LineOf(IGrouping<object, Incident> same) => same.Key switch
    {
        Finding found => LineOf(
            FindingMessages.Of(found, _options.Zone), _options.LinkTo(FindingMessages.PageOf(found) ?? ""),
            same.Count()),
        FamilyNotification family when same.Count() > 1 => LineOf(family, [.. same]),
        _ => LineOf(same.ToArray()),
    };

    private AlertLine LineOf(FamilyNotification pending, Incident[] same)
    {
        var example = MessageOf(same.MaxBy(static one => one.LastNotification())!);
        var type = pending.IsPeriodic ? (int)TaskType.Periodic : 0;
        var page = $"tasks?{(pending.Name.IsPattern ? "match" : "family")}={Uri.EscapeDataString(pending.Name.Text)}"
            + (pending.IsPeriodic ? $"&type={type}" : "");
        var tasks = new ActionFilter { Family = pending.Name.Family, Match = pending.Name.Match, Type = type };
        var command = CommandLines.ForFamily(
            pending.What == NotificationKind.Outstanding ? "runs --status outstanding" : "list --failing", tasks);
        return new(
            Say(TitleOf(pending, same.Length).WithFullStop()),
            Say(Wording.Sentences(AlertMessages.Latest(example.Title).WithFullStop(), example.BodyWithAnswer)),
            _options.LinkTo($"{page}&order=last_failure"))
        {
            Advice = pending.IsOver ? "" : Say(AlertMessages.Next(command)),
            Incidents = same.Length,
        };
    }

    private AlertLine LineOf(Incident[] same)
    {
        // These incidents have one cause, as when a failed run holds back other tasks. Prefer the incident of the task
        // that this run belongs to (false sorts first), because it has the right title and link.
        var first = same.MinBy(one => DetailsOf(one) is { } task && task.Run?.TaskId != task.Own.TaskId)!;
        var waiting = same.Select(DetailsOf).Where(static task => task?.Blocker is { Waiting: > 0 });
        string[] waiters = [.. waiting.Select(static task => task!.Own.Name ?? task.Own.TaskId!).Distinct()];
        return LineOf(MessageOf(first, waiters), LinkOf(first), same.Length);
    }

    private AlertLine LineOf(Message message, string? link, int incidents) =>
        new(Say(message.Title.WithFullStop()), Say(message.Explanation), link)
        {
            Advice = message.Next?.Command is { } command ? Say(AlertMessages.Next(command)) : "",
            Incidents = incidents,
        };
}

/// <summary>One cause in words.</summary>
/// <param name="Subject">What happened. It is the text of the link.</param>
/// <param name="Text">Follows the subject.</param>
/// <param name="Link">The target of the link, or null.</param>
internal sealed record AlertLine(string Subject, string Text, string? Link)
{
    /// <summary>The command to type. It follows the text, and is never cut.</summary>
    public string Advice { get; init; } = "";

    /// <summary>How many incidents it stands for.</summary>
    public int Incidents { get; init; } = 1;
}
