using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>The one time that holds back tasks in order, in words. The node names it in next_repair.</summary>
/// <param name="Root">That time, with the number of all times that wait for it.</param>
/// <param name="Tasks">One task of each chain that is behind.</param>
internal sealed record Holdup(TaskTime Root, IReadOnlyList<TaskResponse> Tasks)
{
    private const int MaxLookups = 30;
    private const int MaxNamed = 3;

    private bool IsMissing => Root.Cause == "missing";

    private string? Label => Root.Name ?? Root.TaskId;

    private string Why => Root.Cause switch
    {
        "paused" => "is paused",
        "queue" => "waits for its queue",
        "earlier_run" => "waits for another run",
        "running" => "is running",
        "retrying" => "is being retried",
        "failed" => "has failed",
        "skipped" or "cancelled" => $"was {Root.Cause}",
        _ => "has not started",
    };

    /// <summary>Null unless the task is in order and behind.</summary>
    public static Holdup? Of(TaskResponse? task) =>
        task?.NextRepair is { Cause: not null } root ? new(root, [task]) : null;

    /// <summary>The same, as it is now.</summary>
    public static async Task<Holdup?> ReadAsync(ApiClient api, TaskResponse task) =>
        task.IsInOrder ? Of((await api.FindByIdAsync(task.TaskId))?.Data) : null;

    /// <summary>What holds back these tasks and those of these rows. Each time comes once.</summary>
    public static async Task<List<Holdup>> FindAsync(
        ApiClient api, IEnumerable<TaskResponse> listed, IEnumerable<TaskRunResponse> rows)
    {
        var tasks = listed.DistinctBy(static task => task.TaskId).ToDictionary(static task => task.TaskId);
        var wanted = new Queue<string?>(
            [.. tasks.Values.SelectMany(RelatedTo), .. rows.Select(static row => row.TaskId)]);
        for (var lookups = 0; lookups < MaxLookups && wanted.TryDequeue(out var id);)
        {
            if (id is null || tasks.ContainsKey(id))
                continue;
            lookups++;
            if (await api.FindByIdAsync(id) is { } found)
                Array.ForEach(RelatedTo(tasks[id] = found.Data), wanted.Enqueue);
        }

        // All steps of a chain count the same waiting times, so the first one speaks for them.
        return
        [
            .. from task in tasks.Values
               let one = Of(task)
               where one is not null && Of(tasks.GetValueOrDefault(task.Predecessor ?? "")) is null
               orderby one.Root.NeedsPerson descending, one.Root.ScheduledTime.UnixMs
               group task by (one.Label, one.IsMissing ? default : one.Root.ScheduledTime) into same
               let waiting = same.Sum(static task => task.NextRepair!.Waiting)
               select new Holdup(same.First().NextRepair! with { Waiting = waiting }, [.. same]),
        ];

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
            if (await ReadAsync(cli.Api, task) is not { } holdup)
                throw;
            throw holdup.Refuse(cli, error.Envelope.Reason == ApiReason.EarlierTimeOpen
                ? $"{task.Label} is in order, and an earlier time is open; nothing was sent (code {error.Code})"
                : error.Message);
        }
    }

    public CommandException Refuse(Invocation cli, string message) =>
        new(ExitCode.Failed, message) { Details = [Describe(cli.Times)] };

    public bool Is(TaskRunResponse row) => row.TaskId == Root.TaskId && row.ScheduledTime == Root.ScheduledTime;

    /// <param name="times">The local zone.</param>
    /// <param name="shownId">The task that the person is already looking at.</param>
    public string Describe(LocalTimes times, string? shownId = null)
    {
        var name = Label ?? "A task that your key does not see";
        var waiters = Tasks.Where(static task => task.NextRepair!.Waiting > 0).Select(task => task.Label).ToList();
        var whose = waiters is [var only] && only == Label
            ? ""
            : $" of {string.Join(", ", waiters.Take(MaxNamed))}{(waiters.Count > MaxNamed ? " and more" : "")}";
        return Words.Join(
            " ",
            IsMissing
                ? $"{name} is needed, but is missing or has no done_within."
                : $"{name} for {times.Exact(Root.ScheduledTime)} {Why}.",
            Root.Waiting == 0
                ? "Later times will wait for it."
                : $"{Words.Count(Root.Waiting, "time")}{whose} {(Root.Waiting == 1 ? "waits" : "wait")} for it.",
            Root.NeedsPerson ? "A person is needed." : "xcron is still trying, and will catch up by itself.",
            Advice(times, shownId));
    }

    private string? Advice(LocalTimes times, string? shownId) => Root switch
    {
        { TaskId: null, Name: null } => Root.NeedsPerson ? "Ask the owner of that task." : null,
        { TaskId: null } => "Create or restore it, or take it out of needs.",
        { NeedsPerson: true, Cause: "paused" } => $"Next: xcron resume {Label}",
        { Repair: RepairWords.Retry or RepairWords.MakeUp } =>
            $"Next: xcron retry {Label} --at {times.Format(Root.ScheduledTime, "yyyy-MM-ddTHH:mm:sszzz")}",
        { NeedsPerson: true, Cause: "queue" or "retrying" } => "Next: xcron queue list",
        _ when Root.TaskId != shownId => $"Next: xcron get {Label}",
        { Cause: "retrying" } => $"To try now: xcron retry {Label}",
        _ => null,
    };
}
