using System.Text.RegularExpressions;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Names the right path for one that does not exist. It needs no key, so it uses only the list of calls and the number
/// of the monitor port, and never the state.
/// </summary>
internal static partial class PathSuggestions
{
    private const int MaxChars = 200;
    private const int MaxInputs = 16;

    private static readonly Dictionary<string, ApiCall> Calls = ApiCalls.All
        .Where(static call => call.Path.StartsWith(ApiEndpoints.Prefix, StringComparison.Ordinal))
        .ToDictionary(static call => call.Path[ApiEndpoints.Prefix.Length..], StringComparer.OrdinalIgnoreCase);

    private static readonly Wording AllPaths =
        GuessRefusals.AllPaths(ApiEndpoints.Prefix, string.Join(", ", Calls.Keys));

    public static ApiError Refuse(HttpRequest request, int monitorPort)
    {
        var path = request.Path.Value ?? "";
        var advice = path.Length > MaxChars ? null : AdviceFor(request.Method, path, request.PathBase, monitorPort);
        return new ApiError(ApiCode.NoSuchPath, GuessRefusals.NoSuchPath(advice ?? AllPaths));
    }

    /// <summary>Names the fields or parameters of a call, so that the user need not guess them too.</summary>
    public static Wording InputsOf(ApiCall call)
    {
        var body = call.Binding?.Body;
        var names = (body ?? call.Binding?.Query)?.AllowedNames ?? [];
        if (names.Count == 0)
            return Wording.None;

        // A long list is cut, but must keep the field that selects the task.
        var first = names.OrderBy(static name => name != "task_id").Take(MaxInputs);
        var listed = string.Join(", ", names.Count > MaxInputs ? [.. first, "…"] : names);
        return body is null ? GuessRefusals.WithParameters(listed) : GuessRefusals.WithFields(listed);
    }

    private static Wording? AdviceFor(string method, string path, string pathBase, int monitorPort)
    {
        string[] words = [.. Word().Matches(path).Select(static word => word.Value.ToLowerInvariant())];
        var last = path.TrimEnd('/').Split('/')[^1].Replace("-", "").Replace("_", "");
        var openApi = pathBase + ApiCalls.OpenApi.Path;
        if (Calls.GetValueOrDefault(last) is { } named && !Has("actuator"))
            return Use(named);
        if (Has("metrics", "prometheus"))
            return GuessRefusals.OnMonitorPort("/metrics", monitorPort);
        if (Has("livez", "live", "liveness", "alive"))
            return GuessRefusals.OnMonitorPort("/livez", monitorPort);
        if (Has("health", "healthz", "healthcheck", "healthy", "readyz", "ready", "readiness", "ping"))
            return GuessRefusals.OnMonitorPort("/readyz", monitorPort);
        if (Has("openapi", "swagger"))
            return Use(ApiCalls.OpenApi);
        if (Has("docs", "doc", "redoc", "help", "manual"))
            return GuessRefusals.UseManual($"{pathBase}/manual", openApi);
        if (Has("dlq", "dead", "failed", "failures"))
            return GuessRefusals.UseCall(HttpMethods.Get, $"{pathBase}{ApiCalls.ListRuns.Path}?status=failed");
        if ((Misspelt(last) ?? CallOf(method, words, last)) is { } call)
            return Use(call);
        return Has("ui", "dashboard", "admin", "console", "login") ? GuessRefusals.UseConsole($"{pathBase}/") : null;

        bool Has(params string[] wanted) => words.Intersect(wanted).Any();
        Wording Use(ApiCall meant) =>
            Wording.Concat(GuessRefusals.UseCall(meant.Method, pathBase + meant.Path), InputsOf(meant));
    }

    /// <summary>Reads a verb and a noun from the words. Without a verb, the method counts, as in REST.</summary>
    private static ApiCall? CallOf(string method, string[] words, string last)
    {
        var verb = words.Select(VerbOf).FirstOrDefault(static found => found is not null);
        var noun = words.Where(word => word != verb).Select(NounOf).LastOrDefault(static found => found is not null);
        if (verb is null && noun is null)
            return null;

        // In /tasks/7, the last part names one task. In /getTasks, the plural asks for all.
        var namesOne = NounOf(words[^1]) is null || !last.EndsWith('s');
        var isBatch = words.Intersect(["batch", "bulk", "many"]).Any();
        verb ??= method switch
        {
            "POST" => "create",
            "PUT" or "PATCH" => "update",
            "DELETE" => "delete",
            _ => "query",
        };
        var name = (verb, noun ?? "Task") switch
        {
            ("preview", _) => "previewSchedule",
            ("create", "Task") when isBatch => "createTasks",
            ("update" or "delete" or "pause" or "resume", "Task") when isBatch => "changeTasks",
            ("query", "Task") when !namesOne => "listTasks",
            ("query" or "list", "Peer") => "cluster",
            ("query" or "list", "Stats") => "stats",
            ("query" or "list", "History") => "listHistory",
            ("query" or "list", not "Task") or ("list", _) => $"list{noun ?? "Task"}s",
            ("create" or "update" or "pause" or "resume", "Queue") => "setQueue",
            ("create" or "update", "Calendar") => "setCalendar",
            ("create" or "run", "Run") => "runTask",
            ("create", "Peer") => "addPeer",
            ("delete", "Peer") => "removePeer",
            ("pause" or "delete", "Run") => "cancelRun",
            ("cancel", "Task") => "deleteTask",
            ("retry", _) => "retryRun",
            var (_, subject) => verb + subject,
        };
        return Calls.GetValueOrDefault(name);
    }

    private static string? VerbOf(string word) => word switch
    {
        "create" or "add" or "new" or "submit" or "enqueue" or "publish" or "register" => "create",
        "query" or "get" or "show" or "describe" or "find" or "read" or "detail" => "query",
        "list" or "ls" or "search" or "all" => "list",
        "update" or "edit" or "modify" or "set" or "reschedule" => "update",
        "delete" or "remove" or "del" or "rm" or "unschedule" => "delete",
        "pause" or "stop" or "disable" or "suspend" => "pause",
        "resume" or "start" or "enable" or "unpause" => "resume",
        "run" or "trigger" or "execute" or "fire" or "invoke" => "run",
        "cancel" or "retry" or "preview" => word,
        _ => null,
    };

    private static string? NounOf(string word) => word.TrimEnd('s') switch
    {
        "task" or "job" or "jobinfo" or "schedule" or "cron" or "cronjob" or "timer" => "Task",
        "run" or "execution" or "log" => "Run",
        "queue" => "Queue",
        "calendar" or "holiday" => "Calendar",
        "alert" => "Alert",
        "change" or "audit" => "Change",
        "history" => "History",
        "node" or "member" or "peer" or "leader" => "Peer",
        "version" or "statistic" => "Stats",
        _ => null,
    };

    private static ApiCall? Misspelt(string name) => Calls
        .Where(call => call.Key.Any(char.IsUpper)) // One letter turns a short name into another word: start, stats.
        .Where(call => NearestName.Distance(name.ToLowerInvariant(), call.Key.ToLowerInvariant()) == 1)
        .Select(static call => call.Value)
        .FirstOrDefault();

    /// <summary>A word of a path in any style: /getTask, /get-task and /get/task have the same two.</summary>
    [GeneratedRegex("[A-Z]?[a-z]+|[A-Z]+(?![a-z])|[0-9]+")]
    private static partial Regex Word();
}
