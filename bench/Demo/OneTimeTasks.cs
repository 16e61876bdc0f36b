using System.Globalization;

namespace bench.Demo;

/// <summary>
/// The shop's many one-time tasks: orders that are cancelled unless they are paid, and the prices of the next morning.
/// </summary>
internal sealed class OneTimeTasks(DemoApi api, int firstPort)
{
    /// <summary>The service fails for each order whose number is a multiple of this.</summary>
    public const int FailsEvery = 50;

    private const string Tag = "demo";
    private const int FirstOrder = 880_001;
    private const int Orders = 3000;
    private const int Prices = 800;
    private const int UnpaidSeconds = 30 * 60;
    private const int BatchSize = 1000;

    private static readonly TimeSpan BetweenOrders = TimeSpan.FromSeconds((double)UnpaidSeconds / Orders);

    /// <summary>Creates those of the last half hour, and then new orders at the same rate.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var now = TimeProvider.System.GetLocalNow();
        var morning = new DateTimeOffset(now.Date.AddDays(now.Hour < 8 ? 0 : 1).AddHours(8), now.Offset)
            .ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
        var tasks = Enumerable.Range(0, Orders)
            .Select(place => Order(FirstOrder + place, 2 + (place * UnpaidSeconds / Orders)))
            .Concat(Enumerable.Range(40_001, Prices)
                .Select(sku => TaskOf($"price/{sku}/apply", morning, ShopService.Catalog, $"/prices/{sku}")));
        foreach (var batch in tasks.Chunk(BatchSize))
            await api.PostAsync("createTasks", $$"""{"tasks":[{{string.Join(',', batch)}}]}""");

        for (var number = FirstOrder + Orders; ; number++)
        {
            await Task.Delay(BetweenOrders, TimeProvider.System, stop);
            await api.PostAsync("createTask", Order(number, UnpaidSeconds));
        }
    }

    public Task DeleteAsync() => api.PostAsync("changeTasks", $$"""{"action":"delete","tag":"{{Tag}}:shop"}""");

    private string Order(int number, int seconds) =>
        TaskOf($"order/{number}/cancel", $"+{seconds}s", ShopService.Orders, $"/cancel/{number}");

    private string TaskOf(string name, string format, ShopService service, string path) => $$"""
        {"type":2,"format":"{{format}}","name":"{{name}}","tags":{"{{Tag}}":"shop"},"retry":{"max_attempts":2},
         "callback":{"url":"{{ShopServices.UrlOf(service, firstPort)}}{{path}}"} }
        """;
}
