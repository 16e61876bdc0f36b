using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Demo;

/// <summary>The services of the shop. Most work, some are slow, and some fail.</summary>
internal sealed class ShopServices : IAsyncDisposable
{
    private const string Cancel = "/cancel/";

    /// <summary>Used by all requests, guarded by its own lock.</summary>
    private static readonly Random Chance = new(1);

    private readonly WebApplication _app;
    private readonly ListenOptions[] _ports = new ListenOptions[Enum.GetValues<ShopService>().Length];

    private ShopServices(int firstPort)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            foreach (var place in Enumerable.Range(0, _ports.Length))
                kestrel.Listen(IPAddress.Loopback, firstPort == 0 ? 0 : firstPort + place, own => _ports[place] = own);
        });
        _app = builder.Build();
    }

    /// <summary>While it is, some orders cannot be cancelled.</summary>
    public bool IsStockLocked { get; set; } = true;

    /// <param name="firstPort">0 for any free ports.</param>
    /// <param name="night">Gets the callbacks of its steps.</param>
    public static async Task<ShopServices> StartAsync(int firstPort, NightSettlement night)
    {
        var services = new ShopServices(firstPort);
        services._app.Map(NightSettlement.Path, steps => steps.Run(night.AcceptAsync));
        services._app.Run(services.AnswerAsync);
        await services._app.StartAsync();
        return services;
    }

    public string UrlOf(ShopService service) => $"http://{_ports[(int)service].IPEndPoint}";

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private async Task AnswerAsync(HttpContext context)
    {
        var chance = Draw();
        var (leastMs, mostMs, status, answer) = context.Request.Path.Value switch
        {
            "/settlements/paypal" => (200, 900, 502,
                """{"error":"provider_unavailable","message":"PayPal answered 500; batch 7731-B is not settled"}"""),
            "/sync/rotterdam" => (20, 60, 503,
                """{"error":"maintenance","message":"RTM-1 is being upgraded to WMS 9.2"}"""),
            "/revenue" => (40, 120, 500, """
                Npgsql.PostgresException: 42P01: relation "sales_by_hour" does not exist
                  at Shop.Reports.Revenue.LoadAsync() in Revenue.cs:line 48
                """),
            "/prices/competitors" => (900, 4200, 200, """{"checked":412,"changed":9}"""),
            "/campaigns/abandoned-carts" when chance < 0.35 => (10, 30, 429, """{"error":"daily quota reached"}"""),
            "/captures" when chance < 0.03 => (10, 40, 409, """{"error":"authorization 88-20417 has expired"}"""),
            { } path when IsStockLocked && path.StartsWith(Cancel, StringComparison.Ordinal)
                && int.Parse(path[Cancel.Length..], CultureInfo.InvariantCulture) % OneTimeTasks.FailsEvery == 0 =>
                (10, 40, 500, $$"""{"error":"the stock of order {{path[Cancel.Length..]}} is locked"}"""),
            "/sync/hangzhou" => (150, 600, 200, """{"moved":37}"""),
            _ => (8, 90, 200, """{"ok":true}"""),
        };
        await Task.Delay(TimeSpan.FromMilliseconds(leastMs + Draw() * (mostMs - leastMs)), context.RequestAborted);
        context.Response.StatusCode = status;
        context.Response.ContentType = "application/json";
        await context.Response.WriteAsync(answer, context.RequestAborted);
    }

    private static double Draw()
    {
        lock (Chance)
            return Chance.NextDouble();
    }
}
