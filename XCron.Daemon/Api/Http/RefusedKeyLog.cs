using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Logs who sends a key that is not valid, so that a forgotten client can be found. Each address gets one line a
/// minute, and one for each removed key. Thread-safe.
/// </summary>
internal sealed class RefusedKeyLog(ILogger logger, TimeProvider time)
{
    // Each throttle tracks a limited number of senders. With only one, strangers who guess keys could fill it, and hide
    // a forgotten client that still sends a removed key.
    private readonly LogThrottle _unknown = new(time);
    private readonly LogThrottle _removed = new(time);

    /// <summary>Logs a refused key. It has a label only if it was valid earlier.</summary>
    public void Write(HttpRequest request, string? removedLabel)
    {
        var address = AddressOf(request);
        if (removedLabel is null && _unknown.MaySay(address))
            logger.UnknownKeyRefused(request.Path, address);
        else if (removedLabel is not null && _removed.MaySay($"{address} {removedLabel}"))
            logger.RemovedKeyRefused(request.Path, address, removedLabel);
    }

    public void WriteToken(HttpRequest request, string fault)
    {
        var address = AddressOf(request);
        if (_unknown.MaySay($"{address} {fault}"))
            logger.TokenRefused(request.Path, address, fault);
    }

    private static string AddressOf(HttpRequest request)
    {
        var client = request.HttpContext.Connection.RemoteIpAddress;
        return client is { IsIPv4MappedToIPv6: true } ? $"{client.MapToIPv4()}" : $"{client}";
    }
}
