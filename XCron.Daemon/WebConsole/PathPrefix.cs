using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;

namespace XCron.Daemon.WebConsole;

/// <summary>
/// The path under which a reverse proxy offers this node, such as "/cron". It becomes the PathBase of each request. The
/// proxy may remove it from the request or leave it in, and clients that reach the node directly need not know it.
/// </summary>
/// <param name="configured">The prefix of requests without the header, as <see cref="TryParse"/> returns it.</param>
/// <param name="isServed">Whether a path is a call of the API or belongs to the console.</param>
internal sealed partial class PathPrefix(string configured, Func<string, bool> isServed)
{
    public const string Expectation =
        "a path such as \"/cron\", with at most 200 letters, digits and characters of \"/._~-\"";

    private const string Header = "X-Forwarded-Prefix";
    private const int MaxLength = 200;

    /// <summary>Returns a prefix that starts with a slash and ends without one, or an empty text.</summary>
    /// <remarks>It is written into HTML and JSON as it is, and must never name another host.</remarks>
    public static bool TryParse(string text, [NotNullWhen(true)] out string? prefix)
    {
        var segments = text.Split('/', StringSplitOptions.RemoveEmptyEntries);
        var isValid = text.Length <= MaxLength && Array.TrueForAll(segments, static each => Segment().IsMatch(each));
        prefix = isValid ? string.Concat(segments.Select(static segment => $"/{segment}")) : null;
        return isValid;
    }

    /// <summary>Map this before the API and the console.</summary>
    public void Map(IApplicationBuilder app) => app.Use(next => context =>
        // Only the console's pages need the prefix. Programs work whatever a proxy writes into the header.
        TryApply(context.Request) || !ConsoleFiles.IsPage(context.Request.Path.Value ?? "")
            ? next(context)
            : RefuseAsync(context));

    private static Task RefuseAsync(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status400BadRequest;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync($"The header {Header} must be {Expectation}.\n", context.RequestAborted);
    }

    /// <summary>A base URL that ends in a slash doubles the first slash of a path.</summary>
    private static string WithOneSlash(string path) =>
        path.StartsWith("//", StringComparison.Ordinal) ? $"/{path.TrimStart('/')}" : path;

    /// <summary>Browsers send this header when a person opens an address, but not for a script's requests.</summary>
    private static bool IsOpenedByPerson(HttpRequest request) => request.Headers.UpgradeInsecureRequests == "1";

    [GeneratedRegex(@"^(?!\.\.?\z)[A-Za-z0-9._~-]+\z")]
    private static partial Regex Segment();

    /// <summary>False if the header is not valid. The configured prefix is then used.</summary>
    private bool TryApply(HttpRequest request)
    {
        // In a chain of proxies, each adds its own prefix to a list.
        string? given = null;
        var isValid = !request.Headers.TryGetValue(Header, out var header)
            || TryParse(string.Join('/', header.ToString().Split(',', StringSplitOptions.TrimEntries)), out given);
        var prefix = given ?? configured;
        var path = WithOneSlash(request.Path.Value ?? "");
        if (prefix.Length > 0 && new PathString(path).StartsWithSegments(prefix, out var remaining))
        {
            // The prefix is removed if the rest is a known path. But under the prefix "/xcron", "/xcron/cluster" is
            // both the page "/cluster" and a call of the API. A person then gets the page, and a program gets the call.
            var rest = WithOneSlash(remaining.HasValue ? remaining.Value : "/");
            if (isServed(rest) && (!isServed(path) || IsOpenedByPerson(request)))
                path = rest;
        }

        request.PathBase = new PathString(prefix);
        request.Path = new PathString(path);
        return isValid;
    }
}
