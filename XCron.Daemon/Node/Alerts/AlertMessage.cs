using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// The content of a message, independent of the product. The beginning, each reminder and the end of an incident are
/// events, which the state numbers in order. An incident has these numbers as Opened, Renewed and Closed; Closed is 0
/// while it is open. A message has all events after the last one that its address has received.
/// </summary>
internal sealed class AlertMessage
{
    /// <summary>How many incidents of nodes and calendars a summary names.</summary>
    private const int MaxNamedOthers = 8;

    /// <summary>How many incidents a message lists after the address has refused it.</summary>
    private const int MaxListedInShort = 5;

    private readonly AlertOptions _options;
    private readonly ITaskReader? _tasks;

    // The number of the last event that the address has received.
    private readonly long _received;
    private readonly long _nowMs;
    private readonly NamePrefix? _team;
    private readonly Dictionary<Incident, FamilyNews> _families = [];
    private readonly Dictionary<ulong, UnsteadyNews> _unsteadyByTask = [];
    private readonly Dictionary<Incident, TaskAlert> _details = new(ReferenceEqualityComparer.Instance);

    private AlertMessage(
        AlertOptions options, ITaskReader? tasks, IReadOnlyList<Incident> incidents, long received, long upTo,
        IEnumerable<UnsteadyNews> unsteady, long nowMs = 0, NamePrefix? team = null, IEnumerable<Incident>? all = null)
    {
        _unsteadyByTask = unsteady.ToDictionary(static news => news.Incident.Subject);
        _nowMs = nowMs;
        _team = team;
        AllIncidents = all ?? incidents;
        _families = FamilyNews.Of(AllIncidents, tasks);
        _options = options;
        _tasks = tasks;
        _received = received;
        Incidents = incidents;
        Count = incidents.Count;
        UpTo = upTo;

        // Incidents with the same cause share a line: those of one family, or those that one run causes.
        Lines = [.. incidents.Index().GroupBy(one => LineKeyOf(one.Item, one.Index), static one => one.Item)
            .Select(same =>
                same.Key is FamilyNews news && same.Count() > 1 ? LineOf(news, [.. same]) : LineOf([.. same]))];
        Summary = SummaryOf(incidents, received);
    }

    private AlertMessage(AlertOptions options)
    {
        _options = options;
        Incidents = [];
        AllIncidents = [];
        Summary = Say(AlertMessages.TestSummary);
        Lines = [new AlertLine("xcron", Say(AlertMessages.Test), LinkTo("alerts"))];
    }

    public Language Language => _options.Language;

    public string Summary { get; private init; }

    /// <summary>The summary with the name of the cluster.</summary>
    public string Title => $"xcron ({_options.Env}): {Summary}";

    /// <summary>One for each cause. Several incidents can have the same.</summary>
    public IReadOnlyList<AlertLine> Lines { get; }

    public IReadOnlyList<Incident> Incidents { get; }

    /// <summary>
    /// Also those of earlier messages. Families are found among all of them, because it takes several names, such as
    /// order/abc/cancel and order/xyz/cancel, to show which part is an id.
    /// </summary>
    public IEnumerable<Incident> AllIncidents { get; }

    /// <summary>The news of tasks whose failure comes and goes, or has stopped doing so.</summary>
    public IEnumerable<UnsteadyNews> Unsteady => _unsteadyByTask.Values;

    /// <summary>The number of incidents, including those that a shorter form leaves out.</summary>
    public int Count { get; private init; }

    /// <summary>The number of the last event in this message.</summary>
    public long UpTo { get; }

    /// <summary>
    /// Creates a message with all events that an address has not received yet. Null if there are none.
    /// </summary>
    /// <param name="received">The last event that the address has received. Null for a new address, which receives all
    /// current incidents.</param>
    /// <param name="tasks">Has the details of the tasks. Null for a message without them.</param>
    /// <param name="nowMs">Up to when the details count the times that wait.</param>
    /// <param name="team">The prefix of the address. The details name no task outside it.</param>
    /// <param name="unsteady">Takes the place of the events of these tasks' failures.</param>
    public static AlertMessage? Compose(
        AlertState state, long? received, AlertOptions options, ITaskReader? tasks = null, long nowMs = 0,
        NamePrefix? team = null, IReadOnlyList<UnsteadyNews>? unsteady = null)
    {
        unsteady ??= [];
        var replaced = unsteady.Select(static one => (one.Incident.Kind, one.Incident.Subject)).ToHashSet();
        var events = state.Incidents
            .Where(incident => received is null ? incident.Closed == 0 : incident.LastNews() > received)
            .Where(incident => !replaced.Contains((incident.Kind, incident.Subject)))
            .Concat(unsteady.Select(static one => one.Incident));

        // Long lists are cut, so the most important come first, and false sorts before true. Open incidents precede
        // ended ones. Within each: nodes, outstanding times, failures, and last the failures of tasks that have no due
        // time left.
        var news = events
            .OrderBy(static incident =>
                (IsOver(incident), incident.IsOfTask(), incident.Kind == IncidentKind.TaskFailing, incident.Final))
            .ToArray();
        return news.Length == 0
            ? null
            : new AlertMessage(options, tasks, news, received ?? 0, state.News, unsteady, nowMs, team, state.Incidents);
    }

