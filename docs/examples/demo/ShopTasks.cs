namespace Demo;

/// <summary>A task of the shop.</summary>
/// <param name="Name">The name of the task.</param>
/// <param name="Schedule">A crontab line, an interval, or a delay for a one-time task.</param>
/// <param name="Team">The responsible team, which becomes a tag.</param>
/// <param name="Service">The service that it calls.</param>
/// <param name="Path">The path of the callback URL.</param>
/// <param name="Body">The body of the callback.</param>
internal sealed record ShopTask(
    string Name, string Schedule, string Team, ShopService Service, string Path, string Body = "{}")
{
    /// <summary>The interval between the runs that the demo adds for the last minutes; 0 for none.</summary>
    public int PastSeconds { get; init; }

    public int MaxAttempts { get; init; } = 2;

    public bool IsPaused { get; init; }

    public bool IsInOrder { get; init; }

    public int? DoneWithinSeconds { get; init; }

    /// <summary>The services that bear only so much have queues of their own.</summary>
    public string Queue => Service switch
    {
        ShopService.Payments => "payments",
        ShopService.Mail => "mail",
        _ => "default",
    };
}

/// <summary>The services of the shop, each on its own port.</summary>
internal enum ShopService
{
    Payments,
    Orders,
    Catalog,
    Warehouse,
    Reports,
    Mail,
    Search,
}

/// <summary>Typical tasks of an online shop.</summary>
internal static class ShopTasks
{
    /// <summary>What setQueue is told.</summary>
    public static readonly (string Name, string Limit)[] Queues =
        [("payments", "\"max_per_second\":50"), ("mail", "\"max_concurrent\":2")];

    private static readonly string[] Cities =
    [
        "amsterdam", "beijing", "berlin", "chengdu", "chongqing", "dalian", "fuzhou", "guangzhou", "hamburg",
        "hangzhou", "london", "madrid", "milan", "paris", "shanghai", "shenzhen",
    ];

    public static readonly ShopTask[] All =
    [
        new("payments/capture-authorized", "@every 10s", "payments", ShopService.Payments, "/captures",
            """{"limit":200}""") { PastSeconds = 20 },
        new("payments/retry-refunds", "* * * * *", "payments", ShopService.Payments, "/refunds/retry",
            """{"older_than_minutes":5}""") { PastSeconds = 60 },
        new("settlement/alipay", "30 2 * * *", "payments", ShopService.Payments, "/settlements/alipay",
            """{"currency":"CNY","account":"2088-1021"}""") { DoneWithinSeconds = 18_000, IsInOrder = true },
        new("settlement/statements", "@after settlement/alipay", "payments", ShopService.Reports, "/statements")
        {
            IsInOrder = true,
        },
        new("settlement/stripe", "0 3 * * *", "payments", ShopService.Payments, "/settlements/stripe",
            """{"currency":"EUR"}"""),
        new("settlement/paypal", "*/2 * * * *", "payments", ShopService.Payments, "/settlements/paypal",
            """{"currency":"USD","mode":"incremental"}""") { PastSeconds = 120, DoneWithinSeconds = 10 },
        new("orders/release-unpaid-stock", "@every 15s", "orders", ShopService.Orders, "/reservations/release",
            """{"unpaid_for_minutes":30}""") { PastSeconds = 30 },
        new("orders/close-delivered", "* * * * *", "orders", ShopService.Orders, "/close-delivered",
            """{"delivered_for_days":14}""") { PastSeconds = 300 },
        new("orders/archive", "15 4 1 * *", "orders", ShopService.Orders, "/archive", """{"older_than_months":24}"""),
        new("prices/follow-competitors", "* * * * *", "catalog", ShopService.Catalog, "/prices/competitors",
            """{"categories":["tea","coffee"],"max_change_percent":5}""") { PastSeconds = 60 },
        new("prices/flash-sale-start", "+4m", "catalog", ShopService.Catalog, "/prices/apply",
            """{"sale":"friday-tea","discount_percent":25}"""),
        new("prices/flash-sale-end", "+12m", "catalog", ShopService.Catalog, "/prices/apply",
            """{"sale":"friday-tea","discount_percent":0}"""),
        new("prices/exchange-rates", "5 * * * *", "catalog", ShopService.Catalog, "/prices/rates",
            """{"base":"EUR","into":["CNY","USD","GBP"]}"""),
        new("stock/sync-hangzhou", "@every 20s", "warehouse", ShopService.Warehouse, "/sync/hangzhou",
            """{"site":"HGH-2"}""") { PastSeconds = 40 },
        new("stock/sync-rotterdam", "@every 30s", "warehouse", ShopService.Warehouse, "/sync/rotterdam",
            """{"site":"RTM-1"}""") { PastSeconds = 60 },
        new("stock/reorder-suggestions", "0 6 * * 1-5", "warehouse", ShopService.Warehouse, "/reorder"),
        new("stock/count-cold-store", "0 22 * * 5", "warehouse", ShopService.Warehouse, "/count",
            """{"zone":"cold"}""") { IsPaused = true },
        new("reports/revenue-by-hour", "*/3 * * * *", "analytics", ShopService.Reports, "/revenue",
            """{"by":"hour"}""") { PastSeconds = 180, MaxAttempts = 1 },
        new("reports/daily-sales", "30 7 * * *", "analytics", ShopService.Reports, "/sales",
            """{"send_to":"sales@shop.example"}"""),
        new("reports/weekly-returns", "0 8 * * 1", "analytics", ShopService.Reports, "/returns"),
        new("reports/vat-return", "0 9 10 1,4,7,10 *", "finance", ShopService.Reports, "/vat", """{"country":"NL"}"""),
        new("mail/abandoned-carts", "@every 45s", "marketing", ShopService.Mail, "/campaigns/abandoned-carts",
            """{"after_minutes":60,"template":"still-thinking"}""") { PastSeconds = 90 },
        new("mail/delivery-updates", "@every 12s", "orders", ShopService.Mail, "/deliveries",
            """{"carriers":["sf-express","dhl"]}""") { PastSeconds = 24 },
        new("mail/newsletter", "0 10 * * 4", "marketing", ShopService.Mail, "/campaigns/newsletter",
            """{"segment":"tea-lovers"}"""),
        new("search/reindex-changed", "* * * * *", "catalog", ShopService.Search, "/reindex",
            """{"changed_within_minutes":2}""") { PastSeconds = 180 },
        new("search/rebuild", "0 1 * * 0", "catalog", ShopService.Search, "/rebuild"),
        .. Cities.Select(static (city, place) => new ShopTask(
            $"stores/{city}/report", $"30 {8 + (place % 12)} * * *", "analytics", ShopService.Reports, $"/{city}")),
    ];
}
