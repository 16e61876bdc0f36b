using XCron.Daemon.Contract;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.StatusMessages;

/// <summary>
/// The words for the trouble of many periodic tasks, such as customer/*/sync. Each message has one of them as an
/// example, and a command for all.
/// </summary>
internal static class PeriodicFamilyMessages
{
    public static Message OfFailing(Finding found)
    {
        var title = FamilyMessages.TitleOfFailed(found);
        if (PlainText.Of(found.Error ?? "").TrimEnd('.') is [_, ..] error)
        {
            title = new(
                $"{title.English}: {RunMessages.AfterFailed(error)}",
                $"{title.Chinese}：{StoredErrors.InChinese(error)}");
        }

        return AdviseRetry(WithExample(title, found, found.Run), found);
    }

    public static Message OfUnresolved(Finding found) => AdviseRetry(
        WithExample(FamilyMessages.TitleOf(found, "is unresolved", "are unresolved", "未解决"), found, found.Run), found);

    public static Message OfOutstanding(Finding found) =>
        WithExample(FamilyMessages.TitleOf(found, "is outstanding", "are outstanding", "已逾期"), found, found.Run).Advise(
            NextActions.Inspect, "The list says why.", "原因见列表。",
            CommandLines.ForFinding("runs --status outstanding", found));

    public static Message OfBlocking(Finding found)
    {
        var title = TitleOf(found, "blocks later runs", "block later runs", "阻塞了之后的执行");
        var message = WithExample(title, found, found.WaitsFor);
        return found.WaitsFor!.NeedsPerson && !found.Rest ? AdviseRetry(message, found) : AdviseList(message, found);
    }

    public static Message OfStoppedBackfills(Finding found)
    {
        var title = TitleOf(found, "has a stopped backfill", "have stopped backfills", "的补跑已停止");
        return AdviseList(WithExample(title, found, BackfillMessages.Of(found.Backfill!)), found);
    }

    private static Wording TitleOf(Finding found, string single, string several, string chinese)
    {
        var name = FamilyMessages.NameOf(found);
        var english = found.Rest
            ? InWords.Count(found.Count, "further task", "further tasks")
            : $"{(found.More ? "At least " : "")}{InWords.Count(found.Count, "task", "tasks")} of {name.English}";
        return new(
            $"{english} {(found.Count == 1 ? single : several)}",
            found.Rest
                ? $"另有 {found.Count} 个任务{chinese}"
                : $"{name.Chinese}的{(found.More ? "至少" : "")} {found.Count} 个任务{chinese}");
    }

    private static Message WithExample(Wording title, Finding found, TaskTime? run) =>
        WithExample(title, found, run is null ? null : RunMessages.Of(run));

    private static Message WithExample(Wording title, Finding found, Message? example)
    {
        Wording? lead = example is null ? null : new("For example: {0}.", "例如：{0}。", example.Title);
        return new(title, Wording.Sentences(CauseMessages.OfSeveral(found), lead, example?.Body))
        {
            Answer = example?.Answer,
        };
    }

    private static Message AdviseRetry(Message message, Finding found) => message.Advise(
        NextActions.Inspect, "When the service works, look at what a retry of all would send.",
        "服务恢复后，请先查看全部重试会发送哪些执行。", $"{CommandLines.ForFinding("retry", found)} --dry-run");

    private static Message AdviseList(Message message, Finding found) => message.Advise(
        NextActions.Inspect, "xcron get says what each of them needs.", "xcron get 会说明每个任务需要什么。",
        found.Rest ? "xcron list --type periodic" : CommandLines.ForFinding("list", found));
}
