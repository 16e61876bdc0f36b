using System.Net.Sockets;
using System.Text.Json;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// An application that starts again and again during an upgrade, and each time sends the same apply and the same
/// creates to any node. Its tasks leave out all that has a default.
/// </summary>
internal sealed class StartingApplication(DaemonGroup daemons)
{
    private const string Callback = """ "callback": {"url": "http://127.0.0.1:9/"} """;

    private const string Apply = $$"""
        {"set": "app", "prune": true, "calendars": [{"name": "app/work"}], "tasks": [
          {"name": "app/nightly", "format": "0 1 29 2 *", {{Callback}} },
          {"name": "app/check", "format": "@after app/nightly", {{Callback}} },
          {"name": "app/long", "format": "0 2 29 2 *", "async": {"timeout": 60, "heartbeat": 9}, {{Callback}} },
          {"name": "app/payroll", "format": "0 9 25 5 *", "calendar": "app/work", "day_off": "skip", {{Callback}} },
          {"name": "app/quartz", "format": "quartz(0 0 9 ? 2 2-6)", "paused": true, {{Callback}} }]}
        """;

    private static readonly string[] Creates =
    [
        $$"""{"name": "app/report", "format": "0 3 29 2 *", {{Callback}} }""",
        $$"""{"name": "app/order", "format": "+24h", {{Callback}} }""",
    ];

    private static readonly string[] Names = ["nightly", "check", "long", "payroll", "quartz", "report", "order"];

    private string[] _runs = [];

    /// <summary>Call it while all nodes have the previous release.</summary>
    public async Task BeginAsync()
    {
        Assert.That(await StartAsync(daemons[0]));
        _runs = await ReadRunsAsync();
    }

    /// <summary>Returns how often it has started.</summary>
    public async Task<int> KeepStartingAsync(CancellationToken end)
    {
        var starts = 0;
        for (var turn = 0; !end.IsCancellationRequested; turn++)
        {
            starts += await StartAsync(daemons[turn % 3]) ? 1 : 0;
            await Task.Delay(TimeSpan.FromMilliseconds(200), TimeProvider.System, CancellationToken.None);
        }

        return starts;
    }

    /// <summary>After the switch, the tasks have their defaults, and none has been moved or renewed.</summary>
    public async Task FinishAsync()
    {
        Assert.That(await StartAsync(daemons[0]));
        using var _ = Assert.EnterMultipleScope();
        Assert.That(await ReadRunsAsync(), Is.EqualTo(_runs));
        Assert.That(await ShownAsync("nightly", "retry", "for"), Is.EqualTo("3600"));
        Assert.That(await ShownAsync("check", "callback", "timeout"), Is.EqualTo("600"));
        Assert.That(await ShownAsync("long", "async", "must_report"), Is.EqualTo("true"));
        Assert.That(await ShownAsync("report", "retry", "for"), Is.EqualTo("3600"));
        Assert.That(await ShownAsync("order", "callback", "timeout"), Is.EqualTo("30"));

        async Task<string> ShownAsync(string name, string group, string field) =>
            (await QueryAsync(name)).GetProperty(group).GetProperty(field).GetRawText();
    }

    /// <summary>False if the node is being upgraded or has no leader. Any other refusal fails the test.</summary>
    private static async Task<bool> StartAsync(DaemonProcess daemon)
    {
        foreach (var (call, body) in Creates.Select(static one => ("createTask", one)).Prepend(("apply", Apply)))
        {
            try
            {
                var answer = await daemon.PostAsync($"/xcron/{call}", body);
                var code = answer.GetProperty("code").GetInt32();
                Assert.That(code, Is.AnyOf(0, 1050), $"{answer}");
                if (code != 0)
                    return false;
            }
            catch (Exception gone) when (
                gone is HttpRequestException or SocketException or TaskCanceledException or JsonException)
            {
                return false;
            }
        }

        return true;
    }

    private async Task<string[]> ReadRunsAsync() =>
    [
        .. from task in await Task.WhenAll(Names.Select(QueryAsync))
           let next = task.TryGetProperty("next_run_time", out var time) ? $"{time}" : ""
           select $"{task.GetProperty("task_id")} {next}",
    ];

    private async Task<JsonElement> QueryAsync(string name) =>
        (await daemons[0].GetAsync($"/xcron/queryTask?name=app/{name}")).GetProperty("data");
}
