using System.Globalization;
using System.Runtime.InteropServices;

namespace bench.Demo;

/// <summary>
/// Creates the tasks of an online shop on a running server and receives their callbacks, so that the console has
/// something to show. It also adds runs for the last minutes, creates new orders, settles the last nights, and lets
/// some callbacks fail. Ctrl+C stops it and deletes its tasks.
/// </summary>
internal sealed class DemoProfile
{
    private const int PastMinutes = 15;
    private const string Usage = "usage: demo [--api http://127.0.0.1:8000] [--key API-KEY] [--port 9101]";

    private static readonly TimeSpan WhileRunning = TimeSpan.FromMilliseconds(50);

    private readonly DemoApi _api;
    private readonly NightSettlement _night;
    private readonly int _firstPort;
    private readonly OneTimeTasks _orders;

    private DemoProfile(DemoApi api, int firstPort) =>
        (_api, _night, _firstPort, _orders) = (api, new NightSettlement(api), firstPort, new(api, firstPort));

    public static async Task<int> RunAsync(string[] arguments)
    {
        var (api, key, port) = ("http://127.0.0.1:8000", "", 9101);
        for (var i = 0; i < arguments.Length; i += 2)
        {
            switch (arguments[i], arguments.ElementAtOrDefault(i + 1))
            {
                case ("--api", { } value) when Uri.IsWellFormedUriString(value, UriKind.Absolute):
                    api = value;
                    break;
                case ("--key", { } value):
                    key = value;
                    break;
                case ("--port", { } value) when int.TryParse(value, CultureInfo.InvariantCulture, out port):
                    break;
                default:
                    await Console.Error.WriteLineAsync(Usage);
                    return 2;
            }
        }

        using var client = new HttpClient { BaseAddress = new Uri(api) };
        if (key.Length > 0)
            client.DefaultRequestHeaders.Add("X-Api-Key", key);
        using var stop = new CancellationTokenSource();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        var demo = new DemoProfile(new DemoApi(client), port);
        await using var services = await ShopServices.StartAsync(port, demo._night);
        try
        {
            await demo.RunAsync(api, stop.Token);
        }
        catch (HttpRequestException failure)
        {
            await Console.Error.WriteLineAsync($"xcron does not answer at {api}: {failure.Message}");
            return 1;
        }

        return 0;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    private async Task RunAsync(string api, CancellationToken stop)
    {
        // Delete what an earlier demo has left if it was killed.
        await DeleteAsync();
        foreach (var (name, limit) in ShopTasks.Queues)
            await _api.PostAsync("setQueue", $$"""{"name":"{{name}}",{{limit}}}""");
        foreach (var task in ShopTasks.All)
            await CreateAsync(task);
        await _night.CreateAsync(ShopServices.UrlOf(ShopService.Payments, _firstPort));
        Console.WriteLine($"The tasks of an online shop run on {api}. Press Ctrl+C to stop and delete them.");
        try
        {
            await Task.WhenAll(
                ShopTasks.All.Select(one => MakeUpAsync(one, stop))
                    .Append(_orders.RunAsync(stop)).Append(_night.RunAsync(stop)));
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            Console.WriteLine("Deleting the demo's tasks.");
        }

        await DeleteAsync();
    }

    private async Task CreateAsync(ShopTask task)
    {
        var (code, _) = await _api.PostAsync("createTask", $$"""
            {"type":{{(task.IsOnce ? 2 : 1)}},"format":"{{task.Schedule}}","name":"{{task.Name}}",
             "callback":{"url":"{{ShopServices.UrlOf(task.Service, _firstPort)}}{{task.Path}}","body":{{task.Body}},
                         "headers":{"Authorization":"Bearer shop-{{task.Team}}"},"timeout":10},
             "retry":{"max_attempts":{{task.MaxAttempts}},"min_backoff":2},
             "done_within":{{task.DoneWithinSeconds?.ToString(CultureInfo.InvariantCulture) ?? "null"}},
             "queue":"{{task.Queue}}","tags":{"team":"{{task.Team}}"},"paused":{{(task.IsPaused ? "true" : "false")}}}
            """);
        if (code != 0)
            throw new InvalidOperationException($"{task.Name} was not created: code {code}");
    }

    /// <summary>Starts runs for the scheduled times of the last minutes, oldest first.</summary>
    private async Task MakeUpAsync(ShopTask task, CancellationToken stop)
    {
        if (task.PastSeconds == 0)
            return;
        var now = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        for (var time = now - (PastMinutes * 60); time < now; time += task.PastSeconds)
        {
            stop.ThrowIfCancellationRequested();
            var run = $$"""{"name":"{{task.Name}}","scheduled_time":"{{time}}"}""";
            while ((await _api.PostAsync("runTask", run)).Code == DemoApi.IsRunning)
                await Task.Delay(WhileRunning, TimeProvider.System, stop);
        }
    }

    private async Task DeleteAsync()
    {
        await _night.DeleteAsync();
        await _orders.DeleteAsync();
        foreach (var name in ShopTasks.All.Select(static task => task.Name))
            await _api.PostAsync("deleteTask", $$"""{"name":"{{name}}"}""");
        foreach (var (name, _) in ShopTasks.Queues)
            await _api.PostAsync("deleteQueue", $$"""{"name":"{{name}}"}""");
    }
}
