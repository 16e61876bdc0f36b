using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Callbacks;
using XCron.Daemon.Firing;
using XCron.Daemon.Tests.Cluster;
using XCron.Daemon.Tests.Firing;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Callbacks;

/// <summary>Tokens for callbacks, with a token server and a service in memory.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[CancelAfter(30_000)]
internal sealed class CredentialsTests : IDisposable
{
    private const string Service = "https://billing.test/settle";
    private const string Secret = "s3cr3t+/ :=";

    private static readonly ServiceCredentials Pay = new(new Uri("https://billing.test"), "pay/")
    {
        Client = new OAuthClient(new Uri("https://login.test/token"), "xcron") { Secret = Secret, Scope = "a b" },
    };

    private readonly ManualTime _time = new();
    private readonly SenderOptions _options = new();
    private readonly CallbackSender _sender;
    private readonly ConcurrentQueue<string> _asked = new();
    private readonly ConcurrentQueue<string> _shown = new();
    private Func<string, CancellationToken, Task<(int Status, string Body)>> _grant;
    private HttpStatusCode _status = HttpStatusCode.OK;

    public CredentialsTests()
    {
        _grant = (_, _) => Task.FromResult((200, Token()));
        _options.Accounts.Replace([Pay], _options.Tls);
        _sender = new CallbackSender(new FakeTarget(ServeAsync), _options, _time, NullLogger.Instance);
    }

    [Test]
    public async Task All_callbacks_share_one_request_for_a_token()
    {
        var granted = new TaskCompletionSource<(int, string)>();
        _grant = (_, _) => granted.Task;
        Task[] calls = [.. Enumerable.Range(0, 50).Select(_ => SendAsync())];

        granted.SetResult((200, """{"access_token": "the-token", "token_type": "bearer"}"""));
        await Task.WhenAll(calls);

        var basic = Convert.ToBase64String(Encoding.UTF8.GetBytes("xcron:s3cr3t%2B%2F%20%3A%3D"));
        Assert.That(_asked, Is.EqualTo([$"Basic {basic} grant_type=client_credentials&scope=a+b"]));
        Assert.That(_shown, Has.Count.EqualTo(50).And.All.EqualTo("Bearer the-token"));
    }

    [TestCase("https://BILLING.test:443/x?y", "pay/a", true)]
    [TestCase(Service, "shop/a", false)]
    [TestCase(Service, "", false)]
    [TestCase("http://billing.test/", "pay/a", false)]
    [TestCase("https://billing.test:8443/", "pay/a", false)]
    [TestCase("https://billing.test.other.test/", "pay/a", false)]
    public async Task Only_its_origin_and_its_names_get_the_token(string url, string name, bool hasToken)
    {
        await SendAsync(url, name);

        Assert.That(_shown.Single(), Is.EqualTo(hasToken ? "Bearer token-number-1" : ""));
    }

    [Test]
    public async Task The_longest_prefix_wins_and_so_does_a_header_of_the_task()
    {
        _options.Accounts.Replace([Pay with { NamePrefix = "" }, Pay with { Client = null }], _options.Tls);

        await SendAsync();
        await SendAsync(name: "other", change: static task => task.Headers.Add(
            new Header { Name = "authorization", Value = "Own" }));

        Assert.That((string.Join('|', _shown), _asked.Count), Is.EqualTo(("|Own", 0)));
    }

    [Test]
    public async Task An_ageing_token_is_used_while_its_renewal_hangs_but_not_at_its_end()
    {
        await SendAsync();
        var renewed = new TaskCompletionSource<(int, string)>();
        _grant = (_, _) => renewed.Task;

        _time.Advance(TimeSpan.FromSeconds(85));
        await SendAsync();
        _time.Advance(TimeSpan.FromSeconds(6));
        var waiting = SendAsync();
        renewed.SetResult((200, """{"access_token": "next"}"""));
        await waiting;

        Assert.That(_shown, Is.EqualTo(["Bearer token-number-1", "Bearer token-number-1", "Bearer next"]));
        Assert.That(_asked, Has.Count.EqualTo(2));
    }

    [Test]
    public async Task A_401_drops_the_token_and_the_response_does_not_show_it()
    {
        _status = HttpStatusCode.Unauthorized;
        var refused = await SendAsync();
        var next = SendAsync();
        await _time.TimerOf(TimeSpan.FromSeconds(1));
        _time.Advance(TimeSpan.FromSeconds(1));
        await next;

        Assert.That((refused.Error, refused.Text), Is.EqualTo(("HTTP 401", "you sent Bearer ***")));
        Assert.That(_shown, Is.EqualTo(["Bearer token-number-1", "Bearer token-number-2"]));
    }

