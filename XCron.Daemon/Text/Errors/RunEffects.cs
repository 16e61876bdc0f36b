namespace XCron.Daemon.Text.Errors;

/// <summary>What follows from an action. A dry run says it.</summary>
internal static class RunEffects
{
    public static readonly Wording OneAttempt = new("It gets 1 attempt, and is not retried.", "它只尝试 1 次，不会重试。");

    public static readonly Wording OwnBody = new(
        "A run with its own body replaces no scheduled run, and starts no next steps.",
        "使用单独请求体的执行不代替任何计划内的执行，也不会启动后续步骤。");

    public static Wording Attempts(object? count, bool endsAtNextRun) => new(
        "If it fails, xcron stops after at most {0} attempts{1}.",
        "如果失败，xcron 最多尝试 {0} 次就停止{1}。",
        count, endsAtNextRun ? new Wording(", or when the next run is due", "，下一次执行到期时也会停止") : Wording.None);

    public static Wording RetriesUntil(object? time) =>
        new("If it fails, xcron keeps trying until {0} at the latest.", "如果失败，xcron 最迟尝试到 {0}。", time);

    public static Wording NextSteps(object? task, object? steps) =>
        new("These steps can follow {0}: {1}.", "{0} 之后可能接着执行这些步骤：{1}。", task, steps);

    public static Wording Blocks(object? task, object? time, object? count) => new(
        "Later runs that wait for the run of {0} for {1}: {2}. They go on when every step of the chain is done with "
        + "that time.",
        "有 {2} 次后续执行在等待 {0} 在 {1} 的执行。任务链的每一步都完成或忽略这次执行之后，它们会继续。",
        task, time, count);
}
