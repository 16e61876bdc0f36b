using System.Net;
using System.Text.RegularExpressions;
using bench.Harness;

namespace bench.Breadth;

/// <summary>A node with the tasks of a shop, the service that they call, and the values of the $words.</summary>
internal sealed partial class Shop : IAsyncDisposable
{
    private const int MaxBatchBytes = 200_000;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("xcron-bench-files-");
    private readonly Dictionary<string, string> _words = [];
    private readonly ShopTasks _tasks;
    private readonly WebApplication _service;
    private int _calls;
    private int _turn;
    private TaskCompletionSource<string> _token = new();

    private Shop(ShopTasks tasks, WebApplication service, ServerProcess server)
    {
        _tasks = tasks;
        _service = service;
        Server = server;
    }

    public ServerProcess Server { get; }

    public static async Task<Shop> StartAsync(ShopTasks tasks, string? binary)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var service = builder.Build();
        Shop? shop = null;
        service.Run(context => shop?.Receive(context) ?? Task.CompletedTask);
        await service.StartAsync();
        var server = ServerProcess.Daemons(1, binary, "--alerts.to", $"{service.Urls.First()}/alert")[0];
        return shop = new Shop(tasks, service, server);
    }

    /// <summary>Creates the tasks, and lets those run that have a past.</summary>
    public async Task FillAsync(Requests requests)
    {
        var now = TimeProvider.System.GetUtcNow();
        _words["url"] = _service.Urls.First();
        _words["folder"] = _folder.FullName;
        _words["order"] = _tasks.Order;
        _words["orders"] = _tasks.Orders;
        _words["tenant"] = _tasks.Tenant;
        _words["nextWeek"] = $"{now.AddDays(7).ToUnixTimeSeconds()}";
        _words["lastWeek"] = $"{now.AddDays(-7):yyyy-MM-dd}";
        _words["yesterday"] = $"{now.AddDays(-1):yyyy-MM-dd}";
        await PrepareAsync(requests, "setQueue {'name':'mail','max_concurrent':10}", "setCalendar {'name':'office'}");

        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{Server.Port}") };
        await new TaskLoad(client, _words["url"]) { Repeats = 10 }.SendAsync(
            _tasks.Count, MaxBatchBytes / (_tasks.MaxBodyBytes + 300), (batch, index) => batch.Append(JsonOf(index)));
        for (var index = _tasks.FirstPeriodic; index < _tasks.FirstPeriodic + ShopTasks.Few; index++)
            await PrepareAsync(requests, $"runTask {{'name':'{_tasks[index].Name}'}}");
        await TimedCases.WaitForAsync(
            () => Volatile.Read(ref _calls), _tasks.Size.Finished + _tasks.Size.Failed + (2 * ShopTasks.Few));

        // The history is written in order, so it is complete when it has a run that began after all others.
        var last = _tasks[_tasks.Count - 1].Name;
        await PrepareAsync(requests, $"runTask {{'name':'{last}'}}", $"listHistory?name={last}");
        _words["id"] = _words["run"].Split('-')[0];
    }

    /// <summary>Begins a turn: chooses a new $own, writes the files of the commands, and sends the requests.</summary>
    public async Task PrepareAsync(Requests requests, params string[] before)
    {
        _words["turn"] = $"{++_turn}";
        _words["own"] = $"own-{_turn}";
        _token = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await File.WriteAllTextAsync(Path.Join(_folder.FullName, "days.txt"), Expand("$yesterday\n"));
        await File.WriteAllTextAsync(
            Path.Join(_folder.FullName, "tasks.toml"),
            Expand("set = '$own'\n[[tasks]]\nname = '$own'\nformat = '@daily'\ncallback.url = '$url/ok'\n"));
        foreach (var request in before)
        {
            var answer = await requests.UntilListedAsync(Server, Expand(request));
            if (RunId().Match(answer) is { Success: true } run)
                _words["run"] = run.Groups[1].Value;
            if (request.Contains("$url/job", StringComparison.Ordinal))
                _words["token"] = await _token.Task.WaitAsync(Requests.Patience, TimeProvider.System);
        }
    }

    /// <summary>Replaces each $word with its value.</summary>
    public string Expand(string text) => Word().Replace(
        text, word => word.Value == "$now" ? $"{TimedCases.SecondsFromNow(0)}" : _words[word.Value[1..]]);

    public async ValueTask DisposeAsync()
    {
        Server.Dispose();
        await _service.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [GeneratedRegex(@"\$[A-Za-z]+")]
    private static partial Regex Word();

    [GeneratedRegex("\"run_id\":\"([^\"]+)")]
    private static partial Regex RunId();

    private string JsonOf(int index)
    {
        var task = _tasks[index];
        var time = DateTimeOffset.FromUnixTimeSeconds(task.NextRun ?? 0);
        var format = task.IsPeriodic ? $"{time.Minute} {time.Hour} * * *" : task.NextRun is { } due ? $"{due}" : "+1s";
        var url = $"{_words["url"]}/{(task.State == "failed" ? "fail" : "ok")}";
        return $"{{\"name\":\"{task.Name}\",\"format\":\"{format}\",\"queue\":\"{task.Queue}\","
            + (task.IsPeriodic ? "\"timezone\":\"UTC\"," : "")
            + (task.Calendar is null ? "" : $"\"calendar\":\"{task.Calendar}\",")
            + (task.State == "paused" ? "\"paused\":true," : "")
            + (task.State == "failed" ? "\"retry\":{\"max_attempts\":1}," : "")
            + $"\"callback\":{{\"url\":\"{url}\",\"body\":{_tasks.BodyOf(index)}}}}}";
    }

    private Task Receive(HttpContext context)
    {
        var path = context.Request.Path.Value;
        context.Response.StatusCode = path switch { "/fail" => 500, "/job" => 202, _ => 200 };
        if (path == "/job")
            _token.TrySetResult(context.Request.Headers["X-Xcron-Report-Token"].ToString());
        if (path != "/alert")
            Interlocked.Increment(ref _calls); // FillAsync waits for this count
        return Task.CompletedTask;
    }
}