    [TestCase(500, "<html>", "HTTP 500")]
    [TestCase(403, """{"error": "no", "error_description": "s3cr3t+/ :=\r\nis old"}""", "HTTP 403: no: ***")]
    [TestCase(200, "[]", "the response has no access_token")]
    [TestCase(200, """{"access_token": "a\r\nb"}""", "its access_token cannot stand in a header")]
    [TestCase(200, """{"access_token": "a", "token_type": "DPoP"}""", "its token_type is not Bearer")]
    public async Task Without_a_token_nothing_is_sent_and_the_server_is_asked_once_a_second(
        int status, string body, string why)
    {
        _grant = (_, _) => Task.FromResult((status, body));

        CallbackAnswer[] answers = [await SendAsync(), await SendAsync()];
        _time.Advance(TimeSpan.FromSeconds(1));
        await SendAsync();

        Assert.That(answers.Select(static one => one.Error), Is.All.StartsWith($"no token from login.test: {why}"));
        Assert.That((_asked.Count, _shown.Count), Is.EqualTo((2, 0)));
    }

    [Test]
    public async Task A_server_that_wants_the_secret_in_the_form_gets_it_there_from_then_on()
    {
        _grant = (request, _) => Task.FromResult(request.Contains("client_secret=", StringComparison.Ordinal)
            ? (200, Token())
            : (401, """{"error": "invalid_client"}"""));

        await SendAsync();
        _time.Advance(TimeSpan.FromHours(1));
        await SendAsync();

        Assert.That(_shown, Is.EqualTo(["Bearer token-number-2", "Bearer token-number-3"]));
    }

    [Test]
    public async Task A_server_that_hangs_fails_the_attempt_and_its_tasks_are_a_target_of_their_own()
    {
        _grant = static (_, limit) => new TaskCompletionSource<(int, string)>().Task.WaitAsync(limit);
        var waiting = SendAsync(change: static task => task.TimeoutMs = 30_000);
        await _time.TimerOf(TimeSpan.FromSeconds(10));

        _time.Advance(TimeSpan.FromSeconds(10));

        Assert.That((await waiting).Error, Is.EqualTo("no token from login.test: timed out after 10 s"));
        Assert.That(TargetOf("pay/a"), Is.EqualTo(TargetOf("pay/b")).And.Not.EqualTo(TargetOf("shop/a")));

        TargetId TargetOf(string name) =>
            TargetId.Of(new TaskDefinition { Url = Service, Name = name }.ToByteArray(), _options.Accounts);
    }

    [Test]
    public async Task A_reload_keeps_the_token_of_an_entry_unless_that_has_changed()
    {
        await SendAsync();
        _options.Accounts.Replace([Pay with { NamePrefix = "x" }, Pay with { }], _options.Tls);
        await SendAsync();
        _options.Accounts.Replace([Pay with { Client = Pay.Client! with { Secret = "new" } }], _options.Tls);
        await SendAsync();

        Assert.That(string.Concat(_shown.Select(static header => header[^1])), Is.EqualTo("112"));
    }

    public void Dispose() => _sender.Dispose();

    private string Token() => $$"""{"access_token": "token-number-{{_asked.Count}}", "expires_in": "100"}""";

    private Task<CallbackAnswer> SendAsync(
        string url = Service, string name = "pay/a", Action<TaskDefinition>? change = null)
    {
        var record = TestRuns.TaskWith(TestRuns.Claimed(1, 1, 1));
        var definition = new TaskDefinition { Url = url, Name = name, TimeoutMs = 20_000 };
        change?.Invoke(definition);
        return _sender.SendAsync(record, definition, "00-1-2-01", static () => true, CancellationToken.None);
    }

    private async Task<HttpResponseMessage> ServeAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var header = request.Headers.NonValidated.TryGetValues("Authorization", out var values) ? $"{values}" : "";
        if (request.RequestUri!.Host != "login.test")
        {
            _shown.Enqueue(header);
            return new HttpResponseMessage(_status) { Content = new StringContent($"you sent {header}") };
        }

        var asked = $"{header} {await request.Content!.ReadAsStringAsync(cancellationToken)}";
        _asked.Enqueue(asked);
        var (status, body) = await _grant(asked, cancellationToken);
        return new HttpResponseMessage((HttpStatusCode)status) { Content = new StringContent(body) };
    }
}
