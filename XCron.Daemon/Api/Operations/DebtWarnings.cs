using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Api.Operations;

/// <summary>The words for a change that ends debts.</summary>
internal static class DebtWarnings
{
    public static string[] OfDelete(TaskRecord? task) =>
        task is { IsWatched: true } && new RecordAccount(task).DebtCount is > 0 and var count
            ? [OfEnded(count, NameOf(task))]
            : [];

    public static string OfEnded(long count, string whose) => count == 1
        ? $"1 run of {whose} is not done. After this change, done_within no longer reports it."
        : $"{count} runs of {whose} are not done. After this change, done_within no longer reports them.";

    public static string NameOf(TaskRecord task) =>
        task.Definition.Name is not "" and var name ? name : $"task {task.Id}";
}
