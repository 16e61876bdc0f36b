using System.Globalization;

namespace Demo;

/// <summary>
/// An online shop with its services: 43 periodic tasks with two chains, and 4,000 orders of which 60 have failed. The
/// demo and the tests of the console both use it.
/// </summary>
internal sealed class DemoShop : IAsyncDisposable
{
    private const int PastMinutes = 15;
    private const int SettledNights = 7;

    private static readonly TimeSpan WhileRunning = TimeSpan.FromMilliseconds(50);

    private readonly DemoApi _api;
    private readonly NightSettlement _night;
    private readonly ShopServices _services;
    private readonly OneTimeTasks _orders;

    private DemoShop(DemoApi api, NightSettlement night, ShopServices services) =>
        (_api, _night, _services, _orders) = (api, night, services, new(api, services));

    /// <summary>Starts the services.</summary>
    /// <param name="client">Has the address of xcron.</param>
    /// <param name="firstPort">Of the services. 0 for any free ports.</param>
    public static async Task<DemoShop> StartAsync(HttpClient client, int firstPort)
    {
        var api = new DemoApi(client);
        var night = new NightSettlement(api);
        return new DemoShop(api, night, await ShopServices.StartAsync(firstPort, night));
    }

    public async Task CreateAsync(CancellationToken stop)
    {
        foreach (var (name, limit) in ShopTasks.Queues)
            await _api.PostAsync("setQueue", $$"""{"name":"{{name}}",{{limit}}}""");
        var now = TimeProvider.System.GetUtcNow();
        foreach (var task in ShopTasks.All)
            await CreateAsync(task);
        await _night.CreateAsync(_services.UrlOf(ShopService.Payments));
        await _api.PostAsync("backfill", $$"""
            {"name":"settlement/alipay","since":"{{now.AddDays(-SettledNights).ToUnixTimeSeconds()}}",
             "until":"{{now.ToUnixTimeSeconds()}}"}
            """);
        await _orders.CreateAsync(stop);
    }

    /// <summary>Adds runs for the last minutes, creates new orders, and plays the long jobs of some nights.</summary>
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(
        ShopTasks.All.Select(one => MakeUpAsync(one, stop))
            .Append(_orders.RunAsync(stop)).Append(_night.RunAsync(stop)));

    public async Task DeleteAsync()
    {
        await _night.DeleteAsync();
        await _orders.DeleteAsync();
        foreach (var name in ShopTasks.All.Select(static task => task.Name).Reverse())
            await _api.PostAsync("deleteTask", $$"""{"name":"{{name}}"}""");
        foreach (var (name, _) in ShopTasks.Queues)
            await _api.PostAsync("deleteQueue", $$"""{"name":"{{name}}"}""");
    }

    public ValueTask DisposeAsync() => _services.DisposeAsync();

    private async Task CreateAsync(ShopTask task)
    {
        var (code, _) = await _api.PostAsync("createTask", $$"""
            {"format":"{{task.Schedule}}","name":"{{task.Name}}",
             "callback":{"url":"{{_services.UrlOf(task.Service)}}{{task.Path}}","body":{{task.Body}},
                         "headers":{"Authorization":"Bearer shop-{{task.Team}}"},"timeout":10},
             "retry":{"max_attempts":{{task.MaxAttempts}},"min_backoff":2},
             "in_order":{{(task.IsInOrder ? "true" : "null")}},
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
}
