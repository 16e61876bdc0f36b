using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>The consequence of each repair that a person can choose.</summary>
internal static class ActionMessages
{
    public static NextStep[]? Describe(IEnumerable<NextStep>? actions, TaskTime? run, Language language) =>
        actions?.Select(step => step with { Text = Of(step, run?.Caution)?.In(language) }).ToArray();

    private static Wording? Of(NextStep step, string? caution) => step.Action switch
    {
        NextActions.Retry when caution == Cautions.PastDeadline =>
            new("Sends the run now, after its deadline.", "立即发送这次执行，尽管已过最晚开始时间。"),
        NextActions.Retry when caution == Cautions.PredecessorRepaired =>
            new("Sends the run, although the failure that started it may be over.", "发送这次执行，尽管触发它的失败可能已经解决。"),
        NextActions.Retry when caution is not null =>
            new("Sends the run. Its work could be done twice.", "发送这次执行，工作可能重复。"),
        NextActions.Retry => new("Sends the run with its own id.", "用原来的 ID 发送这次执行。"),
        OtherActions.TryNow => new("Sends the next attempt now.", "立即发送下一次尝试。"),
        OtherActions.RetryAll when step.Filter is { IncludeUnknown: true } => new(
            "Sends these runs, each with its own id. The service may have done some, and could do them twice.",
            "用各自原来的 ID 发送这些执行。服务可能已经做完其中一些，工作可能重复。"),
        OtherActions.RetryAll => new("Sends these runs, each with its own id.", "用各自原来的 ID 发送这些执行。"),
        NextActions.Dismiss => new(
            "xcron stops asking for this run. Only for work that is done or not needed.",
            "xcron 不再要求这次执行成功。仅适用于已完成或不再需要的工作。"),
        OtherActions.DismissAll => new(
            "xcron stops asking for these runs. Only for work that is done or not needed.",
            "xcron 不再要求这些执行成功。仅适用于已完成或不再需要的工作。"),
        NextActions.Resume or NextActions.ResumeQueue or OtherActions.ResumeAll =>
            new("Ends the pause, and sends what is due.", "结束暂停，并发送已到期的执行。"),
        NextActions.ContinueBackfill => new("Sends the rest of the backfill.", "发送补跑中剩余的执行。"),
        _ => null,
    };
}
