using XCron.Daemon.Api.Backups;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.Node.History;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>Connects the parts of the daemon to the metrics.</summary>
internal static class MeterWiring
{
    public static void Observe(
        DaemonMetrics metrics,
        RaftNode node,
        ITaskReader tasks,
        FiringPipeline firing,
        FiringMeters meters,
        MachineSampler machine,
        Liveness liveness,
        TaskMemory memory)
    {
        metrics.ObserveGauge(
            "xcron.clock.offset.max", "s", "The largest difference between this node's clock and that of another node.",
            () => liveness.Others.Select(static other => other.Heard.ClockOffset)
                .MaxBy(static offset => offset?.Duration())?.TotalSeconds);
        metrics.ObserveMachine(() => machine.Latest);
        metrics.ObserveTasks(() => TasksByState(tasks.Counters));
        metrics.ObserveGauge(
            "xcron.task.memory.used", "By", "Memory used by tasks.", () => tasks.TaskBytes);
        metrics.ObserveGauge(
            "xcron.task.memory.limit", "By", "Memory that tasks may use: the lowest limit in the cluster.",
            () => memory.LimitBytes);
        metrics.ObserveQueue("proposals", () => node.Status.PendingProposals);
        metrics.ObserveQueue("armed", () => firing.Figures.Armed);
        metrics.ObserveQueue("overdue", () => firing.Figures.Overdue);
        metrics.ObserveQueue("attempts_waiting", () => firing.Figures.AttemptsWaiting);
        metrics.ObserveQueue("attempts_in_flight", () => firing.Figures.AttemptsInFlight);
        metrics.ObserveQueue("results", () => firing.Figures.ResultsWaiting);
        metrics.ObserveByTag(
            "xcron.endpoints.in_trouble", "{endpoint}", "Endpoints to which this node sends less than is due.",
            "state", () => EndpointsByState(firing.Endpoints.CountInTrouble()));
        metrics.ObserveByTag(
            "xcron.run.waiting", "{run}", "Due runs that wait for their queue.", "queue",
            () => tasks.Queues.All.Select(static queue => (queue.Name, queue.Waiting)));
        metrics.ObserveByTag(
            "xcron.run.running", "{run}", "Callbacks of a queue that are in progress.", "queue",
            () => tasks.Queues.All.Select(static queue => (queue.Name, queue.Running)));
        metrics.ObserveTotal(
            "xcron.claims.refused", "{claim}", "Claims that could not be written to the log and are tried again.",
            () => meters.ClaimsRefused);
        metrics.ObserveTotal(
            "xcron.results.refused", "{result}", "Results that could not be written to the log and are tried again.",
            () => meters.ResultsRefused);
    }

    /// <summary>
    /// Adds the counters of the whole cluster. A node that is behind leaves them out. Otherwise they would fall at its
    /// start and rise while it catches up, and monitoring would take old events for new ones.
    /// </summary>
    /// <param name="current">Returns null while this node is behind.</param>
    public static void Observe(DaemonMetrics metrics, Func<StateCounters?> current)
    {
        metrics.ObserveRuns(() => current() is { } counters ? RunsByStatus(counters) : []);
        metrics.ObserveTotal("xcron.retries", "{attempt}", "Attempts repeated.", () => current()?.Retries);
        metrics.ObserveTotal(
            "xcron.reclaims", "{attempt}", "Attempts taken over from a lost node.", () => current()?.Reclaims);
    }

    public static void Observe(DaemonMetrics metrics, ITaskReader tasks, AlertLoop alerts)
    {
        metrics.ObserveGauge(
            "xcron.incidents", "{incident}", "Current incidents. The same on every node.",
            () => tasks.OpenIncidents.Count(static incident => !incident.IsShare()));
        metrics.ObserveGauge(
            "xcron.runs.outstanding", "{run}",
            "Due times that have not succeeded within done_within. The same on every node.",
            () => tasks.Debts.Outstanding.Runs);
        metrics.ObserveTotal(
            "xcron.alerts.sent", "{message}", "Alert messages that this node sent, by status.", "status",
            () => alerts.Sent);
    }

    public static void Observe(DaemonMetrics metrics, WatchedStats watched)
    {
        metrics.ObserveByTag(
            "xcron.task.last_success_timestamp", "s", "When the latest success of a task with done_within has ended.",
            "name",
            watched.LastSuccesses);
        metrics.ObserveByTag(
            "xcron.task.outstanding", "{run}", "Due times of a task that have not succeeded within done_within.",
            "name", watched.Outstanding);
    }

