using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Cli.Commands;

/// <summary>The one run that blocks tasks with in_order.</summary>
/// <param name="Root">The next_repair of a blocked task: the time for which it waits, maybe of another task.</param>
internal sealed record RootBlocker(TaskTime Root)
{
    private const int MaxLookups = 30;

    /// <summary>Whether a command should stop waiting, because the run needs a person or is paused.</summary>
    public bool IsStuck => Root.NeedsPerson || Root.Cause == RunCauses.Paused;

    /// <summary>Whether the task that is waited for does not exist.</summary>
    private bool IsMissing => Root.Cause == RunCauses.Missing;

    private string? Label => Root.Name ?? Root.TaskId;

    /// <summary>
    /// Null unless the task has in_order and is blocked. Only then does its next_repair have a cause.
    /// </summary>
    public static RootBlocker? Of(TaskResponse? task) =>
        task?.NextRepair is { Cause: not null } root ? new(root) : null;

    /// <summary>Reads the task again, and returns what blocks it now.</summary>
    public static async Task<RootBlocker?> ReadAsync(ApiClient api, TaskResponse task) =>
        task.IsInOrder ? Of((await api.FindByIdAsync(task.TaskId))?.Data) : null;

    /// <summary>What holds back the tasks of these rows. Each time comes once.</summary>
    public static async Task<List<RootBlocker>> FindAsync(ApiClient api, IEnumerable<TaskRunResponse> rows)
    {
        var tasks = new Dictionary<string, TaskResponse>();
        var wanted = new Queue<string?>(rows.Select(static row => row.TaskId));
        for (var lookups = 0; lookups < MaxLookups && wanted.TryDequeue(out var id);)
        {
            if (id is null || tasks.ContainsKey(id))
                continue;
            lookups++;
            if (await api.FindByIdAsync(id) is not { } found)
                continue;
            tasks[id] = found.Data;
            foreach (var related in RelatedTo(found.Data))
                wanted.Enqueue(related);
        }

        // All steps of a chain count the same waiting times, so a step whose predecessor is blocked too is left out.
        // Deduplicates root blockers by run or missing task, keeping the one with the largest backlog.
        return
        [
            .. from task in tasks.Values
               let one = Of(task)
               where one is not null && !IsPredecessorBlocked(task)
               orderby one.Root.NeedsPerson descending, one.Root.ScheduledTime.UnixMs
               group task by (one.Label, one.IsMissing ? default : one.Root.ScheduledTime) into same
               select new RootBlocker(same.MaxBy(static task => task.NextRepair!.Waiting)!.NextRepair!),
        ];

        bool IsPredecessorBlocked(TaskResponse task) => Of(tasks.GetValueOrDefault(task.Predecessor ?? "")) is not null;

        static string?[] RelatedTo(TaskResponse task) => Of(task) is { } one ? [task.Predecessor, one.Root.TaskId] : [];
    }

    /// <summary>Runs a command. If the node refuses a time because it must wait, the error says for what.</summary>
    public static async Task<int> ExplainAsync(Invocation cli, TaskResponse task, Func<Task<int>> command)
    {
        try
        {
            return await command();
        }
        catch (ApiException error) when (error.Code == ApiCode.Conflict)
        {
            if (await ReadAsync(cli.Api, task) is not { } rootBlocker)
                throw;
            throw rootBlocker.Refuse(error.Envelope.Reason == ApiReason.EarlierTimeOpen
                ? $"{task.Label} is in order, and an earlier run is unresolved; nothing was sent (code {error.Code})"
                : error.Message);
        }
    }

    public CommandException Refuse(string message) => new(ExitCode.Failed, message) { Details = [Describe()] };

    public bool Is(TaskRunResponse row) => row.TaskId == Root.TaskId && row.ScheduledTime == Root.ScheduledTime;

    /// <summary>The node's message on one line, with its command.</summary>
    /// <param name="shownId">The task that the person is already looking at.</param>
    public string Describe(string? shownId = null)
    {
        // Do not advise "xcron get" for the task that the person is already looking at.
        var advisesShownTask = Explanations.AdvisesToShow(Root, shownId);
        return Explanations.OnOneLine(Root, showsCommand: !advisesShownTask)
            + (advisesShownTask && Root.Next!.Action == NextActions.FixService
                ? $" To try now: xcron retry {CommandLines.TargetOf(Root.Name, Root.TaskId!)}"
                : "");
    }
}
