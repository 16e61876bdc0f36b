using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Http;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Tests.Api.Operations.Teams;

/// <summary>
/// A cluster with the tasks of the team pay, and keys with its prefix. It can also have the tasks of others, which are
/// mixed with those of the team in every way that a key without a prefix can. The ids are the same in both cases.
/// </summary>
internal sealed partial class TeamHost
{
    public const string Callback = "\"callback\":{\"url\":\"http://pay/x\"}";
    public const string Hourly = "\"type\":1,\"format\":\"0 * * * *\"";

    /// <summary>The ids of the team's task pay/settle, and of the tasks of others.</summary>
    public const long Own = 1001, Foreign = 1003, Unnamed = 1004;

    private TeamHost()
    {
        var keys = new ApiKeys([Hash("read"), Hash("operate"), Hash("write"), Hash("admin")]);
        Endpoints = new ApiEndpoints(
            Running.Host.Parts with
            {
                Keys = keys,
                Observers = Running.Host.Parts.Observers with { Audit = new(keys, new Listener<AuditTrail>(Audit)) },
            });
        Running.State.Observe(Endpoints.Events);
    }

    /// <summary>Has all rights.</summary>
    public RunningHost Running { get; } = new();

    /// <summary>Takes the name of each role as a key with the prefix pay/.</summary>
    public ApiEndpoints Endpoints { get; }

    public List<string> Audit { get; } = [];

    public static async Task<TeamHost> CreateAsync(bool hasOthers = true)
    {
        const string Shared = ""","queue":"pay/q","calendar":"cn","tags":{"a":"b"}""";
        var host = new TeamHost();
        var running = host.Running;
        running.Host.AddAlertDestination("https://pay.test/…#prefix=pay/", 1, "pay/");
        await host.AsOperatorAsync("setCalendar", """{"name":"cn","weekdays":["mon","tue","wed","thu","fri"]}""");
        await host.AsOperatorAsync("setQueue", """{"name":"pay/q"}""");
        await running.CreateAsync("pay/settle", "http://pay/x");
        await running.CreateAsync("pay/report", "http://pay/x", more: Shared);
        running.Run(Own, httpStatus: 500);
        if (hasOthers)
            await host.AddOthersAsync(Shared);

        // Ids are never used twice, so this gives later tasks the same ids as if the others were there.
        for (var id = 0L; id < 1020;)
        {
            id = await running.CreateAsync("");
            await host.AsOperatorAsync("deleteTask", $$"""{"task_id":"{{id}}"}""");
        }

        return host;
    }

    public async Task AsOperatorAsync(string call, string body)
    {
        var answer = await Running.Host.PostAsync($"/xcron/{call}", body);
        Assert.That(answer.Code, Is.Zero, answer.Text);
    }

    public async Task<ApiAnswer> PostAsync(string call, string body, string key = "write") =>
        await ApiHost.ReadAsync(await HandleAsync(ApiHost.Request("POST", $"/xcron/{call}", body), key));

    public async Task<ApiAnswer> GetAsync(string call, string key = "write") =>
        await ApiHost.ReadAsync(await HandleAsync(ApiHost.Request("GET", $"/xcron/{call}"), key));

    /// <summary>Returns the status and the body without its uuid.</summary>
    /// <param name="call">The call.</param>
    /// <param name="input">The body, or the query if the call has no body.</param>
    /// <param name="key">The name of a role.</param>
    public async Task<string> AskAsync(ApiCall call, string input, string key)
    {
        var method = call.Method;
        var context = ApiHost.Request(method, method == "GET" ? $"{call.Path}?{input}" : call.Path, input);
        await HandleAsync(context, key);
        await context.Response.CompleteAsync();
        var text = Encoding.UTF8.GetString(((MemoryStream)context.Response.Body).ToArray());
        return $"{context.Response.StatusCode} {Uuid().Replace(text, "")}";
    }

    public async Task<DefaultHttpContext> HandleAsync(DefaultHttpContext context, string key)
    {
        context.Request.Headers[ApiKeys.KeyHeader] = key;
        await Endpoints.HandleAsync(context);
        return context;
    }

    /// <summary>Everything that does not belong to the team, as text.</summary>
    public string DescribeOthers()
    {
        using var state = Running.State.View();
        var tasks = state.Records()
            .Where(static task => !IsOwn(task.Definition.Name))
            .Select(static task => SnapshotFormat.MessageOf(task).ToString());
        var queues = state.Header.Queues.Where(static queue => !IsOwn(queue.Name));
        return string.Join('\n', [.. tasks, .. queues.Select(static queue => $"{queue}"), $"{state.Header.Calendars}"]);

        static bool IsOwn(string name) => name.StartsWith("pay/", StringComparison.Ordinal);
    }

    public static ApiKeyHash Hash(string role, string prefix = "pay/") =>
        ApiKeyHash.TryParse($"{role}:pay:{ApiKeyHash.Hash(role)}:{prefix}", out var hash)
            ? hash
            : throw new FormatException();

    /// <summary>The random ids: that of the request, and that of the listing in a cursor.</summary>
    [GeneratedRegex("\"uuid\":\"[^\"]*\",|(?<=\"next_cursor\":\"[^\".]+\\.)[0-9a-f]{32}")]
    private static partial Regex Uuid();

    private async Task AddOthersAsync(string shared)
    {
        await AsOperatorAsync("setQueue", """{"name":"shop/q"}""");
        Running.Host.AddAlertDestination("https://ops.test/…", 2);
        Running.Host.AddAlertDestination("https://shop.test/…#prefix=shop/", 3, "shop/");
        await Running.CreateAsync("shop/sync", more: ""","queue":"shop/q","set":"pay/all","title":"Sync" """);
        await Running.CreateAsync("");
        await Running.CreateAsync("shop/paused", more: ""","paused":true""");
        await Running.CreateAsync("shop/guest", more: shared);
        await Running.CreateAsync("shop/next", when: "\"type\":1,\"format\":\"@after pay/report\"");
        foreach (var similar in (string[])["pay", "payroll/x", "Pay/x", "x/pay/x"])
            await Running.CreateAsync(similar);
        Running.Run(Foreign, httpStatus: 500);
        Running.Run(Unnamed, httpStatus: 500);
        Running.Start(Foreign);
    }
}
