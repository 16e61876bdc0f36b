// The program of the three guides. Start it with: dotnet run --project docs/examples/csharp -- settlement
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Shop;
using XCron.Client;

var secret = Environment.GetEnvironmentVariable("WEBHOOK_SECRET");
if (args is not [("settlement" or "prices" or "orders") and var guide] || string.IsNullOrEmpty(secret))
{
    await Console.Error.WriteLineAsync(
        "Name a guide: settlement, prices or orders. Set WEBHOOK_SECRET to the secret with which xcron signs.");
    return 2;
}

var builder = WebApplication.CreateBuilder();
builder.Services.AddXCron(options => options.SigningSecrets = [secret]);
builder.Services.DeclareXCron(new() { Name = $"shop/{guide}", Queues = guide == "prices" ? [Prices.Queue] : [] });
var connection = new SqliteConnectionStringBuilder { DataSource = builder.Configuration["Database"] }.ToString();
if (guide == "orders")
{
    builder.Services.AddDbContext<Orders.Store>(options => options.UseSqlite(connection));
    builder.Services.AddXCronOutbox(_ => new SqliteConnection(connection));
}

var app = builder.Build();

// Only xcron can call the endpoints of this group.
var jobs = app.MapXCron("/xcron/jobs");
var db = new Database(app.Configuration["Database"]!);
if (guide == "settlement")
    new Settlement(db).Map(jobs);
else if (guide == "prices")
    new Prices(db).Map(app, jobs);
else
    Orders.Map(app, jobs);
await app.RunAsync();
return 0;
