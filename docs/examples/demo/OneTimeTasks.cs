using System.Globalization;

namespace Demo;

/// <summary>
/// The shop's many one-time tasks: orders that are cancelled unless they are paid, and the prices of the next morning.
/// </summary>
internal sealed class OneTimeTasks(DemoApi api, ShopServices services)
{
    /// <summary>The service fails for each past order whose number is a multiple of this.</summary>
    public const int FailsEvery = 10;

    private const string Tag = "demo";
    private const string GivesUp = """ "retry":{"max_attempts":2}, """;
    private const int FirstOrder = 1001;
    private const int Orders = 4000;
    private const int PastOrders = 600;
    private const int Prices = 800;
    private const int UnpaidSeconds = 30 * 60;
    private const int BatchSize = 1000;

    private static readonly TimeSpan BetweenOrders = TimeSpan.FromSeconds((double)UnpaidSeconds / Orders);

    /// <summary>Returns when the first order is paid, and the past ones are cancelled or have failed.</summary>
    public async Task CreateAsync(CancellationToken stop)
    {
        var now = TimeProvider.System.GetLocalNow();
        var morning = new DateTimeOffset(now.Date.AddDays(now.Hour < 7 ? 0 : 1).AddHours(8), now.Offset)
            .ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
        var past = Enumerable.Range(FirstOrder + 1, PastOrders)
            .Select(number => Order(number, 0, number % FailsEvery == 0 ? GivesUp : ""));
        var coming = Enumerable.Range(1, Orders - PastOrders - 1)
            .Select(place => Order(FirstOrder + PastOrders + place, 2 + (place * UnpaidSeconds / Orders)));
        var prices = Enumerable.Range(40_001, Prices)
            .Select(sku => TaskOf($"price/{sku}/apply", morning, ShopService.Catalog, $"/prices/{sku}", retry: ""));

        await CreateAsync(past.Prepend(Order(FirstOrder, UnpaidSeconds)));
        await api.PostAsync("deleteTask", $$"""{"name":"order/{{FirstOrder}}/cancel","note":"paid"}""");
        const string Failed = $"listTasks?tag={Tag}:shop&state=failed&limit=1000";
        while ((await api.GetAsync(Failed)).Data.GetProperty("tasks").GetArrayLength() < PastOrders / FailsEvery)
            await Task.Delay(BetweenOrders, TimeProvider.System, stop);
        services.IsStockLocked = false;
        await CreateAsync(coming.Concat(prices));
    }

    /// <summary>Creates new orders at the rate of the earlier ones.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        for (var number = FirstOrder + Orders; ; number++)
        {
            await Task.Delay(BetweenOrders, TimeProvider.System, stop);
            await api.PostAsync("createTask", Order(number, UnpaidSeconds));
        }
    }

    public Task DeleteAsync() => api.PostAsync("changeTasks", $$"""{"action":"delete","tag":"{{Tag}}:shop"}""");

    private async Task CreateAsync(IEnumerable<string> tasks)
    {
        foreach (var batch in tasks.Chunk(BatchSize))
            await api.PostAsync("createTasks", $$"""{"tasks":[{{string.Join(',', batch)}}]}""");
    }

    private string Order(int number, int seconds, string retry = "") =>
        TaskOf($"order/{number}/cancel", $"+{seconds}s", ShopService.Orders, $"/cancel/{number}", retry);

    private string TaskOf(string name, string format, ShopService service, string path, string retry) => $$"""
        {"format":"{{format}}","name":"{{name}}","tags":{"{{Tag}}":"shop"},{{retry}}
         "callback":{"url":"{{services.UrlOf(service)}}{{path}}"} }
        """;
}
