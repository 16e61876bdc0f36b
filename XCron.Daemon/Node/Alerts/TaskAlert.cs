using System.Globalization;
using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>An incident of a task in words, with all that the person on call needs to act.</summary>
internal sealed class TaskAlert
{
    // Each text of a service has its own limit, so that a long one does not push the others out of a chat message.
    private const int MaxErrorBytes = 300;
    private const int MaxAnswerBytes = 200;

    private readonly Incident _incident;
    private readonly TaskRecord? _task;
    private readonly TaskAccount? _account;
    private readonly ITaskReader? _tasks;
    private readonly AlertOptions _options;

    /// <param name="incident">One that is about a task.</param>
    /// <param name="tasks">Null for a message without details.</param>
    /// <param name="options">The language, and the zone for a task that has none.</param>
    /// <param name="nowMs">Up to when waiting times are counted.</param>
    /// <param name="team">The prefix of the address, or null if it sees all tasks.</param>
    public TaskAlert(Incident incident, ITaskReader? tasks, AlertOptions options, long nowMs, NamePrefix? team)
    {
        var task = tasks?.Find(new TaskId((long)incident.Subject));
        Zone = (task is null ? null : DebtCauses.ZoneOf(task, tasks!.Find)) ?? options.Zone;
        (_incident, _task, _tasks, _options) = (incident, task, tasks, options);
        Backlog = task is null ? null : Backlog.Of(task, tasks!, nowMs);
        WaitsForOtherTeam = Backlog is { Root: var root } && team?.Covers(root.Name) == false;
        (RunSequence, Work, WorkDetail) = (incident.RunSequence, (Work)incident.Work, incident.WorkDetail);
        (Answer, Error) = (incident.Answer, incident.Detail);
        _account = task is null ? null : new TaskAccount(task, tasks!.Failures);
        if (!IsOutstanding || _account?.Outstanding.FirstOrDefault() is not { ScheduledMs: not 0 } oldest)
            return;

        // The state keeps no words for an outstanding time, because its cause changes.
        var time = _account.At(oldest.ScheduledMs);
        var last = time.Result;
        Cause = tasks!.Order.CauseOf(task!, oldest);
        RunSequence = time.Latest?.Sequence ?? last?.Sequence ?? 0;
        Work = time.Latest?.Open is { IsUnderWay: true } ? Work.None : time.Work;
        (WorkDetail, Answer, Error) = (last?.WorkDetail ?? "", last?.Answer ?? "", last?.Error ?? "");
    }

    /// <summary>For outstanding times, this and the following are about the oldest.</summary>
    public DebtCause? Cause { get; }

    /// <summary>For a task in order that is behind; otherwise null.</summary>
    public Backlog? Backlog { get; }

    /// <summary>Then the message does not name the task that holds this one back.</summary>
    public bool WaitsForOtherTeam { get; }

    /// <summary>Whether the task is in order, and its chain has no time left that is late.</summary>
    public bool HasCaughtUp => _task is { Ordering.WaitsForEarlierTimes: true } && Backlog is null
        && _tasks!.Order.Up(_task).All(static step => new TaskAccount(step).OutstandingCount == 0);

    /// <summary>0 if there is no run, or if it is forgotten.</summary>
    public long RunSequence { get; }

    public Work Work { get; }

    public string WorkDetail { get; }

    /// <summary>The beginning of the service's explanation.</summary>
    public string Answer { get; }

    /// <summary>What to type first, or empty. A task in order can need a person after its incident has ended.</summary>
    public string Command => _task is null || WaitsForOtherTeam ? ""
        : _incident.Closed != 0 && Backlog is not { NeedsPerson: true } ? ""
        : Backlog is { } backlog ? CommandFor(backlog)
        : Cause is { } cause ? CommandFor(cause)
        : IsOutstanding ? ""
        : CommandFor(TimeOfOwnBody ?? _account!.NextRepair);

    private string Error { get; }

    private bool IsOutstanding => _incident.Kind == IncidentKind.RunsOutstanding;

    /// <summary>Null unless the failed run had a body of its own.</summary>
    private TimeAccount? TimeOfOwnBody => _account?.OfRun(RunSequence) is { HasOwnBody: true } time ? time : null;

