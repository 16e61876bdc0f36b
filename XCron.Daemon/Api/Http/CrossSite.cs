using Microsoft.Net.Http.Headers;
using XCron.Daemon.Contract;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Rejects requests that a web page of another site sends through a browser. For cross-site requests, browsers send
/// only certain content types without asking the server first, and application/json is not one of them. So a request
/// with this type comes from the same site or not from a browser.
/// </summary>
internal static class CrossSite
{
    private const string JsonType = "application/json";

    public static readonly ApiError Refusal = new(ApiCode.NotAllowed, NodeRefusals.CrossSite);

    public static bool Refuses(HttpRequest request)
    {
        if (IsJson(request.ContentType))
            return false;
        var headers = request.Headers;
        return headers["Sec-Fetch-Site"] == "cross-site" ||
            (headers.TryGetValue(HeaderNames.Origin, out var origin) && !IsOwn(origin.ToString(), request.Host));
    }

    private static bool IsJson(string? contentType) =>
        contentType is not null && contentType.StartsWith(JsonType, StringComparison.OrdinalIgnoreCase) &&
        (contentType.Length == JsonType.Length || contentType[JsonType.Length] is ';' or ' ');

    private static bool IsOwn(string origin, HostString host)
    {
        const string AfterScheme = "://";
        var authority = origin.IndexOf(AfterScheme, StringComparison.Ordinal);
        return authority >= 0 && host.HasValue &&
            origin.AsSpan(authority + AfterScheme.Length).Equals(host.Value, StringComparison.OrdinalIgnoreCase);
    }
}
