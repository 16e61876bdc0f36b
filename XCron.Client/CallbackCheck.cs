using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace XCron.Client;

/// <summary>
/// Has xcron send a signed callback that runs no job, to learn whether real ones would arrive, and at which version of
/// the application. It has a path of its own, because an instance with an older version of this package would run a
/// job.
/// </summary>
/// <remarks>
/// The body has the fingerprint of the sender's declaration. The answer is the name of the set, and "same" or "other".
/// Older packages send no fingerprint, and their answer is only the name.
/// </remarks>
internal sealed class CallbackCheck
{
    public const string Path = "/~xcron/check";

    private const string Question = "xcron_declaration";
    private const int TimeoutSeconds = 4;
    private const int MaxOtherAddresses = 3;

    private readonly Servers _servers;
    private readonly string _base;
    private readonly string _set;

    // The names and paths of the tasks that call this application, and the names of the others.
    private readonly HashSet<string> _own;
    private readonly HashSet<string> _paths;
    private readonly HashSet<string> _foreign;

    /// <summary>The path of the check in each group of handlers, and a task of that group.</summary>
    private readonly (string Path, XCronTask Task)[] _targets;

    public CallbackCheck(
        Servers servers, string callbackUrl, IReadOnlyList<string> prefixes, XCronTaskSet set, JsonObject declaration)
    {
        var own = set.Tasks.Select(task => (Prefix: PrefixOf(task, prefixes), Task: task))
            .Where(static one => one.Prefix is not null).ToList();
        (_servers, _base, _set) = (servers, callbackUrl.TrimEnd('/'), set.Name);
        _own = [.. own.Select(static one => one.Task.Name)];
        _paths = [.. own.Select(static one => one.Task.Path)];
        _foreign = [.. set.Tasks.Select(static task => task.Name).Except(_own)];
        _targets = [.. own.DistinctBy(static one => one.Prefix).Select(static one => (one.Prefix + Path, one.Task))];
        Fingerprint = Convert.ToHexStringLower(SHA256.HashData(Servers.BytesOf(Sorted(declaration)!.AsObject())), 0, 8);
    }

    /// <summary>It is the same for instances that declare the same.</summary>
    public string Fingerprint { get; }

    /// <summary>False if no task of the set calls a group of this application.</summary>
    public bool IsPossible => _targets.Length > 0;

    /// <summary>The name of the set tells this application from a login page, and from another application.</summary>
    public static async Task AnswerAsync(HttpContext context)
    {
        var declaration = context.RequestServices.GetRequiredService<Declaration>();
        using var body = await JsonDocument.ParseAsync(context.Request.Body, default, context.RequestAborted);
        var asked = body.RootElement.Text(Question);

        // On a kept connection, each test would reach the same instance behind a load balancer.
        if (HttpProtocol.IsHttp11(context.Request.Protocol))
            context.Response.Headers.Connection = "close";
        await context.Response.WriteAsync(
            declaration.SetName + (asked is null ? "" : asked == declaration.Fingerprint ? " same" : " other"),
            context.RequestAborted);
    }

    /// <summary>The tasks that should call this application, and call another origin.</summary>
    public List<XCronStoredTask> FindElsewhere(IEnumerable<XCronStoredTask> stored) =>
        [.. stored.Where(task => _own.Contains(task.Name!) && OriginOf(task.Url) != OriginOf(_base))];

    /// <summary>Says why callbacks do not arrive, and what to do. Returns null if any version gets them.</summary>
    public async Task<string?> FindFaultAsync(CancellationToken stop)
    {
        foreach (var (path, task) in _targets)
        {
            if (await SendAsync(_base + path, task, stop) is { IsOfSet: false } answer)
                return answer.Text;
        }

        return null;
    }

    /// <summary>Sends one test callback to this application's address.</summary>
    public Task<Answer> SendAsync(CancellationToken stop) =>
        SendAsync(_base + _targets[0].Path, _targets[0].Task, stop);

    /// <summary>Whether the stored tasks call another address, at which another version may still live.</summary>
    public async Task<bool> IsServedElsewhereAsync(IEnumerable<XCronStoredTask> stored, CancellationToken stop)
    {
        var (path, task) = _targets[0];
        var others = stored.Where(one => !_foreign.Contains(one.Name!)).Select(BaseOf)
            .Where(one => one.Url is not null && one.Url != _base).Distinct().Take(MaxOtherAddresses);
        foreach (var (url, isCertain) in others)
        {
            var answer = await SendAsync(url + path, task, stop);
            var isGone = answer.Status is 0 or (>= 502 and <= 504) || (isCertain && answer.Status == 404);
            if (!answer.IsOwn && !isGone && !answer.IsMisaddressed)
                return true;
        }

        return false;
    }