    public static AlertMessage Test(AlertOptions options) => new(options);

    /// <summary>The part of this message that is a reason to send it. Null if all its news is held.</summary>
    public AlertMessage? WithoutHeld()
    {
        Incident[] urgent = [.. Incidents.Where(incident => UnsteadyNewsOf(incident) is not { IsHeld: true })];
        if (urgent.Length == Incidents.Count)
            return this;
        var unsteady = Unsteady.Where(static news => !news.IsHeld);
        return urgent.Length == 0
            ? null
            : new AlertMessage(_options, _tasks, urgent, _received, UpTo, unsteady, _nowMs, _team, AllIncidents);
    }

    /// <summary>The page of the console about an incident. Null without a console_url.</summary>
    public string? LinkOf(Incident incident) => LinkTo(incident.Kind switch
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

    /// <summary>The title of the incident's task. Empty if it has none, or if the task is gone.</summary>
    public string TaskTitleOf(Incident incident) => new EncodedDefinition(TaskOf(incident)?.DefinitionBytes).Title;

    /// <summary>Null unless the incident is about a task.</summary>
    public TaskAlert? DetailsOf(Incident incident) =>
        !incident.IsOfTask() ? null
        : _details.TryGetValue(incident, out var known) ? known
        : _details[incident] = new TaskAlert(incident, _tasks, _options, _nowMs, _team);

    /// <summary>The words for one incident.</summary>
    /// <param name="waiters">The tasks in this message that wait for the same run.</param>
    public Message MessageOf(Incident incident, string[]? waiters = null) => incident switch
    {
        _ when UnsteadyNewsOf(incident) is { } news => DetailsOf(incident)!.ToMessage(news),
        _ when DetailsOf(incident) is { } task => task.ToMessage(isNew: incident.Opened > _received, waiters ?? []),
        { Kind: IncidentKind.MoreFailing } => AlertMessages.OfFurtherTasks(incident.Outstanding, incident.Count),
        _ when IsOver(incident) =>
            AlertMessages.OfEnd(incident.ToFinding(), incident.Detail == NodeDetector.Removed, _options.Zone),
        _ => FindingMessages.Of(FindingOf(incident), _options.Zone),
    };

    /// <summary>An incident as it is now. The sender of a reminder does not know how late another node is.</summary>
    public Finding FindingOf(Incident incident)
    {
        var found = incident.ToFinding();
        if (incident.Kind == IncidentKind.RunsLate && IsReminder(incident))
            return found with { Detail = null };
        return _tasks is null ? found : EndingCalendars.Describe(found, _tasks, _nowMs);
    }

    /// <summary>Whether the address has received this open incident before.</summary>
    public bool IsReminder(Incident incident) => incident.Closed == 0 && incident.Opened <= _received;

    /// <summary>
    /// Whether the incident has ended and this has to be reported. An end that is no news gets no number of its own:
    /// Closed then equals Opened.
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
                ? new Incident(incident) { Detail = "", WorkDetail = "", Answer = "" }
                : incident);
        var refused = Say(AlertMessages.Refused);
        return
        [
            new(_options, null, [.. listed], _received, UpTo, Unsteady) { Summary = Summary, Count = Count },
            new(_options, null, [], _received, UpTo, Unsteady) { Summary = refused, Count = Count },
        ];
    }

    /// <summary>
    /// The text that counts the incidents which the first lines leave out. Null if they leave out none.
    /// </summary>
    public string? RestAfter(int listed) =>
        Count - Lines.Take(listed).Sum(static line => line.Incidents) is > 0 and var rest
        ? Say(listed == 0 ? AlertMessages.NotShown(rest) : AlertMessages.More(rest))
        : null;

    private TaskRecord? TaskOf(Incident incident) =>
        incident.IsOfTask() ? _tasks?.Find(new TaskId((long)incident.Subject)) : null;

    private UnsteadyNews? UnsteadyNewsOf(Incident incident) =>
        incident.Kind == IncidentKind.TaskFailing ? _unsteadyByTask.GetValueOrDefault(incident.Subject) : null;

    private string Say(Wording phrase) => phrase.In(_options.Language);

    private string? LinkTo(string page) =>
        _options.ConsoleUrl.Length == 0 ? null : $"{_options.ConsoleUrl.TrimEnd('/')}/{page}";

    private string SummaryOf(IReadOnlyList<Incident> incidents, long received)
    {
        var tasks = incidents
            .Where(incident => incident.Kind == IncidentKind.TaskFailing && UnsteadyNewsOf(incident) is null).ToArray();

        // Each lookup splits incidents in two. For example, newByIsRetrying[true] has the new ones that are retrying.
        var newByIsRetrying = tasks.Where(incident => incident.Opened > received)
            .ToLookup(incident => DetailsOf(incident)!.Own.Cause == RunCauses.Retrying);
        var endedByIsDismissed = tasks.Where(IsOver).ToLookup(static incident => incident.Dismissed);
        var owingByIsOver = incidents.Where(static incident => incident.Kind == IncidentKind.RunsOutstanding)
            .ToLookup(IsOver);
        var paidByHasCaughtUp = owingByIsOver[true].ToLookup(incident => DetailsOf(incident)!.HasCaughtUp);
        var others = incidents.Where(static incident => !incident.IsOfTask()).ToArray();
        (TaskNews News, Incident[] Tasks)[] ofTasks =
        [
            (TaskNews.Outstanding, [.. owingByIsOver[false]]),
            (TaskNews.Failed, [.. newByIsRetrying[false]]),
            (TaskNews.Retrying, [.. newByIsRetrying[true]]),
            (TaskNews.StillFailing, [.. tasks.Where(IsReminder)]),
            (TaskNews.Recovered, [.. endedByIsDismissed[false]]),
            (TaskNews.Dismissed, [.. endedByIsDismissed[true]]),
            (TaskNews.CaughtUp, [.. paidByHasCaughtUp[true]]),
            (TaskNews.NothingOutstanding, [.. paidByHasCaughtUp[false]]),
        ];
        var ofSteady = from some in ofTasks
                       where some.Tasks.Length > 0
                       select AlertMessages.Of(some.News, NamesOf(some.Tasks));
        var ofUnsteady = Unsteady.GroupBy(static news => news.Trend, static news => news.Incident)
            .Select(static same => UnsteadyMessages.Title(same.Key, NamesOf(same)));
        return Say(AlertMessages.Summary(
            ofSteady.Concat(ofUnsteady),
            others.Take(MaxNamedOthers).Select(incident => MessageOf(incident).Title)
                .Concat(others.Length > MaxNamedOthers ? [AlertMessages.More(others.Length - MaxNamedOthers)] : [])));

        static Wording[] NamesOf(IEnumerable<Incident> some) =>
            [.. some.Select(static one => AlertMessages.Task(one.Name, one.Subject))];
    }

    /// <summary>
    /// Incidents with equal keys share a line. The key is the news of the incident's family, or else the run that
    /// causes an open incident. Any other incident has its index as the key, and so a line of its own.
    /// </summary>
    private object LineKeyOf(Incident incident, int index) => (object?)_families.GetValueOrDefault(incident)
        ?? (!IsOver(incident) && UnsteadyNewsOf(incident) is null && DetailsOf(incident)?.Run is { } run
            ? $"{run.TaskId} {run.Name} {run.ScheduledTime.UnixMs}"
            : $"{index}");

    private AlertLine LineOf(FamilyNews news, Incident[] same)
    {
        var latest = same.MaxBy(static one => one.LastNews())!;
        var what = !news.IsOver ? TaskNews.Failed : latest.Dismissed ? TaskNews.Dismissed : TaskNews.Recovered;
        var example = MessageOf(latest);
        var filter = news.Name.IsPattern ? "match" : "family";
        return new(
            Say(AlertMessages.OfFamily(what, news.Name.Text, same.Length).WithFullStop()),
            Say(Wording.Sentences(AlertMessages.Latest(example.Title).WithFullStop(), example.BodyWithAnswer)),
            LinkTo($"tasks?{filter}={Uri.EscapeDataString(news.Name.Text)}&order=last_failure"))
        {
            Advice = news.IsOver ? "" : Say(AlertMessages.Next("xcron list --failing")),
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
        var message = MessageOf(first, waiters);
        return new(Say(message.Title.WithFullStop()), Say(message.Explanation), LinkOf(first))
        {
            Advice = message.Next?.Command is { } command ? Say(AlertMessages.Next(command)) : "",
            Incidents = same.Length,
        };
    }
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
