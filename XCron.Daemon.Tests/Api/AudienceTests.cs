using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Contract;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api;

/// <summary>What an answer shows depends on who asks: their language, and what their key may do.</summary>
internal sealed class AudienceTests
{
    private const string Secret = "Bearer of-a-shop";

    private const string Create =
        $$$"""
        {"type":1,"format":"30 8 * * 1-5","name":"t",
         "callback":{"url":"http://a.test","headers":{"Authorization":"{{{Secret}}}"} } }
        """;

    private static readonly ApiKeys Keys = new([.. Enum.GetValues<ApiRole>().Except([ApiRole.None]).Select(
        static role => ApiKeyHash.TryParse($"{role.Name()}:{ApiKeyHash.Hash($"key of {role}")}", out var hash)
            ? hash
            : throw new InvalidOperationException($"No hash for {role}."))]);

    [TestCase(null, "At 08:30, Monday to Friday.")]
    [TestCase("de", "At 08:30, Monday to Friday.")]
    [TestCase("zh-CN,zh;q=0.9,en;q=0.8", "每周一至周五 08:30")]
    [TestCase("en-GB,zh;q=0.9", "At 08:30, Monday to Friday.")]
    [TestCase("fr, en;q=0.5, zh;q=0.7", "每周一至周五 08:30")]
    [TestCase("not a language;;q=x", "At 08:30, Monday to Friday.")]
    public async Task Schedules_are_described_in_the_language_that_the_client_prefers(string? accepted, string words)
    {
        var host = new ApiHost();
        await host.PostAsync("/xcron/createTask", Create);

        foreach (var path in (string[])["/xcron/queryTask?name=t", "/xcron/previewSchedule?format=30+8+*+*+1-5"])
        {
            var context = ApiHost.Request("GET", path);
            if (accepted is not null)
                context.Request.Headers.AcceptLanguage = accepted;

            var answer = await host.SendAsync(context);

            Assert.That(answer.Data.GetProperty("description").GetString(), Is.EqualTo(words), path);
        }
    }

    [TestCase("read", false)]
    [TestCase("operate", false)]
    [TestCase("write", true)]
    [TestCase("admin", true)]
    public async Task Headers_of_callbacks_are_shown_to_those_who_may_write_them(string role, bool isShown)
    {
        var host = new ApiHost(keys: Keys);
        await SendAsync(host, "POST", "/xcron/createTask", "admin", Create);

        var query = await SendAsync(host, "GET", "/xcron/queryTask?name=t", role);
        var list = await SendAsync(host, "GET", "/xcron/listTasks", role);

        foreach (var answer in (ApiAnswer[])[query, list])
        {
            Assert.That(answer.Code, Is.Zero, answer.Text);
            Assert.That(answer.Text, Does.Contain($"{{\"Authorization\":\"{(isShown ? Secret : "***")}\"}}"));
        }
    }

    [Test]
    public async Task An_export_has_the_headers_since_a_backup_without_them_would_be_none_so_it_needs_the_role_write()
    {
        var host = new ApiHost(keys: Keys);

        var answer = await SendAsync(host, "GET", "/xcron/export", "read");

        Assert.That(answer.Code, Is.EqualTo(1061));
        Assert.That(answer.Message, Does.Contain("needs the role write"));
    }

    [TestCase("read")]
    [TestCase("write")]
    [TestCase("admin")]
    public async Task Who_asks_is_told_what_their_key_may_do(string role)
    {
        var answer = await SendAsync(new ApiHost(keys: Keys), "GET", "/xcron/whoami", role);

        Assert.That(
            answer.Data.GetRawText(),
            Is.EqualTo($$"""{"role":"{{role}}","keys":true,"cluster_id":"{{FixedCluster.Id}}"}"""));
    }

    [Test]
    public async Task Without_keys_everybody_may_do_everything()
    {
        var answer = await new ApiHost().GetAsync("/xcron/whoami");

        Assert.That(
            answer.Data.GetRawText(),
            Is.EqualTo($$"""{"role":"admin","keys":false,"cluster_id":"{{FixedCluster.Id}}"}"""));
    }

    [Test]
    public async Task A_test_callback_is_sent_as_it_was_given_and_says_what_came_back()
    {
        TaskDefinition? sent = null;
        var host = new ApiHost();
        var sender = host.Parts.Sender with
        {
            TestCallback = (definition, _) =>
            {
                sent = definition;
                return Task.FromResult(
                    new CallbackTest(false, 503, "HTTP 503", TimeSpan.FromMilliseconds(1250), "no \"stock\""));
            },
        };
        var endpoints = new ApiEndpoints(host.Parts with { Sender = sender });
        var context = ApiHost.Request("POST", "/xcron/testCallback", """
            {"callback":{"url":"http://a.test/x","method":"PUT","body":{"a": 1},"headers":{"X-A":"b"},"timeout":90}}
            """);

        await endpoints.HandleAsync(context);

        var answer = await ApiHost.ReadAsync(context);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(answer.Data.GetRawText(), Is.EqualTo("""
                {"status":"failed","http_status":503,"error":"HTTP 503","duration":1.25,"answer":"no \"stock\""}
                """));
            Assert.That(sent!.Url, Is.EqualTo("http://a.test/x"));
            Assert.That((sent.Method, sent.Body.ToStringUtf8()), Is.EqualTo(("PUT", """{"a": 1}""")));
            Assert.That(sent.Headers.Single().Value, Is.EqualTo("b"));
            Assert.That(sent.TimeoutMs, Is.EqualTo(30_000), "no longer than that");
            Assert.That(host.Replica.Proposed, Is.Empty);
        }
    }

    [TestCase("{}", 1000, "field \"callback\" is missing")]
    [TestCase("""{"callback":{}}""", 1003, "callback.url")]
    [TestCase("""{"callback":{"url":"ftp://a"}}""", 1003, "must be an absolute http")]
    [TestCase("""{"callback":{"url":"http://169.254.169.254/"}}""", 1005, "is denied")]
    [TestCase("""{"callback":{"url":"http://a","timeout":0}}""", 1000, "callback.timeout is 0")]
    public async Task A_test_callback_is_judged_as_that_of_a_task(string body, int code, string inMessage)
    {
        var answer = await new ApiHost().PostAsync("/xcron/testCallback", body);

        Assert.That(answer.Code, Is.EqualTo(code));
        Assert.That(answer.Message, Does.Contain(inMessage));
    }

    private static Task<ApiAnswer> SendAsync(
        ApiHost host, string method, string path, string role, string? body = null)
    {
        var context = ApiHost.Request(method, path, body);
        context.Request.Headers["X-Api-Key"] = $"key of {char.ToUpperInvariant(role[0])}{role[1..]}";
        return host.SendAsync(context);
    }
}
