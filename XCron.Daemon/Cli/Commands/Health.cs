using System.Globalization;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>What status knows. A part is null if the key may not see it, or if it needs a leader.</summary>
internal sealed record Health
{
    public const string NoLeader = "no_leader";

    private const int MaxFailingTasks = 100;
    private const int MaxNamedFollowers = 3;
    private const int MaxOutstanding = 100;
    private const int MaxNoticed = 5;
    private const decimal MaxClockOffsetSeconds = 1;

    public ClusterResponse? Cluster { get; init; }

    public StatsResponse? Stats { get; init; }

    public AlertListResponse? Alerts { get; init; }

    public QueueListResponse? Queues { get; init; }

    /// <summary>The tasks whose last run failed, the latest failure first.</summary>
    public TaskListResponse? Failing { get; init; }

    /// <summary>The first followers whose predecessor is missing.</summary>
    public TaskListResponse? Unlinked { get; init; }

    /// <summary>The first tasks whose needs can never be met.</summary>
    public TaskListResponse? Blocked { get; init; }

    /// <summary>The oldest outstanding times.</summary>
    public RunListResponse? Outstanding { get; init; }

    /// <summary>The first periodic tasks that are paused.</summary>
    public TaskListResponse? Paused { get; init; }

    public IReadOnlyList<Holdup> Holdups { get; init; } = [];

    public static async Task<Health> ReadAsync(ApiClient api)
    {
        // This call needs a majority, so it moves on from a node that is cut off and finds the working part.
        QueueListResponse queues;
        try
        {
            queues = (await api.SendAsync<QueueListResponse>(ApiRequest.Get("listQueues"))).Data;
        }
        catch (ApiException error) when (error.Code == ApiCode.NoLeader)
        {
            return new Health { Cluster = await ReadIfAllowedAsync<ClusterResponse>(api, "cluster") };
        }

        var failing = ApiRequest.Get(
            "listTasks", ("last_run", "failed"), ("order", "last_failure"), ("limit", $"{MaxFailingTasks}"));
        var health = new Health
        {
            Queues = queues,
            Failing = (await api.SendAsync<TaskListResponse>(failing)).Data,
            Unlinked = await ReadIfKnownAsync<TaskListResponse>(
                api, ApiRequest.Get("listTasks", ("predecessor", "missing"), ("limit", $"{MaxNamedFollowers}"))),
            Blocked = await ReadIfKnownAsync<TaskListResponse>(
                api, ApiRequest.Get("listTasks", ("needs", "broken"), ("limit", $"{MaxNamedFollowers}"))),
            Outstanding = await ReadIfKnownAsync<RunListResponse>(
                api, ApiRequest.Get("listRuns", ("status", "outstanding"), ("limit", $"{MaxOutstanding}"))),
            Paused = await ReadIfKnownAsync<TaskListResponse>(
                api, ApiRequest.Get("listTasks", ("state", "paused"), ("type", "1"), ("partial", "true"))),
            Cluster = await ReadIfAllowedAsync<ClusterResponse>(api, "cluster"),
            Stats = await ReadIfAllowedAsync<StatsResponse>(api, "stats"),
            Alerts = await ReadIfAllowedAsync<AlertListResponse>(api, "listAlerts"),
        };
        var waiting = await ReadIfKnownAsync<TaskListResponse>(
            api, ApiRequest.Get("listTasks", ("state", "waiting"), ("type", "1"), ("partial", "true")));
        TaskResponse[] tasks = [.. health.Failing.Tasks, .. health.Paused?.Tasks ?? [], .. waiting?.Tasks ?? []];
        return health with { Holdups = await Holdup.FindAsync(api, tasks, health.Outstanding?.Runs ?? []) };
    }

