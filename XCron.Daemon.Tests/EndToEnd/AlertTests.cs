using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Three real daemons, a task that fails, and hooks of all five products.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class AlertTests : DaemonFixture
{
    private const string Token = "a0b1c2d3e4f5a6b7";
    private const string Secret = "SEC0123456789abcdef";
    private const string Work = "/work";

    private static readonly string[] Hooks = ["/hook", "/slack", "/dingtalk", "/feishu", "/wecom"];

    private static readonly byte[] SigningKey = [.. Enumerable.Range(1, 24).Select(static i => (byte)i)];

    private volatile bool _works;

    [SetUp]
    public async Task StartAsync()
    {
        Receiver.Answer = call => call.Path == Work && !_works ? HttpStatusCode.InternalServerError : HttpStatusCode.OK;
        Receiver.Text = static call => call.Path switch
        {
            "/dingtalk" or "/wecom" => """{"errcode":0,"errmsg":"ok"}""",
            "/feishu" => """{"code":0,"msg":"success","data":{}}""",
            "/slack" => "ok",
            _ => "",
        };
        string[] to =
        [
            $"{Receiver.Url}/hook?token={Token}", $"slack+{Receiver.Url}/slack?token={Token}",
            $"dingtalk+{Receiver.Url}/dingtalk?access_token={Token}&secret={Secret}",
            $"feishu+{Receiver.Url}/feishu?token={Token}&secret={Secret}",
            $"wecom+{Receiver.Url}/wecom?key={Token}",
        ];
        await Daemons.StartThreeAsync(_ =>
        [
            "--alerts.to", string.Join(',', to), "--alerts.console_url", "https://xcron.test", "--log.level", "trace",
            "--callback.signing_secrets", $"whsec_{Convert.ToBase64String(SigningKey)}",
        ]);
    }

    [Test]
    public async Task A_failing_task_is_told_once_though_the_node_that_saw_it_dies_and_once_that_it_succeeds_again()
    {
        var (id, owner) = await CreateFailingTaskOfTheNotifierAsync();
        await Eventually.HoldsAsync(
            async () => (await Daemons[0].GetAsync($"/xcron/queryTask?task_id={id}"))
                .GetProperty("data").GetProperty("fail_count").GetInt32() > 0,
            () => "the task did not fail");
        await owner.KillAsync();
        var alive = Daemons.All.First(daemon => daemon.IsRunning);

        await AllAreToldAsync("settle failed", alive);
        _works = true;
        await AllAreToldAsync("settle succeeds again", alive);

        // Half a minute after the kill; a repetition of what was told before would have come by then.
        await AllAreToldAsync("is down", alive);
        owner.Start();
        await AllAreToldAsync("is back", alive);
        var test = await alive.PostAsync("/xcron/testAlert", "{}");
        var list = await alive.GetAsync("/xcron/listAlerts");
        using (Assert.EnterMultipleScope())
        {
            foreach (var hook in Hooks)
            {
                Assert.That(CountOf(hook, "settle failed"), Is.EqualTo(1), hook);
                Assert.That(CountOf(hook, "settle succeeds again"), Is.EqualTo(1), hook);
                Assert.That(CountOf(hook, "is down"), Is.EqualTo(1), hook);
                Assert.That(CountOf(hook, "is back"), Is.EqualTo(1), hook);
                Assert.That(CountOf(hook, "a test message"), Is.EqualTo(1), hook);
            }

            Assert.That(
                test.GetProperty("data").GetProperty("results").EnumerateArray()
                    .Select(static result => result.GetProperty("status").GetString()),
                Is.EqualTo(Enumerable.Repeat("ok", Hooks.Length)), test.ToString());
            foreach (var call in Receiver.Callbacks.Where(static call => call.Path != Work))
                Assert.That(IsAccepted(call), $"{call.Path} would refuse {call.Body}");
            var messages = list.GetProperty("data").GetProperty("messages");
            Assert.That(messages.GetArrayLength(), Is.AtLeast(Hooks.Length), list.ToString());
            var said = $"{test}{list}{string.Concat(Daemons.All.Select(static daemon => daemon.Output))}";
            Assert.That(said, Does.Contain("(settle): run "), "the log says it too");
            Assert.That(said, Does.Not.Contain(Token).And.Not.Contain(Secret));
        }
    }

    /// <summary>Checks the form and the signature of a message as its product does.</summary>
    private static bool IsAccepted(Callback call)
    {
        var body = JsonDocument.Parse(call.Body).RootElement;
        string? Field(string name) => body.TryGetProperty(name, out var value) ? value.ToString() : null;
        static string Sign(byte[] key, string text) =>
            Convert.ToBase64String(HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(text)));

        return call.Query.Values.Contains(Token) && !call.Query.ContainsKey("secret") && call.Path switch
        {
            "/hook" => Field("incidents") is not null && call.Headers["webhook-signature"] == "v1," + Sign(
                SigningKey, $"{call.Headers["webhook-id"]}.{call.Headers["webhook-timestamp"]}.{call.Body}"),
            "/slack" => Field("text") is not null && Field("blocks") is not null,
            "/dingtalk" => Field("msgtype") == "markdown"
                && call.Query["sign"] == Sign(Encoding.UTF8.GetBytes(Secret), $"{call.Query["timestamp"]}\n{Secret}"),
            "/feishu" => Field("msg_type") == "post"
                && Field("sign") == Sign(Encoding.UTF8.GetBytes($"{Field("timestamp")}\n{Secret}"), ""),
            _ => Field("msgtype") == "markdown",
        };
    }

    /// <summary>The owner of the notifier's shard tells people: the worst case is that it runs the task too.</summary>
    private async Task<(string Id, DaemonProcess Owner)> CreateFailingTaskOfTheNotifierAsync()
    {
        var task = $$"""
            {"type":1,"format":"@every 2s","paused":true,"retry":{"max_attempts":1},
            "callback":{"url":"{{Receiver.Url}}{{Work}}"} }
            """;
        while (true)
        {
            var created = await Daemons[0].PostAsync("/xcron/createTask", task);
            var id = created.GetProperty("data").GetProperty("task_id").GetString()!;
            if (ShardId.Of(new TaskId(long.Parse(id, CultureInfo.InvariantCulture))) != Notifier.Shard)
                continue;

            var named = await Daemons[0].PostAsync("/xcron/updateTask", $$"""{"task_id":"{{id}}","name":"settle"}""");
            Assert.That(named.GetProperty("code").GetInt32(), Is.Zero, named.ToString());
            await Daemons[0].PostAsync("/xcron/resumeTask", """{"name":"settle"}""");
            var shown = await Daemons[0].GetAsync($"/xcron/queryTask?task_id={id}");
            var owner = shown.GetProperty("data").GetProperty("owner").GetString();
            return (id, Daemons.All.Single(daemon => daemon.Address == owner));
        }
    }

    /// <summary>Takes ten seconds, and for Feishu up to a minute more at full and half hours.</summary>
    private async Task AllAreToldAsync(string what, DaemonProcess alive)
    {
        var until = NowMs + 120_000;
        while (!Hooks.All(hook => CountOf(hook, what) > 0))
        {
            if (NowMs > until)
            {
                var told = Receiver.Callbacks.Where(static call => call.Path != Work)
                    .Select(static call => $"{call.Path} {call.Body}");
                Assert.Fail($"not all were told \"{what}\"; told was:\n{string.Join('\n', told)}\n{alive.Output}");
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System);
        }
    }

    /// <summary>In how many messages to this hook it stands.</summary>
    private int CountOf(string hook, string what) => Receiver.Callbacks
        .Where(call => call.Path == hook)
        .Count(call => TextOf(JsonDocument.Parse(call.Body).RootElement).Contains(what, StringComparison.Ordinal));

    private static string TextOf(JsonElement body) => body.ValueKind switch
    {
        JsonValueKind.Object => string.Join('\n', body.EnumerateObject().Select(static field => TextOf(field.Value))),
        JsonValueKind.Array => string.Join('\n', body.EnumerateArray().Select(TextOf)),
        _ => body.ToString(),
    };
}
