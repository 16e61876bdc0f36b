using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>The words for a change that ends debts.</summary>
internal static class DebtWarnings
{
    public static Wording[] OfDelete(TaskRecord? task) =>
        task is { IsWatched: true } && new RecordAccount(task).DebtCount is > 0 and var count
            ? [OfEnded(count, NameOf(task))]
            : [];

    public static Wording OfEnded(long count, Wording whose) => count == 1
        ? ChangeWarnings.EndsDebt(whose)
        : ChangeWarnings.EndsDebts(count, whose);

    public static string NameOf(TaskRecord task) =>
        task.Definition.Name is not "" and var name ? name : $"task {task.Id}";
}
