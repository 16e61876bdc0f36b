using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace XCron.Client;

/// <summary>
/// Has xcron send a signed callback that runs no job, to learn whether real ones would arrive. It has a path of its
/// own, because an instance with an older version of this package would run a job.
/// </summary>
internal sealed class CallbackCheck(Servers servers, string callbackUrl, IReadOnlyList<string> prefixes)
{
    public const string Path = "/~xcron/check";

    private const int TimeoutSeconds = 4;

    private readonly string _base = callbackUrl.TrimEnd('/');

    /// <summary>The name of the set tells this application from a login page, and from another application.</summary>
    public static Task AnswerAsync(HttpContext context) => context.Response.WriteAsync(
        context.RequestServices.GetRequiredService<Declaration>().SetName, context.RequestAborted);

    /// <summary>The tasks that should call this application, and call another origin.</summary>
    public List<XCronStoredTask> FindElsewhere(XCronTaskSet set, IEnumerable<XCronStoredTask> stored)
    {
        var own = set.Tasks.Where(task => PrefixOf(task) is not null).Select(static task => task.Name).ToHashSet();
        return [.. stored.Where(task => own.Contains(task.Name!) && OriginOf(task.Url) != OriginOf(_base))];
    }

    /// <summary>Says why callbacks do not arrive, and what to do. Returns null if they do.</summary>
    public async Task<string?> FindFaultAsync(XCronTaskSet set, CancellationToken stop)
    {
        foreach (var task in set.Tasks.Where(task => PrefixOf(task) is not null).DistinctBy(PrefixOf))
        {
            var url = $"{_base}{PrefixOf(task)}{Path}";
            if (CauseOf(await SendAsync(url, task, stop), set.Name) is { } cause)
                return $"A test callback to {url} {cause}";
        }

        return null;
    }

    private static string OriginOf(string url) =>
        Uri.TryCreate(url, UriKind.Absolute, out var parsed) ? parsed.GetLeftPart(UriPartial.Authority) : url;

    private static string? CauseOf(JsonElement test, string set) =>
        (test.Count("http_status"), test.Text("answer")) switch
    {
        (200, var answer) when answer == set => null,
        (0, _) => $"got no response ({test.Text("error")}). The servers must be able to reach XCron:CallbackUrl.",
        (401, { } answer) when answer.StartsWith("webhook-", StringComparison.Ordinal) =>
            $"was refused: {answer}. The servers need the same secret in [callback] signing_secrets, and a "
                + "right clock.",
        (401 or 403 or (>= 300 and < 400) or (>= 200 and < 300), _) =>
            $"was answered by something else (HTTP {test.Count("http_status")}), such as a login, a redirect or "
                + "another application. Let this path pass your middleware, and check XCron:CallbackUrl.",
        (404 or 405, _) => "was not found. XCron:CallbackUrl must have the application's base path. During a "
            + "deployment, an instance with an older XCron.Client can cause this.",
        var (status, _) => $"got HTTP {status}. Check the proxy in front of this application.",
    };

    private string? PrefixOf(XCronTask task) => prefixes
        .Where(prefix => task.Path.StartsWith($"{prefix}/", StringComparison.Ordinal) || task.Path == prefix)
        .MaxBy(static prefix => prefix.Length);

    /// <summary>With the name and the headers of a task, it has that task's credentials.</summary>
    private async Task<JsonElement> SendAsync(string url, XCronTask task, CancellationToken stop)
    {
        var headers = new JsonObject(
            task.Options.Headers?.Select(static one => KeyValuePair.Create(one.Key, (JsonNode?)one.Value)) ?? []);
        var request = new JsonObject
        {
            ["name"] = task.Name,
            ["callback"] = new JsonObject { ["url"] = url, ["timeout"] = TimeoutSeconds, ["headers"] = headers },
        };
        try
        {
            return await servers.CallQuietlyAsync("testCallback", request, stop);
        }
        catch (XCronException older) when (older.Code == Servers.BadRequest && request.Remove("name"))
        {
            return await servers.CallQuietlyAsync("testCallback", request, stop);
        }
    }
}
