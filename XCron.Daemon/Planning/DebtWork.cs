using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning;

/// <summary>
/// Measures what a task adds to the work of a command, in debts. Every node rewrites the whole ledger of a task that
/// the command changes, and applies nothing else meanwhile. After a long outage, each ledger can be full.
/// </summary>
internal static class DebtWork
{
    /// <summary>A command is full at this many debts, which are 32 full ledgers.</summary>
    public const int MaxPerCommand = 32 * Ledger.MaxDebts;

    /// <summary>
    /// The limit for all commands of claims that a node has in progress. If the nodes apply slowly, creates and
    /// heartbeats wait behind all of these.
    /// </summary>
    public const int MaxUnderWay = 2 * MaxPerCommand;

    /// <summary>With up to this many debts each, a thousand tasks are not more work than one full command.</summary>
    private const int Few = MaxPerCommand / 1000;

    /// <summary>The debts that a task lists, and those that the command registers for it.</summary>
    public static int Of(TaskRecord task, OwedTimes? owed) =>
        (task.Ledger?.Count ?? 0) + (owed?.Times.Sum(static even => 1 + (int)even.More) ?? 0);

    /// <summary>Whether a claim has only a few debts. This is known before the claim is planned.</summary>
    public static bool IsSmall(TaskRecord task, long nowMs)
    {
        if (task.Ledger is not { } ledger)
            return true;

        // Schedules have at most one due time per second.
        var mostNamed = task.NextDueMs == 0 ? 0 : Math.Max(0, nowMs - task.NextDueMs) / 1000;
        return ledger.Count + mostNamed <= Few;
    }
}
