using Microsoft.AspNetCore.Http.Features;
using XCron.Daemon.Basics.Contract;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Ends a call that can last long when its key is removed or loses a right. The connection is aborted, so that the
/// client does not mistake a part of an export for all of it.
/// </summary>
internal sealed class RevocableEndpoint(IApiEndpoint endpoint, ApiKeys keys) : IApiEndpoint
{
    public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId)
    {
        // The reload runs on another thread, which must not touch the context.
        var (key, lifetime) = (keys.Find(context.Request), context.Features.Get<IHttpRequestLifetimeFeature>());
        var gate = new Lock();
        keys.Replaced += Check;
        try
        {
            // The keys may have been replaced since the request was checked.
            Check();
            return await endpoint.HandleAsync(context, requestId);
        }
        finally
        {
            // A check may be under way, and the connection will serve other requests.
            keys.Replaced -= Check;
            lock (gate)
                lifetime = null;
        }

        void Check()
        {
            if (keys.StillAllow(key))
                return;
            lock (gate)
                lifetime?.Abort();
        }
    }
}
