using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>Makes the warning for a change that drops unpaid debts, such as the delete of a watched task.</summary>
internal static class DebtWarnings
{
    public static Wording[] OfDelete(TaskRecord? task)
    {
        if (task is not { IsWatched: true })
            return [];
        var count = new RecordRunsView(task).DebtCount;
        return count > 0 ? [OfEnded(count, Wording.Same(NameOf(task)))] : [];
    }

    public static Wording OfEnded(long count, Wording whose) => count == 1
        ? ChangeWarnings.EndsDebt(whose)
        : ChangeWarnings.EndsDebts(count, whose);

    /// <summary>How a message names a task: by its name, or by its id if it has no name.</summary>
    public static string NameOf(TaskRecord task)
    {
        var name = task.Definition.Name;
        return name.Length > 0 ? name : $"task {task.Id}";
    }
}
