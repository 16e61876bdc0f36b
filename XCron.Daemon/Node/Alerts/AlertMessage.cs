using System.Diagnostics;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>The content of a message, independent of the product.</summary>
internal sealed class AlertMessage
{
    /// <summary>How many incidents of nodes and calendars a summary names.</summary>
    private const int MaxNamedOthers = 8;

    /// <summary>How many incidents a message lists after the address has refused it.</summary>
    private const int MaxListedInShort = 5;

    private readonly AlertOptions _options;
    private readonly ITaskReader? _tasks;
    private readonly long _told;
    private readonly long _nowMs;
    private readonly NamePrefix? _team;

    private AlertMessage(
        AlertOptions options, ITaskReader? tasks, IReadOnlyList<Incident> incidents, long told, long upTo,
        long nowMs = 0, NamePrefix? team = null)
    {
        (_nowMs, _team) = (nowMs, team);
        (_options, _tasks, _told, Incidents, Count, UpTo) = (options, tasks, told, incidents, incidents.Count, upTo);
        Lines = [.. incidents.Select(incident => LineOf(incident, isNew: incident.Opened > told))];
        Summary = SummaryOf(incidents, told);
    }

    private AlertMessage(AlertOptions options)
    {
        (_options, Incidents) = (options, []);
        Summary = Say("a test message", "测试消息");
        Lines = [new AlertLine("xcron", Say("Alerts arrive here.", "告警会发送到这里。"), LinkTo("alerts"))];
    }

    /// <summary>A short summary.</summary>
    public string Summary { get; private init; }

    /// <summary>The summary with the name of the cluster.</summary>
    public string Title => $"xcron ({_options.Env}): {Summary}";

    /// <summary>One for each incident.</summary>
    public IReadOnlyList<AlertLine> Lines { get; }

    public IReadOnlyList<Incident> Incidents { get; }

    /// <summary>The number of incidents, including those that a shorter form leaves out.</summary>
    public int Count { get; private init; }

    /// <summary>The number of the last event in this message.</summary>
    public long UpTo { get; }

    /// <summary>
    /// Creates a message with all events that an address has not received yet. Null if there are none.
    /// </summary>
    /// <param name="state">The incidents.</param>
    /// <param name="told">The last event that the address has received. Null for a new address, which receives all
    /// current incidents.</param>
    /// <param name="options">The options of alerts.</param>
    /// <param name="tasks">Has the details of the tasks. Null for a message without them.</param>
    /// <param name="nowMs">Up to when the details count the times that wait.</param>
    /// <param name="team">The prefix of the address. The details name no task outside it.</param>
    public static AlertMessage? Compose(
        AlertState state, long? told, AlertOptions options, ITaskReader? tasks = null, long nowMs = 0,
        NamePrefix? team = null)
    {
        // Long lists are cut, so nodes come first, then outstanding times, and then failures.
        var news = state.Incidents
            .Where(incident => told is null ? incident.Closed == 0 : incident.LastNews() > told)
            .OrderBy(static incident =>
                (IsOver(incident), incident.IsOfTask(), incident.Kind == IncidentKind.TaskFailing))
            .ToArray();
        return news.Length == 0 ? null : new AlertMessage(options, tasks, news, told ?? 0, state.News, nowMs, team);
    }

    /// <summary>A test message.</summary>
    public static AlertMessage Test(AlertOptions options) => new(options);

    /// <summary>The page of the console about an incident. Null without a console_url.</summary>
    public string? LinkOf(Incident incident) => LinkTo(incident.Kind switch
    {
        _ when incident.IsOfTask() => $"tasks/{incident.Subject}?at={UnixTime.Format(incident.ScheduledMs)}",
        IncidentKind.MoreFailing => "failures",
        IncidentKind.CalendarEnding => "calendars",
        IncidentKind.MemoryNearlyFull => "alerts",
        _ => "cluster",
    });

    /// <summary>The title of the incident's task. Empty if it has none, or if the task is gone.</summary>
    public string TaskTitleOf(Incident incident) => new EncodedDefinition(TaskOf(incident)?.DefinitionBytes).Title;

    /// <summary>Null unless the incident is about a task.</summary>
    public TaskAlert? DetailsOf(Incident incident) =>
        incident.IsOfTask() ? new TaskAlert(incident, _tasks, _options, _nowMs, _team) : null;

    /// <summary>Whether the address has received this open incident before.</summary>
    public bool IsReminder(Incident incident) => incident.Closed == 0 && incident.Opened <= _told;

