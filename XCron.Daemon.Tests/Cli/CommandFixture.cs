using System.Net;
using System.Text.Json;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

/// <summary>
/// One node with API keys for all tests of a class. Its service fails for the path /fail, and accepts a long job
/// for /job. The local zone of the shell is 8 hours ahead of UTC.
/// </summary>
internal abstract class CommandFixture
{
    protected const string Key = "the-key-of-the-operators-0123456789";
    protected const string TeamKey = "the-key-of-the-team-pay-0123456789";

    /// <summary>The service's response to /fail. It would clear a terminal and reverse the line.</summary>
    protected const string FailureText = "no\u009B2J money\u202E";

    private static readonly HttpClient Http = new() { DefaultRequestHeaders = { { "X-Api-Key", Key } } };

    protected InProcessNode Node { get; private set; } = null!;

    protected CallbackReceiver Receiver { get; private set; } = null!;

    protected FakeShell Pipe { get; private set; } = null!;

    protected FakeShell Terminal => Pipe with { Width = 80 };

    /// <summary>More arguments for the node.</summary>
    protected virtual string[] Settings => [];

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        Receiver = await CallbackReceiver.StartAsync();
        Receiver.Answer = static callback => callback.Path switch
        {
            "/fail" => HttpStatusCode.InternalServerError,
            "/timeout" => HttpStatusCode.GatewayTimeout,
            "/job" => HttpStatusCode.Accepted,
            _ => HttpStatusCode.OK,
        };
        Receiver.Text = static callback => callback.Path == "/fail" ? FailureText : "";
        var keys = $"admin:{ApiKeyHash.Hash(Key)},write:pay:{ApiKeyHash.Hash(TeamKey)}:pay/";
        Node = await InProcessNode.StartAsync(["--auth.api_keys", keys, "--default_timezone", "UTC", .. Settings]);
        Pipe = new FakeShell(Node.HttpAddress) { Variables = { ["XCRON_API_KEY"] = Key }, Time = new EasternTime() };
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        await Node.DisposeAsync();
        await Receiver.DisposeAsync();
    }

    /// <summary>A task that is due only on 29 February, and makes one attempt.</summary>
    /// <returns>Its id.</returns>
    protected async Task<string> CreateAsync(string name, string path = "/ok", string more = "")
    {
        var data = await PostAsync(
            "createTask",
            $$$"""
            {"type": 1, "name": "{{{name}}}", "format": "0 1 29 2 *", "retry": {"max_attempts": 1}, {{{more}}}
             "callback": {"url": "{{{Receiver.Url}}}{{{path}}}", "headers": {"Authorization": "secret-of-it"} } }
            """);
        return data.GetProperty("task_id").GetString()!;
    }

    protected async Task<JsonElement> PostAsync(string call, string body, bool isRefused = false)
    {
        using var content = new StringContent(body);
        using var response = await Http.PostAsync(new Uri($"{Pipe.Url}/xcron/{call}"), content);
        var text = await response.Content.ReadAsStringAsync();
        Assert.That(response.IsSuccessStatusCode, Is.EqualTo(!isRefused), text);
        return JsonElement.Parse(text).GetProperty("data");
    }

    private sealed class EasternTime : TimeProvider
    {
        public override TimeZoneInfo LocalTimeZone { get; } =
            TimeZoneInfo.CreateCustomTimeZone("East", TimeSpan.FromHours(8), null, null);
    }
}