    /// <summary>The order of the keys can differ between two processes.</summary>
    private static JsonNode? Sorted(JsonNode? node) => node switch
    {
        JsonObject fields => new JsonObject(fields.OrderBy(static one => one.Key, StringComparer.Ordinal)
            .Select(static one => KeyValuePair.Create(one.Key, Sorted(one.Value)))),
        JsonArray items => new JsonArray([.. items.Select(Sorted)]),
        _ => node?.DeepClone(),
    };

    private static string OriginOf(string url) =>
        Uri.TryCreate(url, UriKind.Absolute, out var parsed) ? parsed.GetLeftPart(UriPartial.Authority) : url;

    private static string? PrefixOf(XCronTask task, IReadOnlyList<string> prefixes) => prefixes
        .Where(prefix => task.Path.StartsWith($"{prefix}/", StringComparison.Ordinal) || task.Path == prefix)
        .MaxBy(static prefix => prefix.Length);

    private static bool IsMisaddressed(JsonElement test) =>
        test.Count("http_status") == StatusCodes.Status401Unauthorized
        && test.Text("answer")?.StartsWith(FullSignature.Header, StringComparison.Ordinal) == true;

    private static string CauseOf(JsonElement test) => (test.Count("http_status"), test.Text("answer")) switch
    {
        (0, _) => $"got no response ({test.Text("error")}). The servers must be able to reach XCron:CallbackUrl.",
        (401, { } answer) when answer.StartsWith("webhook-", StringComparison.Ordinal) =>
            $"was refused: {answer}. The servers need the same secret in [callback] signing_secrets, and a "
                + "right clock.",
        (401, { } answer) when IsMisaddressed(test) => $"was refused: {answer}.",
        (401 or 403 or (>= 300 and < 400) or (>= 200 and < 300), _) =>
            $"was answered by something else (HTTP {test.Count("http_status")}), such as a login, a redirect or "
                + "another application. Let this path pass your middleware, and check XCron:CallbackUrl.",
        (404 or 405, _) => "was not found. XCron:CallbackUrl must have the application's base path. During a "
            + "deployment, an instance with an older XCron.Client can cause this.",
        var (status, _) => $"got HTTP {status}. Check the proxy in front of this application.",
    };

    /// <summary>
    /// The callback URL of the version that has declared a task. It is certain if the task is in the same group, and
    /// null if the task has nothing of this application.
    /// </summary>
    private (string? Url, bool IsCertain) BaseOf(XCronStoredTask task)
    {
        var group = _targets[0].Path[..^Path.Length] + "/";
        if (group != "/" && task.Url.LastIndexOf(group, StringComparison.Ordinal) is var at
            && at > task.Url.IndexOf("//", StringComparison.Ordinal) + 1)
            return (task.Url[..at], true);
        return _own.Contains(task.Name!) && OriginOf(task.Url) != OriginOf(_base)
            ? (OriginOf(task.Url) + new Uri(_base).AbsolutePath.TrimEnd('/'), false)
            : (_paths.Where(path => task.Url.EndsWith(path, StringComparison.Ordinal))
                .Select(path => task.Url[..^path.Length]).MinBy(static url => url.Length), false);
    }

    private async Task<Answer> SendAsync(string url, XCronTask task, CancellationToken stop)
    {
        var test = await CallAsync(url, task, stop);
        var (status, text) = (test.Count("http_status"), test.Text("answer"));
        var isOwn = status == StatusCodes.Status200OK && text == $"{_set} same";
        var isOfSet = isOwn || (status == StatusCodes.Status200OK && (text == _set || text == $"{_set} other"));
        var cause = isOfSet
            ? "has reached another version of this application. In a deployment, that ends by itself."
            : CauseOf(test);
        return new Answer(isOwn, isOfSet, IsMisaddressed(test), status, $"A test callback to {url} {cause}");
    }

    /// <summary>With the name and the headers of a task, it has that task's credentials.</summary>
    private async Task<JsonElement> CallAsync(string url, XCronTask task, CancellationToken stop)
    {
        var headers = new JsonObject(
            task.Options.Headers?.Select(static one => KeyValuePair.Create(one.Key, (JsonNode?)one.Value)) ?? []);
        var request = new JsonObject
        {
            ["name"] = task.Name,
            ["callback"] = new JsonObject
            {
                ["url"] = url,
                ["timeout"] = TimeoutSeconds,
                ["headers"] = headers,
                ["body"] = new JsonObject { [Question] = Fingerprint },
            },
        };
        return await _servers.CallQuietlyAsync("testCallback", request, stop);
    }

    /// <summary>Who has answered a test callback.</summary>
    /// <param name="IsOwn">This instance, or one with the same declaration.</param>
    /// <param name="IsOfSet">Any version of this application.</param>
    /// <param name="IsMisaddressed">An instance with another callback URL, which refuses all that is sent here.</param>
    /// <param name="Status">The HTTP status, or 0 without a response.</param>
    /// <param name="Text">Tells people what happened, unless the answer is our own.</param>
    public sealed record Answer(bool IsOwn, bool IsOfSet, bool IsMisaddressed, long Status, string Text);
}