    private bool IsChinese => _options.Language == Language.Chinese;

    private Zone Zone { get; }

    private string Target =>
        _incident.Name == _task!.Definition.Name ? TargetOf(_task) : $"{_task.Id}";

    /// <summary>The outstanding times with their causes, or else the error.</summary>
    public string DetailIn(Language language) =>
        Cause is null ? _incident.Detail : DebtCauses.Describe(_task!, _tasks!.Order.CauseOf, Zone, language);

    /// <param name="isNew">Whether the address has not heard of the incident yet.</param>
    public string Text(bool isNew) =>
        (IsOutstanding ? TextOfOutstanding(isNew) : TextOfFailure(isNew)) + TextOfBacklog();

    /// <summary>The id if the command line or a chat could misread the name.</summary>
    private static string TargetOf(TaskRecord task) => task.Definition.Name is [var first, ..] name
        && char.IsAsciiLetter(first) && ChatText.Of(name) == name
            ? name
            : task.Id.ToString();

    /// <summary>All incidents that one time causes have the same command.</summary>
    private string CommandFor(Backlog backlog) => backlog switch
    {
        { Root.Task: null } => "xcron status",
        { NeedsPerson: false } => $"xcron get {TargetOf(backlog.Root.Task)}",
        { Cause: DebtCause.Paused } => $"xcron resume {TargetOf(backlog.Root.Task)}",
        _ when Repair.For(backlog.Time!) is Repair.Retry or Repair.MakeUp =>
            $"xcron retry {TargetOf(backlog.Root.Task)} --at {ExactTime(backlog.Root.ScheduledMs)}",
        { Cause: DebtCause.Queue or DebtCause.Retrying } => "xcron queue list",
        _ => $"xcron get {TargetOf(backlog.Root.Task)}",
    };

    private string TextOfBacklog()
    {
        if (Backlog is not { Root: var root, Waiting: var count } backlog)
            return "";

        var name = WaitsForOtherTeam ? Say("another team's task", "其他团队的任务")
            : root.Name is "" ? $"{root.Task!.Id}"
            : root.Name;
        var time = DebtCauses.Format(root.ScheduledMs, Zone);
        var what = backlog.Cause is { } cause
            ? Say(
                $"{name} of {time} ({DebtCauses.InEnglish(cause)})", $"{name} 的 {time}（{DebtCauses.InChinese(cause)}）")
            : Say($"{name}, which is missing or has no done_within", $"{name}，但它不存在或没有 done_within");
        var times = count == 0 ? "Later times will wait" : count == 1 ? "1 time waits" : $"{count} times wait";
        return Say($" {times} for {what}.", $"{(count == 0 ? "之后的时间将" : $"{count} 个时间正在")}等待 {what}。")
            + (backlog.NeedsPerson
                ? Say(" A person is needed.", "需要人工处理。")
                : Say(" xcron is still trying, and will catch up by itself.", "xcron 仍在尝试，之后会自动追上。"));
    }

    private string CommandFor(DebtCause cause) => cause switch
    {
        DebtCause.Paused => $"xcron resume {Target}",
        DebtCause.Queue => "xcron queue list",
        DebtCause.Late => "xcron status",
        DebtCause.EarlierRun or DebtCause.Needs or DebtCause.Running or DebtCause.Retrying => $"xcron get {Target}",
        DebtCause.Failed or DebtCause.Skipped or DebtCause.Cancelled =>
            CommandFor(_account!.NextRepair is { HasOwnBody: false } next ? next : _account.At(_incident.ScheduledMs)),
    };

    /// <summary>The command names its time, so it means the same whenever somebody types it.</summary>
    private string CommandFor(TimeAccount? time) => (time is null ? null : Repair.For(time)) switch
    {
        Repair.Retry retry when !IsOutstanding => $"xcron retry {RunId.Format(_task!.Id, retry.Run.Sequence)}",
        Repair.Retry or Repair.MakeUp => $"xcron retry {Target} --at {ExactTime(time!.ScheduledMs)}",
        _ => $"xcron get {Target}",
    };