    public static void Observe(DaemonMetrics metrics, ProblemScope scope, ClusterView cluster, Readiness readiness)
    {
        var finders = new Finders(scope);
        metrics.ObserveGauge(
            "xcron.run.oldest_overdue", "s",
            "How long the oldest unsent run has been due. It is 0 while only tasks without alerts are late.",
            () => (double?)(cluster.OldestOverdueMs / 1000.0));
        metrics.ObserveByTag(
            "xcron.cluster.member", "{node}", "Always 1. The label has the id of this node's cluster.", "cluster_id",
            () => cluster.ClusterId is { } id ? [(id.ToString(), 1L)] : []);
        metrics.ObserveGauge(
            "xcron.problems", "{problem}", "The problems that xcron status shows, without their consequences.", () =>
                finders.CountProblems(cluster.Read()));
        metrics.ObserveGauge(
            "xcron.runs.retrying", "{run}",
            "Runs of tasks with alerts that count for runs_retrying. The same on every node.",
            () => finders.CountRetrying());
        metrics.ObserveByTag(
            "xcron.queue.oldest_wait", "s", "How long the oldest due run of a queue has waited for its turn.", "queue",
            new BacklogFinder(scope).ReadOldestWaits);
        metrics.ObserveGauge(
            "xcron.cluster.can_lose", "{node}", "How many more voters may fail.", () => cluster.Read().CanLose);
        metrics.ObserveGauge(
            "xcron.up_to_date", "{node}", "0 while the state of this node can be stale, otherwise 1.",
            () => readiness.IsUpToDate ? 1 : 0);
    }

    public static void Observe(DaemonMetrics metrics, BackupLoop? backups, TimeProvider time)
    {
        metrics.ObserveGauge(
            "xcron.backup.age", "s", "The age of this node's newest automatic backup.",
            () => (time.GetUtcNow() - backups?.Figures.Newest)?.TotalSeconds);
        metrics.ObserveGauge(
            "xcron.backup.failures", "{backup}", "Automatic backups of this node that have failed in a row.",
            () => backups?.Figures.Failures ?? 0L);
    }

    public static void Observe(DaemonMetrics metrics, HistoryWriter history) => metrics.ObserveGauge(
        "xcron.history.reach", "s", "How far back the history of this node reaches, up to [history] keep.",
        () => history.Reach?.TotalSeconds);

    public static void Observe(DaemonMetrics metrics, Reloader reloader) => metrics.ObserveGauge(
        "xcron.config.last_reload_successful", "{reload}", "0 while the configuration file is wrong, otherwise 1.",
        () => reloader.HasSucceeded ? 1 : 0);

    /// <summary>Adds the number of open connections and files, and their limits.</summary>
    public static void Observe(DaemonMetrics metrics, ConnectionLimit[] limits)
    {
        metrics.ObserveByTag(
            "xcron.connections", "{connection}", "Open connections to a port of this node.", "port",
            () => limits.Select(static limit => (limit.Name, (long)limit.Open)));
        metrics.ObserveByTag(
            "xcron.connections.limit", "{connection}", "Limit of connections to a port.", "port",
            () => limits.Select(static limit => (limit.Name, (long)limit.Most)));
        metrics.ObserveGauge(
            "xcron.process.descriptors.open", "{descriptor}", "Open file descriptors of this process.",
            () => (double?)FileDescriptors.CountOpen());
        var most = FileDescriptors.OfThisProcess().Limit;
        metrics.ObserveGauge("xcron.process.descriptors.limit", "{descriptor}", "Limit of open files.", () => most);
    }

    private static IEnumerable<(string State, long Count)> EndpointsByState((int Limited, int Down) counts) =>
        [("limited", counts.Limited), ("down", counts.Down)];

    private static IEnumerable<(string Status, long Count)> RunsByStatus(StateCounters counters) =>
    [
        ("ok", counters.RunsOk), ("failed", counters.RunsFailed), ("skipped", counters.RunsSkipped),
        ("cancelled", counters.RunsCancelled),
    ];

    private static IEnumerable<(string State, long Count)> TasksByState(StateCounters counters) =>
    [
        ("scheduled", counters.Scheduled),
        ("running", counters.Running),
        ("paused", counters.Paused),
        ("completed", counters.Completed),
        ("failed", counters.Failed),
        ("expired", counters.Expired),
    ];
}

/// <summary>The metrics of callbacks and runs.</summary>
internal sealed class FiringMeters(DaemonMetrics metrics) : IFiringMetrics
{
    private long _claimsRefused;
    private long _resultsRefused;

    // Written when a claim is refused and read by the exporter, both with Interlocked.
    public long ClaimsRefused => Interlocked.Read(ref _claimsRefused);

    public long ResultsRefused => Interlocked.Read(ref _resultsRefused);

    public void Lateness(double seconds) => metrics.Lateness(seconds);

    public void AttemptFinished(bool ok, double seconds) => metrics.CallbackFinished(ok ? "ok" : "failed", seconds);

    public void ClaimsProposed(int claims, bool applied)
    {
        if (!applied)
            Interlocked.Add(ref _claimsRefused, claims);
    }

    public void ResultsProposed(int results, bool applied)
    {
        if (!applied)
            Interlocked.Add(ref _resultsRefused, results);
    }
}