    /// <summary>The worst first.</summary>
    public IEnumerable<Problem> FindProblems(Func<Moment, string> when)
    {
        if (Queues is null)
            yield return new(NoLeader, "The cluster has no leader or no majority. No task runs.");
        if (Math.Max(Outstanding?.Runs.Count() ?? 0, Stats?.Outstanding?.Runs ?? 0) is > 0 and var times)
        {
            var over = Stats is null && Outstanding!.NextCursor is not null ? "More than " : "";
            var state = times == 1 ? "is outstanding" : "are outstanding";
            yield return new("runs_outstanding", $"{over}{Words.Count(times, "scheduled time")} {state}.");
        }

        foreach (var member in Cluster?.Members ?? [])
        {
            if (!member.Up)
                yield return new("node_down", $"Node {member.Host} is down{Since(member.Since)}.");
            else if (Math.Abs(member.ClockOffset ?? 0) - member.ClockOffsetError > MaxClockOffsetSeconds)
                yield return new("clock_wrong", $"The clock of {member.Host} differs by {Seconds(member)} s.");
        }

        foreach (var incident in Alerts?.Incidents ?? [])
        {
            if (Describe(incident) is { } text)
                yield return new(incident.Kind, $"{text}{Since(incident.Since)}.");
        }

        foreach (var queue in Queues?.Queues.Where(queue => queue.Paused) ?? [])
            yield return new("queue_paused", $"Queue {queue.Name} is paused; runs waiting: {queue.Waiting}.");

        if (Blocked?.Tasks.Select(static task => $"{task.Label} (needs {string.Join(", ", task.Needs)})")
            .ToArray() is [_, ..] blocked)
        {
            yield return new(
                "needs_broken",
                "A needed task is missing, not watched, or in a cycle, so these tasks do not run: "
                + $"{string.Join(", ", blocked)}{(Blocked.NextCursor is null ? "" : " and more")}. "
                + "Restore it, or change needs.");
        }

        if (Unlinked?.Tasks.ToArray() is [_, ..] followers)
        {
            var named = string.Join(", ", followers.Select(static task => $"{task.Label} ({task.Format})"));
            var rest = Unlinked.NextCursor is null ? ""
                : Stats?.PredecessorMissing - followers.Length is > 0 and var others ? $" and {others} more"
                : " and more";
            yield return new(
                "predecessor_missing",
                $"A predecessor is missing, so these tasks do not run: {named}{rest}. Create or restore it.");
        }

        var listed = Failing?.Tasks.Count() ?? 0;
        var count = Math.Max(listed, Stats?.Failing.Tasks ?? 0);
        var more = Stats is null && Failing?.NextCursor is not null ? "More than " : "";
        var verb = count == 1 ? "is" : "are";
        if (count > 0)
            yield return new("tasks_failing", $"{more}{Words.Count(count, "task")} {verb} failing.");

        string Since(Moment? since) => since is { } time ? $", since {when(time)}" : "";
    }

    /// <summary>Tasks without done_within that do not run. That can be right, so it is no problem.</summary>
    public IEnumerable<Problem> FindNotices(Func<Moment, string> when)
    {
        string[] paused = [.. Paused?.Tasks.Where(static task => !task.Watched).Select(task => task.Label) ?? []];
        if (paused.Length > 0)
            yield return new("tasks_paused", $"Paused: {Some(paused, Paused!.NextCursor is not null)}.");
        string[] held =
            [.. Alerts?.HeldBack?.Select(task => $"{task.Name ?? task.TaskId} (since {when(task.Since)})") ?? []];
        if (held.Length > 0)
            yield return new("tasks_held_back", $"Held back by an earlier run: {Some(held, hasMore: false)}.");

        static string Some(string[] names, bool hasMore) => string.Join(", ", names.Take(MaxNoticed))
            + (hasMore ? " and more" : names.Length > MaxNoticed ? $" and {names.Length - MaxNoticed} more" : "");
    }

    /// <summary>The times that hold back others: either those that are problems, or those that are notices.</summary>
    public IEnumerable<Problem> FindHoldups(LocalTimes times, bool areProblems) =>
        Holdups.Where(holdup => IsProblem(holdup) == areProblems)
            .Select(holdup => new Problem("times_waiting", holdup.Describe(times)));

    /// <summary>A month that waits for its last night to end is no problem.</summary>
    private bool IsProblem(Holdup holdup) => holdup.Root.NeedsPerson
        || holdup.Tasks.Any(static task => task.Outstanding > 0) || Outstanding?.Runs.Any(holdup.Is) == true
        || Failing?.Tasks.Any(task => task.TaskId == holdup.Root.TaskId) == true;

    private static string Seconds(MemberResponse member) =>
        Math.Abs(member.ClockOffset ?? 0).ToString("0.#", CultureInfo.InvariantCulture);

    /// <summary>Null for incidents that the lists of nodes and tasks already show.</summary>
    private static string? Describe(IncidentResponse incident) => incident.Kind switch
    {
        "task_failing" or "runs_outstanding" or "more_failing" or "member_gone" => null,
        "runs_late" => $"Node {incident.Name} sends runs late ({incident.Detail})",
        "disk_nearly_full" => $"The disk of {incident.Name} is nearly full ({incident.Detail})",
        "calendar_ending" => $"Calendar {incident.Name} has dates only through {incident.Detail}",
        _ => Words.Join(" ", $"Incident {incident.Kind}:", incident.Name, incident.Detail),
    };

    /// <summary>An older server does not know all filters.</summary>
    private static async Task<TData?> ReadIfKnownAsync<TData>(ApiClient api, ApiRequest request)
        where TData : class
    {
        try
        {
            return (await api.SendAsync<TData>(request)).Data;
        }
        catch (ApiException error) when (error.Code == ApiCode.BadRequest)
        {
            return null;
        }
    }

    /// <summary>A key with a prefix may not ask about the whole cluster.</summary>
    private static async Task<TData?> ReadIfAllowedAsync<TData>(ApiClient api, string call)
        where TData : class
    {
        try
        {
            return (await api.SendAsync<TData>(ApiRequest.Get(call))).Data;
        }
        catch (ApiException error) when (error.Code == ApiCode.NotAllowed)
        {
            return null;
        }
    }
}

/// <param name="Kind">For scripts, so it never changes.</param>
/// <param name="Message">A sentence.</param>
internal sealed record Problem(string Kind, string Message);
