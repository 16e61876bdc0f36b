using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>All that decides whether a node can reach the receiver of a callback. It has no secret.</summary>
/// <param name="Origin">The scheme, host and port.</param>
/// <param name="NamePrefix">Selects the credentials.</param>
/// <param name="UsesToken">Whether the callback needs an access token.</param>
internal sealed record Service(string Origin, string NamePrefix = "", bool UsesToken = false)
{
    /// <summary>Null if the URL is damaged.</summary>
    public static Service? Of(TaskDefinition definition, ServiceAccounts accounts)
    {
        try
        {
            var url = WrittenUrl.Parse(definition.Url);
            var account = accounts.Find(definition.Url, definition.Name);
            return new Service(
                $"{url.Scheme}://{url.Authority}",
                account?.Credentials.NamePrefix ?? "",
                account?.Tokens is not null && !HasAuthorization(definition));
        }
        catch (UriFormatException)
        {
            return null;
        }
    }

    /// <summary>A callback with this header of its own gets no token.</summary>
    public static bool HasAuthorization(TaskDefinition definition) =>
        CallbackRequest.HasHeader(definition, "Authorization");
}

/// <summary>This request is not sent. Its handler only opens a connection, and closes it.</summary>
internal sealed class ConnectionProbe(Uri origin) : HttpRequestMessage(HttpMethod.Head, origin);
