using System.Globalization;
using XCron.Daemon.Schedules;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Accounts;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Rules;
using XCron.Daemon.Tasks.Runs;
using XCron.Daemon.Tasks.Store;
using XCron.Daemon.Tasks.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Alerts;

/// <summary>An incident of a task in words, with all that the person on call needs to act.</summary>
internal sealed class TaskAlert
{
    // Each text of a service has its own limit, so that a long one does not push the others out of a chat message.
    private const int MaxErrorBytes = 300;
    private const int MaxAnswerBytes = 200;

    private readonly Incident _incident;
    private readonly TaskRecord? _task;
    private readonly TaskAccount? _account;
    private readonly AlertOptions _options;

    /// <param name="incident">One that is about a task.</param>
    /// <param name="tasks">Null for a message without details.</param>
    /// <param name="options">The language, and the zone for a task that has none.</param>
    public TaskAlert(Incident incident, ITaskReader? tasks, AlertOptions options)
    {
        var task = tasks?.Find(new TaskId((long)incident.Subject));
        Zone = (task is null ? null : DebtCauses.ZoneOf(task, tasks!.Find)) ?? options.Zone;
        (_incident, _task, _options) = (incident, task, options);
        (RunSequence, Work, WorkDetail) = (incident.RunSequence, (Work)incident.Work, incident.WorkDetail);
        (Answer, Error) = (incident.Answer, incident.Detail);
        _account = task is null ? null : new TaskAccount(task, tasks!.Failures);
        if (!IsOutstanding || _account?.Outstanding.FirstOrDefault() is not { ScheduledMs: not 0 } oldest)
            return;

        // The state keeps no words for an outstanding time, because its cause changes.
        var time = _account.At(oldest.ScheduledMs);
        var last = time.Result;
        Cause = DebtCauses.Of(task!, oldest);
        RunSequence = time.Latest?.Sequence ?? last?.Sequence ?? 0;
        Work = time.Latest?.Open is { IsUnderWay: true } ? Work.None : time.Work;
        (WorkDetail, Answer, Error) = (last?.WorkDetail ?? "", last?.Answer ?? "", last?.Error ?? "");
    }

    /// <summary>For outstanding times, this and the following are about the oldest.</summary>
    public DebtCause? Cause { get; }

    /// <summary>0 if there is no run, or if it is forgotten.</summary>
    public long RunSequence { get; }

    public Work Work { get; }

    public string WorkDetail { get; }

    /// <summary>The beginning of the service's explanation.</summary>
    public string Answer { get; }

    /// <summary>What to type first, or empty.</summary>
    public string Command => _task is null || _incident.Closed != 0 ? ""
        : Cause is { } cause ? CommandFor(cause)
        : IsOutstanding ? ""
        : CommandFor(_account!.NextRepair);

    private string Error { get; }

    private bool IsOutstanding => _incident.Kind == IncidentKind.RunsOutstanding;

    private bool IsChinese => _options.Language == Language.Chinese;

    private Zone Zone { get; }

    /// <summary>The id if the name has changed, or if the command line or a chat could misread it.</summary>
    private string Target => _incident.Name is [var first, ..] name && char.IsAsciiLetter(first)
        && ChatText.Of(name) == name && name == EncodedDefinition.NameOf(_task!.Definition)
            ? name
            : _incident.Subject.ToString(CultureInfo.InvariantCulture);

    /// <summary>The outstanding times with their causes, or else the error.</summary>
    public string DetailIn(Language language) =>
        Cause is null ? _incident.Detail : DebtCauses.Describe(_task!, Zone, language);

    /// <param name="isNew">Whether the address has not heard of the incident yet.</param>
    public string Text(bool isNew) => IsOutstanding ? TextOfOutstanding(isNew) : TextOfFailure(isNew);

    private string CommandFor(DebtCause cause) => cause switch
    {
        DebtCause.Paused => $"xcron resume {Target}",
        DebtCause.Queue => "xcron queue list",
        DebtCause.Late => "xcron status",
        DebtCause.EarlierRun or DebtCause.Running or DebtCause.Retrying => $"xcron get {Target}",
        DebtCause.Failed or DebtCause.Skipped or DebtCause.Cancelled =>
            CommandFor(_account!.NextRepair ?? _account.At(_incident.ScheduledMs)),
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
            + WorkAndAnswer() + (isOver ? Say(" It succeeds again.", "现已恢复。") + StillOpen() : "");
    }

    private string TextOfOutstanding(bool isNew)
    {
        var oldest = DebtCauses.Format(_incident.ScheduledMs, Zone);
        if (AlertMessage.IsOver(_incident))
        {
            return isNew
                ? Say($"was not done in time for {oldest}. Nothing is outstanding now.", $"{oldest} 曾逾期，现已全部了结。")
                : Say("has no outstanding time any more.", "的逾期已全部了结。");
        }

        var times = Cause is null ? oldest : DetailIn(_options.Language);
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
