using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace XCron.Client;

/// <summary>The health check: the state of the set, and that of the outbox if there is one.</summary>
internal sealed class XCronHealth(Declaration declaration, OutboxRelays? relays = null) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken)
    {
        var set = declaration.Health;
        return Task.FromResult(relays?.Health is { } outbox
            ? new HealthCheckResult(
                set.Status < outbox.Status ? set.Status : outbox.Status,
                $"{set.Description} {outbox.Description}",
                data: outbox.Data)
            : set);
    }
}
