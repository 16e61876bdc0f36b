using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace XCron.Client;

/// <summary>Lets a developer call the handlers while xcron is switched off. Thread-safe.</summary>
/// <remarks>
/// The address of a request does not prove that it is from this machine, because a proxy on it has that address too.
/// So a request also needs a key that only the log has.
/// </remarks>
internal sealed partial class LocalCalls(JobCatalog jobs, TimeProvider time, ILogger<LocalCalls> log)
{
    private const string Header = "X-Xcron-Local-Key";

    private readonly string _key = RandomNumberGenerator.GetHexString(32, lowercase: true);

    /// <param name="addresses">Where the web server listens.</param>
    public void Announce(IEnumerable<string> addresses)
    {
        var address = addresses.OrderBy(static one => one.StartsWith("https", StringComparison.Ordinal))
            .FirstOrDefault("http://localhost");
        var job = jobs.Tasks.FirstOrDefault();
        var method = job?.Options.Method is { } other ? $" -X {other}" : "";
        var url = AnyHost().Replace(address, "localhost") + (job?.Path ?? "/PATH");
        log.SwitchedOff($"curl{method} {url} -H '{Header}: {_key}' -H 'Content-Type: application/json' -d '{{}}'");
    }

    /// <summary>Returns why the request is refused. Otherwise it adds the headers that xcron would send.</summary>
    public Task<string?> FindFaultAsync(HttpRequest request)
    {
        var (context, headers) = (request.HttpContext, request.Headers);
        if (context.Connection.RemoteIpAddress is not { } sender || !IPAddress.IsLoopback(sender)
            || !CryptographicOperations.FixedTimeEquals(
                Encoding.UTF8.GetBytes(headers[Header].ToString()), Encoding.UTF8.GetBytes(_key)))
        {
            return Task.FromResult<string?>(
                $"XCron:Enabled is false, so a call must come from this machine, with the {Header} from the log");
        }

        var job = context.GetEndpoint()?.Metadata.GetMetadata<JobMetadata>();
        _ = headers.TryAdd("webhook-id", $"0-{Guid.NewGuid():N}");
        _ = headers.TryAdd("X-Xcron-Attempt", "1");
        _ = headers.TryAdd("X-Xcron-Task-Name", job?.Name ?? "local");
        _ = headers.TryAdd("X-Xcron-Scheduled-Time", ApiValues.TextOf(time.GetUtcNow()));
        return Task.FromResult<string?>(null);
    }

    [GeneratedRegex(@"(?<=//)(\[::\]|0\.0\.0\.0|\*|\+)")]
    private static partial Regex AnyHost();
}
