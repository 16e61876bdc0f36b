using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Formats.Text;
using XCron.Daemon.Basics.Schedules;

namespace XCron.Daemon.Basics.Messages;

/// <summary>The words for one-time tasks whose service is in trouble.</summary>
internal static class RetryMessages
{
    /// <summary>Null for a finding of another kind.</summary>
    public static Message? Of(Finding found, Phrase names, Zone zone) => found.Kind switch
    {
        FindingKinds.RunsRetrying => OfRetrying(found, zone),
        FindingKinds.FailuresDropped => OfDropped(found, names, zone),
        _ => null,
    };

    /// <summary>They may also have failed for good, which has an alert of its own.</summary>
    public static Phrase TitleOfEnd(string? family) =>
        new($"Runs of {NameOf(family).English} are no longer retrying", $"{NameOf(family).Chinese}的执行已不在重试");

    public static Message AdviseAll(Message message, string family) => message.Advise(
        NextActions.Retry,
        "When the service works again, retry all of them. The command lists them, and asks first.",
        "服务恢复后，请重试全部任务。该命令会先列出它们，并请你确认。",
        CommandLines.RetryAll(family));

    private static Phrase NameOf(string? family) =>
        family is null ? new("further tasks", "其他任务") : new(PlainText.Of(family), $"{PlainText.Of(family)} ");

    private static Message OfRetrying(Finding found, Zone zone)
    {
        var (name, since) = (NameOf(found.Name), Phrase.TimeInZone(found.Since!.Value.UnixMs, zone));
        var (endpoint, error) = (PlainText.Of(found.Endpoint ?? ""), PlainText.Of(found.Detail ?? "").TrimEnd('.'));
        var count = new Phrase(
            $"{Phrase.Count(found.Count, "run is", "runs are")} late. The trouble began on {since.English}.",
            $"{found.Count} 次执行已迟到，问题开始于 {since.Chinese}。");
        Phrase? cause = endpoint.Length == 0 ? null
            : error.Length == 0 ? new($"They wait for {endpoint}.", $"它们在等待 {endpoint}。")
            : new(
                $"The last attempt at {endpoint} failed: {error}.",
                $"对 {endpoint} 的最近一次尝试失败：{StoredErrors.InChinese(error)}。");
        return new Message(
                new($"Runs of {name.English} are retrying", $"{name.Chinese}的执行在重试中"), Phrase.Sentences(count, cause))
            .Advise(
                NextActions.FixService,
                "Check that service. xcron keeps trying, as far as the retry of each task allows.",
                "请检查该服务。xcron 会在每个任务的 retry 允许的范围内继续尝试。",
                "xcron runs --status retrying");
    }

    private static Message OfDropped(Finding found, Phrase names, Zone zone)
    {
        var last = Phrase.TimeInZone(found.Until!.Value.UnixMs, zone);
        var least = found.More ? new("At least ", "至少 ") : Phrase.None;
        return new Message(
                new(
                    $"{least.English}{Phrase.Count(found.Count, "failed task was", "failed tasks were")} removed",
                    $"{least.Chinese}{found.Count} 个失败的任务已被移除"),
                Phrase.Sentences(
                    new(
                        "Nobody had retried or dismissed them. failed_retention had passed, or their name, queue or "
                            + $"memory was needed. The last was removed on {last.English}.",
                        "没有人重试或忽略它们。移除的原因是 failed_retention 已过，或它们的名称、队列或内存被占用。"
                            + $"最近一次移除发生在 {last.Chinese}。"),
                    names))
            .Advise(
                NextActions.Verify, "Check whether their work still has to be done.", "请确认这些工作是否仍需完成。",
                "xcron runs --status failed");
    }
}
