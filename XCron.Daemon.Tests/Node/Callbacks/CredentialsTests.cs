using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;
using XCron.Raft.Tests.Cluster;

namespace XCron.Daemon.Tests.Node.Callbacks;

/// <summary>Tokens for callbacks, with a token server and a service in memory.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[CancelAfter(30_000)]
internal sealed class CredentialsTests : IDisposable
{
    private const string Service = "https://billing.test/settle";
    private const string Other = "https://billing.test/other";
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
    private Func<string, string, int> _status = static (_, _) => 200;
    private string _life = "\"100\"";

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
        _status = static (_, _) => 401;
        var refused = await SendAsync();
        var next = SendAsync();
        await _time.TimerOf(TimeSpan.FromSeconds(1));
        _time.Advance(TimeSpan.FromSeconds(1));
        await next;

        Assert.That((refused.Error, refused.Text), Is.EqualTo(("HTTP 401", "you sent Bearer ***")));
        Assert.That(_shown, Is.EqualTo(["Bearer token-number-1", "Bearer token-number-2"]));
    }

    [Test]
    public async Task A_path_that_refuses_all_tokens_costs_few_and_a_revoked_one_is_still_replaced_at_once(
        [Values(401, 403)] int refusal, [Values] bool isAlwaysNew)
    {
        var revoked = "";
        _life = "86400";
        _status = (url, header) => header == revoked ? 401
            : url.StartsWith(Service, StringComparison.Ordinal) ? 200 : refusal;
        for (var step = 0; step < 360; step++)
        {
            await SendAfterAsync(5, isAlwaysNew ? $"{Other}/x{step}" : Other);
            await SendAfterAsync(5, $"{Service}/{step}");
        }

        var tokensInAnHour = _asked.Count;
        revoked = _shown.Last();
        CallbackAnswer[] answers = [await SendAfterAsync(1, $"{Service}/777"), await SendAfterAsync(1)];

        Assert.That((tokensInAnHour, answers[0].HttpStatus, answers[1].HttpStatus), Is.EqualTo((11, 401, 200)));
    }

    [Test]
    public async Task A_path_that_refuses_every_other_call_costs_a_token_a_minute()
    {
        _life = "86400";
        _status = (_, _) => _shown.Count % 2 == 0 ? 401 : 200;

        for (var step = 0; step < 600; step++)
            await SendAfterAsync(1);

        Assert.That(_asked, Has.Count.InRange(10, 17));
    }

    [TestCase(1, 1)]
    [TestCase(2, 10)]
    [TestCase(200, 900)]
    public async Task A_permission_that_is_granted_after_a_403_takes_effect(int refusals, int seconds)
    {
        _life = "86400";
        _status = static (_, _) => 403;
        for (var step = 0; step < refusals; step++)
            await SendAfterAsync(60);

        var old = _shown.Last();
        _status = (_, header) => header == old ? 403 : 200;

        Assert.That((await SendAfterAsync(seconds)).Error, Is.Empty);
    }

    [Test]
    public async Task Other_paths_keep_a_refused_token_while_the_token_server_fails()
    {
        _status = static (url, _) => url == Other ? 401 : 200;
        await SendAsync();
        await SendAsync(Other);
        var failed = new TaskCompletionSource<(int, string)>();
        _grant = (_, _) => failed.Task;

        var (refused, unknown) = (SendAfterAsync(1, Other), SendAsync($"{Service}/new"));
        var known = await SendAsync();
        failed.SetResult((500, ""));

        Assert.That(
            (known.Error, (await unknown).Error, (await refused).Error),
            Is.EqualTo(("", "", "no token from login.test: HTTP 500")));
    }

    [Test]
    public async Task Dropping_the_tokens_ends_the_backoff()
    {
        _status = static (_, _) => 403;
        for (var step = 0; step < 3; step++)
            await SendAfterAsync(1);

        _options.Accounts.DropTokens();
        await SendAsync();

        Assert.That(string.Concat(_shown.Select(static header => header[^1])), Is.EqualTo("1223"));
    }

    [TestCase("0", "123")]
    [TestCase("\"0\"", "123")]
    [TestCase("-1e99", "123")]
    [TestCase("0.5", "123")]
    [TestCase("null", "112")]
    [TestCase("\"NaN\"", "112")]
    [TestCase("1e999", "111")]
    public async Task A_token_is_kept_no_longer_than_its_server_says(string life, string tokens)
    {
        _life = life;

        foreach (var seconds in (int[])[0, 1, 300])
            await SendAfterAsync(seconds);

        Assert.That(string.Concat(_shown.Select(static header => header[^1])), Is.EqualTo(tokens));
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

    [TestCase("pay/", 200, "^$")]
    [TestCase("pay/", 401, "^no token from login.test")]
    [TestCase("shop/", 200, "^no credentials")]
    public async Task A_probe_needs_the_token_too(string prefix, int status, string error)
    {
        _grant = (_, _) => Task.FromResult((status, Token()));

        var probing = _sender.ProbeAsync(new("https://billing.test", prefix, true), TimeSpan.FromHours(1), default);

        Assert.That(await probing, Does.Match(error));
    }

    public void Dispose() => _sender.Dispose();

    private string Token() => $$"""{"access_token": "token-number-{{_asked.Count}}", "expires_in": {{_life}} }""";

    private Task<CallbackAnswer> SendAfterAsync(int seconds, string url = Service)
    {
        _time.Advance(TimeSpan.FromSeconds(seconds));
        return SendAsync(url);
    }

    private Task<CallbackAnswer> SendAsync(
        string url = Service, string name = "pay/a", Action<TaskDefinition>? change = null)
    {
        var record = TestRuns.TaskWith(TestRuns.Claimed(1, 1, 1));
        var definition = new TaskDefinition { Url = url, Name = name, TimeoutMs = 20_000 };
        change?.Invoke(definition);
        return _sender.SendAsync(record, definition, "00-1-2-01", new(static () => true), CancellationToken.None)
            .AsTask();
    }

    private async Task<HttpResponseMessage> ServeAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var header = request.Headers.NonValidated.TryGetValues("Authorization", out var values) ? $"{values}" : "";
        if (request.RequestUri!.Host != "login.test")
        {
            _shown.Enqueue(header);
            var verdict = (HttpStatusCode)_status($"{request.RequestUri}", header);
            return new HttpResponseMessage(verdict) { Content = new StringContent($"you sent {header}") };
        }

        var asked = $"{header} {await request.Content!.ReadAsStringAsync(cancellationToken)}";
        _asked.Enqueue(asked);
        var (status, body) = await _grant(asked, cancellationToken);
        return new HttpResponseMessage((HttpStatusCode)status) { Content = new StringContent(body) };
    }
}