    /// <summary>Whether the incident has ended and this has to be reported.</summary>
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
        var refused = Say("this address refused an alert; see xcron status", "此地址拒收了一条告警，请查看 xcron status");
        return
        [
            new(_options, null, [.. listed], _told, UpTo) { Summary = Summary, Count = Count },
            new(_options, null, [], _told, UpTo) { Summary = refused, Count = Count },
        ];
    }

    /// <summary>Ends a list of so many lines. Null if it is complete.</summary>
    public string? RestAfter(int listed) => Count <= listed ? null
        : listed == 0 ? Say($"incidents that are not shown: {Count}", $"有 {Count} 条未显示")
        : More(Count - listed);

    private TaskRecord? TaskOf(Incident incident) =>
        incident.IsOfTask() ? _tasks?.Find(new TaskId((long)incident.Subject)) : null;

    private string More(int count) => Say($"and {count} more", $"另有 {count} 条");

    private string Say(string english, string chinese) => _options.Language == Language.Chinese ? chinese : english;

    private string? LinkTo(string page) =>
        _options.ConsoleUrl.Length == 0 ? null : $"{_options.ConsoleUrl.TrimEnd('/')}/{page}";

    private string SummaryOf(IReadOnlyList<Incident> incidents, long told)
    {
        var tasks = incidents.Where(static incident => incident.Kind == IncidentKind.TaskFailing).ToArray();
        var failed = tasks.Where(incident => incident.Opened > told).ToArray();
        var recovered = tasks.Where(IsOver).ToLookup(static incident => incident.Dismissed);
        var owing = incidents.Where(static incident => incident.Kind == IncidentKind.RunsOutstanding).ToLookup(IsOver);
        var paid = owing[true].ToLookup(incident => DetailsOf(incident)!.HasCaughtUp);
        var others = incidents.Where(static incident => !incident.IsOfTask()).ToArray();
        var parts = new List<string>();
        Name(owing[false], "is not done in time", "are not done in time", "逾期未完成");
        Name(failed, "failed", "failed", "执行失败");
        Name(tasks.Where(IsReminder), "is still failing", "are still failing", "仍在失败");
        Name(recovered[false], "succeeds again", "succeed again", "已恢复");
        Name(recovered[true], "has had its failure dismissed", "have had their failures dismissed", "的失败已忽略");
        Name(paid[true], "has caught up", "have caught up", "已追上进度");
        Name(paid[false], "has no outstanding time any more", "have no outstanding time any more", "的逾期已了结");
        parts.AddRange(others.Take(MaxNamedOthers).Select(incident => $"{SubjectOf(incident)} {Short(incident)}"));
        if (others.Length > MaxNamedOthers)
            parts.Add(More(others.Length - MaxNamedOthers));
        return string.Join(Say(", ", "，"), parts);

        void Name(IEnumerable<Incident> some, string one, string several, string chinese)
        {
            if (some.ToArray() is [_, ..] named)
                parts.Add($"{Names(named)} {Say(named.Length == 1 ? one : several, chinese)}");
        }
    }

    private string Names(Incident[] tasks) => tasks.Take(4).Select(SubjectOf).ToArray() switch
    {
        [var one] => one,
        [var one, var two] => Say($"{one} and {two}", $"{one} 和 {two}"),
        [var one, var two, var three] => Say($"{one}, {two} and {three}", $"{one}、{two} 和 {three}"),
        var first => Say(
            $"{first[0]}, {first[1]} and {tasks.Length - 2} more", $"{first[0]}、{first[1]} 等 {tasks.Length} 个任务"),
    };

    private string SubjectOf(Incident incident) => incident.Kind switch
    {
        _ when incident.IsOfTask() =>
            incident.Name.Length > 0 ? incident.Name : $"{Say("task", "任务")} {incident.Subject}",
        IncidentKind.MoreFailing => Say("further tasks", "其他任务"),
        IncidentKind.CalendarEnding => $"{Say("calendar", "日历")} {incident.Name}",
        IncidentKind.MemoryNearlyFull => Say("the memory for tasks", "任务内存"),
        _ => $"{Say("node", "节点")} {incident.Name}",
    };

    private string Short(Incident incident) => (incident.Kind, IsOver(incident)) switch
    {
        (IncidentKind.MoreFailing, false) when incident.Outstanding > 0 => Say(
            $"are not done in time ({incident.Outstanding})"
                + (incident.Count > 0 ? $" or failed ({Runs(incident.Count)})" : ""),
            $"逾期未完成（{incident.Outstanding} 个）{(incident.Count > 0 ? $"或执行失败（{incident.Count} 次）" : "")}"),
        (IncidentKind.MoreFailing, false) when incident.Count == 0 =>
            Say("may have failed, because too many fail to name them all", "可能也已失败（失败的任务太多，无法逐一列出）"),
        (IncidentKind.MoreFailing, false) => Say($"failed ({Runs(incident.Count)})", $"执行失败（{incident.Count} 次）"),
        (_, true) when incident.Detail.Length > 0 => DetailOf(incident),
        (IncidentKind.RunsLate, false) => Say("sends runs late", "的执行迟到"),
        (IncidentKind.RunsLate, true) => Say("sent runs late, and is on time again", "的执行曾经迟到，现已恢复准时"),
        (IncidentKind.MemberGone, false) => Say("is gone", "已失联"),
        (IncidentKind.MemberGone, true) => Say("is back", "已恢复"),
        (IncidentKind.DiskNearlyFull, false) => Say("has a disk that is nearly full", "的磁盘即将写满"),
        (IncidentKind.DiskNearlyFull, true) => Say("has space on its disk again", "的磁盘空间已恢复"),
        (IncidentKind.NodeCannotReach, false) => Say("cannot reach a service", "无法访问某个服务"),
        (IncidentKind.NodeCannotReach, true) => Say("no longer misses a service", "不再有无法访问的服务"),
        (IncidentKind.SettingsDiffer, false) => Say("has settings that differ", "的配置与其他节点不一致"),
        (IncidentKind.SettingsDiffer, true) => Say("has the same settings as the others again", "的配置已恢复一致"),
        (IncidentKind.BackupFailing, false) => Say("fails to write backups", "的备份失败"),
        (IncidentKind.BackupFailing, true) => Say("no longer fails to write backups", "的备份不再失败"),
        (IncidentKind.MemoryNearlyFull, false) => Say("is nearly full", "即将用尽"),
        (IncidentKind.MemoryNearlyFull, true) => Say("has room again", "已恢复充足"),
        (IncidentKind.CalendarEnding, false) =>
            Say($"has dates only through {incident.Detail}", $"的日期只到 {incident.Detail}"),
        (IncidentKind.CalendarEnding, true) => Say("was extended, or is no longer used", "已延长或不再被使用"),
        var unknown => throw new UnreachableException($"No news: {unknown}."),
    };

    private string DetailOf(Incident incident)
    {
        var number = string.Concat(incident.Detail.Where(static letter => letter is '.' or (>= '0' and <= '9')));
        return Say(incident.Detail, incident switch
        {
            { Detail: NodeWatch.Removed } => "已不再是集群成员",
            { Kind: IncidentKind.RunsLate } => $"最久的已迟到 {number} 秒",
            { Kind: IncidentKind.DiskNearlyFull } => $"剩余 {number}%",
            { Kind: IncidentKind.MemoryNearlyFull, Detail: not "" } => MemoryWatch.InChinese(incident.Detail),
            _ => incident.Detail,
        });
    }

    private AlertLine LineOf(Incident incident, bool isNew)
    {
        var subject = TaskTitleOf(incident) is not "" and var title
            ? Say($"{title} ({SubjectOf(incident)})", $"{title}（{SubjectOf(incident)}）")
            : SubjectOf(incident);
        var task = DetailsOf(incident);
        return new(subject, task?.Text(isNew) ?? TextOfOther(incident), LinkOf(incident))
        {
            Advice = task is { Command: not "" and var command } ? Say($" Next: {command}", $"下一步：{command}") : "",
        };
    }

    private string TextOfOther(Incident incident)
    {
        var (news, began, detail) = (Short(incident), At(incident.BeganMs), DetailOf(incident));
        if (IsOver(incident))
            return Say($"{news}. It began at {began}.", $"{news}。问题开始于 {began}。");
        if (incident.Kind == IncidentKind.CalendarEnding)
        {
            return Say(
                $"{news}. After that, its tasks also run on holidays. Add the next dates with setCalendar.",
                $"{news}。此后使用它的任务在节假日也会执行，请补充之后的日期。");
        }

        return detail.Length > 0
            ? Say($"{news}: {detail}.", $"{news}：{detail}。")
            : Say($"{news}, since {began}.", $"{news}，开始于 {began}。");
    }

    private static string Runs(long count) => count == 1 ? "1 run" : $"{count} runs";

    private string At(long unixMs) => DebtCauses.Format(unixMs, _options.Zone);
}

/// <summary>One incident in words.</summary>
/// <param name="Subject">The task or node, which is the text of the link.</param>
/// <param name="Text">Follows the subject.</param>
/// <param name="Link">The target of the link, or null.</param>
internal sealed record AlertLine(string Subject, string Text, string? Link)
{
    /// <summary>The command to type. It follows the text, and is never cut.</summary>
    public string Advice { get; init; } = "";
}
