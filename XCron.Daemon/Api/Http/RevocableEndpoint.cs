using Microsoft.AspNetCore.Http.Features;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Ends a call that can last long when its caller loses a right, or its token expires. The connection is aborted, so
/// that the client does not mistake a part of an export for all of it.
/// </summary>
internal sealed class RevocableEndpoint(IApiEndpoint endpoint, ApiKeys keys, KeylessAccess keyless, TimeProvider time)
    : IApiEndpoint
{
    /// <summary>A timer cannot wait much longer. A stream is then ended, and its client opens a new one.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromDays(30);

    public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId)
    {
        // The reload runs on another thread, which must not touch the context.
        var caller = keys.Find(context.Request);
        var canBeShutOut = caller is null && !KeylessAccess.IsFromLoopback(context.Request);
        var lifetime = context.Features.Get<IHttpRequestLifetimeFeature>();
        var gate = new Lock();
        await using var expiry = caller?.Token is { } token
            ? time.CreateTimer(_ => Abort(), null, Until(token.Expires), Timeout.InfiniteTimeSpan)
            : null;
        keys.Replaced += Check;
        keyless.Shut += Check;
        try
        {
            // The keys may have been replaced since the request was checked.
            Check();
            return await endpoint.HandleAsync(context, requestId);
        }
        finally
        {
            // A check may still be running on another thread. It must not abort the connection once that serves another
            // request, so it finds null from now on.
            keys.Replaced -= Check;
            keyless.Shut -= Check;
            lock (gate)
                lifetime = null;
        }

        void Check()
        {
            if (!keys.StillAllow(caller) || (canBeShutOut && keyless.IsShut))
                Abort();
        }

        void Abort()
        {
            lock (gate)
                lifetime?.Abort();
        }
    }

    private TimeSpan Until(DateTimeOffset end) => new(Math.Clamp((end - time.GetUtcNow()).Ticks, 0, MaxWait.Ticks));
}
