using System.Globalization;

namespace XCron.Daemon.Basics.Contract;

/// <summary>Findings in English. The server writes their times in UTC, and the command line in its zone.</summary>
/// <param name="brief">Writes when something began.</param>
/// <param name="exact">Writes a scheduled time.</param>
/// <param name="typed">Writes a time in a command.</param>
internal sealed class FindingText(Func<Moment, string> brief, Func<Moment, string> exact, Func<Moment, string> typed)
{
    public static FindingText Utc { get; } = new(InUtc, InUtc, InUtc);

    public Finding WithMessage(Finding found) => found with { Message = Of(found) };

    /// <summary>Says which time holds back others, and what to do.</summary>
    /// <param name="root">That time.</param>
    /// <param name="waiters">The tasks that wait.</param>
    /// <param name="shownId">The task that the person is already looking at.</param>
    public string OfHoldup(TaskTime root, string[] waiters, string? shownId = null)
    {
        const int MaxNamed = 3;
        var label = root.Name ?? root.TaskId;
        var name = label ?? "A task that your key does not see";
        var whose = waiters is [var only] && only == label
            ? ""
            : $" of {string.Join(", ", waiters.Take(MaxNamed))}{(waiters.Length > MaxNamed ? " and more" : "")}";
        return string.Join(
            ' ',
            root.Cause == "missing"
                ? $"{name} is needed, but is missing or has no done_within."
                : $"{name} for {exact(root.ScheduledTime)} {Why(root.Cause)}.",
            root.Waiting == 0
                ? "Later times will wait for it."
                : $"{Count(root.Waiting, $"time{whose} waits", $"times{whose} wait")} for it.",
            root.NeedsPerson ? "A person is needed." : "xcron is still trying, and will catch up by itself.",
            Advice(root, label, shownId)).TrimEnd();
    }

    private string Of(Finding found)
    {
        var (name, detail, over) = (found.Name, found.Detail, found.More ? "More than " : "");
        var end = found.Since is { } since ? $", since {brief(since)}." : ".";
        return found.Kind switch
        {
            FindingKinds.NoLeader => "The cluster has no leader or no majority. No task runs.",
            FindingKinds.NodeDown => $"Node {name} is down{end}",
            FindingKinds.NodeNotReady => $"Node {name} is not ready: {detail}.",
            FindingKinds.Stranger => $"The member at {name} does not answer there, but {detail}, does. That node "
                + "counts for nothing. Its log says what it needs.",
            FindingKinds.SecondCluster => $"There are two clusters. Node {name} says: {detail}.",
            FindingKinds.JoinMissing => $"Node {name} would form a second cluster if it lost its disk. Add this line "
                + $"to [peer] in its configuration, in place of any peer_hosts: {detail}",
            FindingKinds.NodeDrained => $"Node {name} is drained.",
            FindingKinds.LinkBroken => $"Node {name} cannot reach node {found.Peer} ({detail}).",
            FindingKinds.ClockWrong => $"The clock of {name} differs by {detail} s.",
            FindingKinds.SettingsDiffer => $"Node {name} differs from other nodes in {detail}{end}",
            FindingKinds.AlertsUndeliverable => $"No node can deliver alerts to {name ?? "an address"} ({detail}).",
            FindingKinds.TimesWaiting =>
                OfHoldup(found.WaitsFor!, [.. found.Tasks!.Select(static task => task.Name ?? task.TaskId)]),
            FindingKinds.RunsOutstanding when found.Count > 0 =>
                $"{over}{Count(found.Count, "scheduled time is", "scheduled times are")} outstanding.",
            FindingKinds.QueuePaused => $"Queue {name} is paused; runs waiting: {found.Count}.",
            FindingKinds.NeedsBroken => "A needed task is missing, not watched, or in a cycle, so these tasks do not "
                + $"run: {Names(found, "needs ")}. Restore it, or change needs.",
            FindingKinds.PredecessorMissing =>
                $"A predecessor is missing, so these tasks do not run: {Names(found)}. Create or restore it.",
            FindingKinds.TasksFailing => $"{over}{Count(found.Count, "task is", "tasks are")} failing.",
            FindingKinds.TasksPaused => $"Paused: {Names(found)}.",
            FindingKinds.TasksHeldBack => $"Held back by an earlier run: {Names(found)}.",
            "member_gone" => $"Node {name} takes no part in the cluster{end}",
            "node_cannot_reach" => $"Node {name} cannot reach {detail}{end}",
            "runs_late" => $"Node {name} sends runs late ({detail}){end}",
            "disk_nearly_full" => $"The disk of {name} is nearly full ({detail}){end}",
            "backup_failing" => $"The backups of {name} fail ({detail}){end}",
            "memory_nearly_full" => $"The memory for tasks is nearly full{end} They use {detail}.",
            "calendar_ending" => $"Calendar {name} has dates only through {detail}{end}",
            _ => found.Message ?? $"Incident {found.Kind}: {$"{name} {detail}".Trim()}{end}",
        };
    }

    private string Names(Finding found, string verb = "")
    {
        var names = found.Tasks!.Select(task => (task.Name ?? task.TaskId)
            + (task.Detail is null ? "" : $" ({verb}{task.Detail})")
            + (task.Since is { } since ? $" (since {brief(since)})" : "")).ToArray();
        return string.Join(", ", names)
            + (found.More ? " and more" : found.Count > names.Length ? $" and {found.Count - names.Length} more" : "");
    }

    private string? Advice(TaskTime root, string? label, string? shownId) => root switch
    {
        { TaskId: null, Name: null } => root.NeedsPerson ? "Ask the owner of that task." : null,
        { TaskId: null } => "Create or restore it, or take it out of needs.",
        { NeedsPerson: true, Cause: "paused" } => $"Next: xcron resume {label}",
        { Repair: RepairWords.Retry or RepairWords.MakeUp } =>
            $"Next: xcron retry {label} --at {typed(root.ScheduledTime)}",
        { NeedsPerson: true, Cause: "queue" or "retrying" } => "Next: xcron queue list",
        _ when root.TaskId != shownId => $"Next: xcron get {label}",
        { Cause: "retrying" } => $"To try now: xcron retry {label}",
        _ => null,
    };

    private static string Why(string? cause) => cause switch
    {
        "paused" => "is paused",
        "queue" => "waits for its queue",
        "earlier_run" => "waits for another run",
        "running" => "is running",
        "retrying" => "is being retried",
        "failed" => "has failed",
        "skipped" or "cancelled" => $"was {cause}",
        _ => "has not started",
    };

    private static string Count(long count, string one, string several) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {(count == 1 ? one : several)}");

    private static string InUtc(Moment time) => DateTimeOffset.FromUnixTimeMilliseconds(time.UnixMs)
        .ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture);
}
