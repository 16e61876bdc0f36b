using System.Data;
using System.Data.Common;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace XCron.Client;

/// <summary>What one call of <see cref="XCronServices.AddXCronOutbox"/> has registered.</summary>
internal sealed record OutboxSource(Func<IServiceProvider, DbConnection> Connect);

/// <summary>Runs the relays of all databases, and says how they are. Thread-safe.</summary>
/// <param name="relays">Empty if xcron is switched off or faked, so nothing is sent.</param>
/// <param name="unread">The databases that have rows and no relay.</param>
/// <param name="time">The clock.</param>
/// <param name="log">The log.</param>
internal sealed class OutboxRelays(OutboxRelay[] relays, UnreadDatabases unread, TimeProvider time, ILogger log)
    : BackgroundService
{
    /// <summary>Less than a relay waits after a failure, so that none is missed.</summary>
    private static readonly TimeSpan LookPause = TimeSpan.FromSeconds(0.5);

    private static readonly TimeSpan LogPause = TimeSpan.FromMinutes(1);

    /// <summary>One of several databases counts as down if it does not answer a callback within this time.</summary>
    private static readonly TimeSpan MaxLookup = TimeSpan.FromSeconds(5);

    /// <summary>It is never unhealthy, because the application can still take orders.</summary>
    public HealthCheckResult? Health
    {
        get
        {
            if (relays.Length == 0)
                return null;
            var (states, ofUnread) = (Array.ConvertAll(relays, static relay => relay.State), unread.Problem);
            var texts = states.Select((one, at) => states.Length == 1 ? one.Text : $"Database {at + 1}: {one.Text}");
            return new HealthCheckResult(
                ofUnread is not null || Array.Exists(states, static one => one.HasProblem)
                    ? HealthStatus.Degraded
                    : HealthStatus.Healthy,
                string.Join(' ', ofUnread is null ? texts : texts.Prepend(ofUnread)),
                data: new Dictionary<string, object>
                {
                    ["outbox_rows"] = states.Sum(static one => one.Rows),
                    ["outbox_refused"] = states.Sum(static one => one.Refused),
                    ["outbox_oldest_seconds"] = (long)states.Max(static one => one.Age).TotalSeconds,
                });
        }
    }

    /// <summary>Says that a row may soon be committed.</summary>
    public void NoteInsert(DbConnection connection, string? schema, OutboxRow row)
    {
        if (relays.Length > 0)
            unread.NoteInsert(connection, schema, row);
        Array.ForEach(relays, static relay => relay.Wake());
    }

    /// <summary>Returns why a callback of this task must not be handled now, or null.</summary>
    public async Task<string?> FindObjectionAsync(string name, long scheduledMs, CancellationToken cancellationToken)
    {
        // One database that is down must not stop the orders of all others.
        var asked = Array.FindAll(relays, static relay => !relay.IsDatabaseFailing) is [_, ..] up ? up : relays;
        try
        {
            var limit = relays.Length > 1 ? MaxLookup : Timeout.InfiniteTimeSpan;
            var found = await Task.WhenAll(asked.Select(relay => relay.FindAsync(name, limit, cancellationToken)));
            return found.SelectMany(static rows => rows).Select(row => row.FindObjection(scheduledMs))
                .FirstOrDefault(static objection => objection is not null);
        }
        catch (DataException failure)
        {
            return $"the outbox may have a delete of this task: {failure.Message}";
        }
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => relays.Length == 0
        ? Task.CompletedTask
        : Task.WhenAll(
            relays.Select(relay => Task.Run(() => relay.RunAsync(stoppingToken), CancellationToken.None))
                .Append(LogProblemsAsync(stoppingToken)));

    private async Task LogProblemsAsync(CancellationToken stop)
    {
        long? loggedAt = null;
        while (!stop.IsCancellationRequested)
        {
            var health = Health!.Value;
            if (health.Status == HealthStatus.Healthy && loggedAt is not null)
            {
                log.OutboxRecovered();
                loggedAt = null;
            }
            else if (health.Status != HealthStatus.Healthy
                && (loggedAt is not { } last || time.GetElapsedTime(last) >= LogPause))
            {
                log.OutboxFailed(health.Description!);
                loggedAt = time.GetTimestamp();
            }

            await Task.Delay(LookPause, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