    private string ExactTime(long timeMs) =>
        Zone.ToLocal(timeMs).ToString("yyyy-MM-ddTHH:mm:ss.FFFzzz", CultureInfo.InvariantCulture);

    private string TextOfFailure(bool isNew)
    {
        var (count, isOver) = (_incident.Count, AlertMessage.IsOver(_incident));
        if (_incident.Dismissed)
        {
            var time = DebtCauses.Format(_incident.ScheduledMs, Zone);
            return Say($"failed for {time}, and that time was dismissed.", $"{time} 的失败已被忽略。") + StillOpen();
        }

        if (isOver && !isNew)
        {
            var (runs, began) = (count == 1 ? "1 run" : $"{count} runs", DebtCauses.Format(_incident.BeganMs, Zone));
            return Say($"succeeds again. {runs} failed since {began}.", $"已恢复。自 {began} 起共失败 {count} 次。")
                + StillOpen();
        }

        var often = count == 1 ? Say("failed", "执行失败") : Say($"failed {count} times", $"执行失败 {count} 次");
        var error = Error.Length == 0 ? "" : Say(": ", "：") + Own(Error);
        var attempts = _incident.Attempts == 1 ? "1 attempt" : $"{_incident.Attempts} attempts";
        var due = DebtCauses.Format(_incident.ScheduledMs, Zone);
        return often + error + Say($" ({attempts}, due {due}).", $"（尝试 {_incident.Attempts} 次，计划时间 {due}）。")
            + (TimeOfOwnBody is null ? "" : Say(" The run had its own body.", "这次执行自带请求体。"))
            + WorkAndAnswer() + (isOver ? Say(" It succeeds again.", "现已恢复。") + StillOpen() : "");
    }

    private string TextOfOutstanding(bool isNew)
    {
        var oldest = DebtCauses.Format(_incident.ScheduledMs, Zone);
        if (AlertMessage.IsOver(_incident) && HasCaughtUp)
            return Say("has caught up. Nothing is outstanding now.", "已追上进度，逾期已全部了结。");
        if (AlertMessage.IsOver(_incident))
        {
            return isNew
                ? Say($"was not done in time for {oldest}. Nothing is outstanding now.", $"{oldest} 曾逾期，现已全部了结。")
                : Say("has no outstanding time any more.", "的逾期已全部了结。");
        }

        var times = Cause is null || Backlog is not null ? oldest : DetailIn(_options.Language);
        var error = Error.Length == 0 ? "" : Say($" For {oldest}: {Own(Error)}.", $"{oldest}：{Own(Error)}。");
        return Say($"is not done for {times}.", $"逾期未完成：{times}。") + error + WorkAndAnswer();
    }

    /// <summary>A later success says nothing about the days before it.</summary>
    private string StillOpen() =>
        _account?.Unsettled.Count(static time => time.Debt is { State: DebtState.Outstanding } or { Status: not null })
            is > 0 and var count
            ? Say($" Scheduled times that are still not done: {count}.", $"仍有 {count} 个计划时间未完成。")
            : "";

    private string WorkAndAnswer()
    {
        var detail = WorkDetail.Length == 0 ? "" : Say($" ({Own(WorkDetail)})", $"（{Own(WorkDetail)}）");
        var work = Work switch
        {
            Work.None => "",
            Work.NotStarted => Say(" No attempt reached the service.", "请求没有到达服务。"),
            Work.Failed => Say($" The service may have done a part{detail}.", $"服务可能已完成一部分{detail}。"),
            Work.Unknown or Work.InDoubt => Say(
                $" The work may have been done{detail}. Ask the service before you repeat it.",
                $"服务可能已经做完{detail}，重新执行前请先核实。"),
        };
        var answer = ChatText.Cut(Answer.Trim(), MaxAnswerBytes);
        return answer.Length == 0 ? work : work + Say($" The service said: \"{answer}\".", $"服务的回应：“{answer}”。");
    }

    private string Own(string error) => ChatText.Cut(IsChinese ? ChineseErrors.Of(error) : error, MaxErrorBytes);

    private string Say(string english, string chinese) => IsChinese ? chinese : english;
}
