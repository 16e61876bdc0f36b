namespace XCron.Daemon.Tests.Simulation.Gateways;

/// <summary>
/// How a gateway fails. The values are those of the real programs, with their ordinary configuration. Each
/// <see cref="Response"/> comes in place of the service's.
/// </summary>
/// <param name="LimitMs">How long it waits for the service.</param>
/// <param name="AtLimit">Its status at that limit.</param>
/// <param name="Refused">If the service refuses the connection.</param>
/// <param name="Silent">If the machine of the service is off.</param>
/// <param name="Dropped">Its status if the service closes the connection.</param>
internal sealed record Gateway(
    string Name, int LimitMs, int AtLimit, Gateway.Response Refused, Gateway.Response Silent, int Dropped)
{
    public const int NoLimit = int.MaxValue;

    private const int Reset = SimulatedTarget.Reset;

    public static readonly Gateway[] All =
    [
        new("none", NoLimit, Reset, Refused: new(Reset, 1), Silent: new(0, 0), Dropped: Reset),
        new("nginx", 60_000, 504, Refused: new(502, 1), Silent: new(504, 60_000), Dropped: 502),
        new("HAProxy", 50_000, 504, Refused: new(503, 3000), Silent: new(503, 20_000), Dropped: 502),
        new("HAProxy for TCP", 50_000, Reset, Refused: new(Reset, 3000), Silent: new(Reset, 20_000), Dropped: Reset),
        new("Traefik", NoLimit, 504, Refused: new(502, 1), Silent: new(504, 30_000), Dropped: 502),
        new("Caddy", NoLimit, 504, Refused: new(502, 1), Silent: new(502, 3000), Dropped: 502),
        new("Apache", 60_000, 502, Refused: new(503, 1), Silent: new(503, 60_000), Dropped: 502),
        new("Varnish", 60_000, 503, Refused: new(503, 1), Silent: new(503, 3500), Dropped: 503)
        {
            RetryAfterSeconds = 5,
        },
    ];

    /// <summary>The Retry-After of its errors, or 0.</summary>
    public int RetryAfterSeconds { get; init; }

    /// <param name="Status">0 if none ever comes.</param>
    internal readonly record struct Response(int Status, int AfterMs);
}
