using System.Net;
using System.Text;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Node.Callbacks;

/// <summary>What goes over the wire and how answers are judged, on the loopback.</summary>
[CancelAfter(20_000)]
internal sealed class CallbackSenderTests
{
    private const string TraceParent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    private const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

    private ManualClock _clock = null!;
    private CallbackSender _sender = null!;
    private RawTarget _target = null!;

    [SetUp]
    public void SetUp()
    {
        _clock = new ManualClock(1_581_823_755_999);
        _sender = Sender(new SenderOptions { UserAgent = "xcron/9.9.9" });
        _target = new RawTarget();
    }

    [TearDown]
    public void TearDown()
    {
        _sender.Dispose();
        _target.Dispose();
    }

    [Test]
    public void A_token_that_the_target_quotes_is_masked()
    {
        var definition = Sample.OneShot(_target.Url);
        definition.Headers.Add(new Header { Name = "Authorization", Value = "Bearer sk_live_123" });
        definition.Headers.Add(new Header { Name = "Content-Type", Value = "text/plain" });

        var text = FailureText.WithoutSecrets("Bearer token sk_live_123 may not send text/plain", definition);

        Assert.That(text, Is.EqualTo("Bearer token *** may not send text/plain"));
    }

    [TestCase(@"ab\/cdefg+hij is wrong", "*** is wrong")]
    [TestCase(@"ab/cdefg\u002Bhij is wrong", "*** is wrong")]
    [TestCase("ab%2Fcdefg%2Bhij is wrong", "*** is wrong")]
    [TestCase("it is not ab/cdefg+h", "it is not ***")]
    public void A_token_is_also_masked_if_it_is_escaped_or_cut(string response, string shown)
    {
        var definition = Sample.OneShot(_target.Url);
        definition.Headers.Add(new Header { Name = "Authorization", Value = "Bearer ab/cdefg+hij" });

        Assert.That(FailureText.WithoutSecrets(response, definition), Is.EqualTo(shown));
    }

    [Test]
    public async Task What_is_not_to_be_sent_any_more_when_it_is_connected_is_not_begun(CancellationToken token)
    {
        var bytes = 0;
        var accepted = _target.AcceptAsync(
            async (stream, stop) => bytes = await stream.ReadAsync(new byte[100], stop), token);

        // The right to send ends while the connection is made.
        var asked = 0;
        using var sender = Sender(new SenderOptions());
        var answer = await sender.SendAsync(
            Record(), Sample.OneShot(_target.Url), TraceParent, new(() => ++asked < 1), token);
        sender.Dispose();
        await accepted;

        Assert.That((answer.IsWithheld, asked, bytes), Is.EqualTo((true, 1, 0)));
    }

    [Test]
    public async Task The_request_is_what_the_contract_says_byte_for_byte(CancellationToken token)
    {
        const string Body = "{ \"b\": 1.50, \"a\":\"\\u00e9\" }";
        var definition = Sample.OneShot(_target.Url);
        definition.Name = "settle/night";
        definition.Body = ByteString.CopyFromUtf8(Body);
        definition.Headers.Add(new Header { Name = "Authorization", Value = "Bearer x" });

        var serving = _target.ServeAsync(Body.Length, Ok, token);
        var answer = await SendAsync(definition, token);

        var request = await serving;
        using (Assert.EnterMultipleScope())
        {
            Assert.That(answer, Is.EqualTo(new CallbackAnswer { IsOk = true, HttpStatus = 200 }));
            Assert.That(request, Is.EqualTo(
                "POST /hook?a=1 HTTP/1.1\r\n"
                + $"Host: 127.0.0.1:{_target.Port}\r\n"
                + "X-Xcron-Task-Id: 289057701458138645\r\n"
                + "X-Xcron-Task-Name: settle/night\r\n"
                + "X-Xcron-Run-Id: 289057701458138645-3\r\n"
                + "X-Xcron-Scheduled-Time: 1581823751.042\r\n"
                + "X-Xcron-Attempt: 2\r\n"
                + "webhook-id: 289057701458138645-3\r\n"
                + "webhook-timestamp: 1581823755\r\n"
                + "Authorization: Bearer x\r\n"
                + "User-Agent: xcron/9.9.9\r\n"
                + "Accept: */*\r\n"
                + $"traceparent: {TraceParent}\r\n"
                + "Content-Type: application/json\r\n"
                + $"Content-Length: {Body.Length}\r\n\r\n"
                + Body));
        }
    }

    private static IEnumerable<object[]> Bodies() =>
    [
        ["no stock\r\n\tleft"u8.ToArray(), "no stock\r\n\tleft"],
        ["库存不足"u8.ToArray(), "库存不足"],
        [Encoding.UTF8.GetBytes(new string('x', 5000)), new string('x', 1024)],
        [Encoding.UTF8.GetBytes(new string('库', 2000)), new string('库', 341)],
        [Encoding.UTF8.GetBytes("x" + string.Concat(Enumerable.Repeat("😀", 400))),
            "x" + string.Concat(Enumerable.Repeat("😀", 255))],
        ["null\0"u8.ToArray(), ""],
        ["\u001b[31mred"u8.ToArray(), ""],
        [(byte[])[0x1F, 0x8B, 8, 0, 0, 1], ""],
        [(byte[])[.. "caf"u8, 0xE9], ""],
        [(byte[])[0xFF], ""],
        [Array.Empty<byte>(), ""],
    ];

    [TestCaseSource(nameof(Bodies))]
    public async Task The_beginning_of_a_failed_answer_is_kept_if_it_is_text(
        byte[] body, string kept, CancellationToken token)
    {
        var answer = $"HTTP/1.1 503 Busy\r\nContent-Length: {body.Length}\r\n\r\n{Encoding.Latin1.GetString(body)}";

        var serving = _target.ServeAsync(2, answer, token);
        var failed = await SendAsync(Sample.OneShot(_target.Url), token);
        await serving;

        Assert.That(failed.Text, Is.EqualTo(kept));
    }

    [TestCase("text/plain; charset=GBK", "gbk", "库存不足")]
    [TestCase("text/plain;charset=\"gb2312\"", "gbk", "未知", Description = "these bytes are valid UTF-8 too")]
    [TestCase("text/plain; charset=Shift_JIS", "shift_jis", "在庫なし")]
    [TestCase("text/plain; charset=ISO-8859-1", "latin1", "café")]
    [TestCase("text/plain; charset=ISO-8859-1", "utf-8", "库存不足")]
    [TestCase("text/plain; charset=utf-16", "utf-16le", "库存 0")]
    [TestCase("text/plain; charset=nonsense", "utf-8", "库存不足")]
    [TestCase("text/xml; charset=GB18030", "gb18030", "<a>库存😀</a>")]
    public async Task A_failed_answer_is_read_in_its_charset(
        string type, string charset, string text, CancellationToken token)
    {
        var encoding = CodePagesEncodingProvider.Instance.GetEncoding(charset) ?? Encoding.GetEncoding(charset);
        var body = Encoding.Latin1.GetString(encoding.GetBytes(text));

        var answer = await AnswerAsync($"HTTP/1.0 500 Oops\r\nContent-Type: {type}\r\n\r\n{body}", token);

        Assert.That(answer.Text, Is.EqualTo(text));
    }

    [Test]
    public void A_character_that_is_cut_in_two_is_left_out() =>
        Assert.That(
            new ResponseBody { Bytes = (byte[])[0xBF, 0xE2, 0xB4], ContentType = "a/b;charset=gbk", WhyUnknown = "cut" }
                .Show(),
            Is.EqualTo("库"));

    [Test]
    public async Task A_location_shows_no_secret_of_the_request_and_is_cut(CancellationToken token)
    {
        var definition = Sample.OneShot($"{_target.Url}&token=in-the-query");
        definition.Headers.Add(new Header { Name = "Authorization", Value = "Bearer in-a-header" });
        var location = $"https://a.test/\e?token=in-the-query&b=in-a-header&{new string('c', 300)}=1";

        var serving = _target.ServeAsync(2, $"HTTP/1.0 301 Moved\r\nLocation: {location}\r\n\r\n", token);
        var answer = await SendAsync(definition, token);
        await serving;

        Assert.That(answer.Error, Does.Contain(@"https://a.test/\u001B?token=***&b=***&c").And.Length.EqualTo(256));
    }

    [Test]
    public async Task That_of_a_success_is_kept_for_a_test_alone(CancellationToken token)
    {
        const string Said = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\nConnection: close\r\n\r\ndone!";

        var serving = _target.ServeAsync(2, Said, token);
        var attempt = await SendAsync(Sample.OneShot(_target.Url), token);
        await serving;
        serving = _target.ServeAsync(2, Said, token);
        var test = await _sender.SendTestAsync(Record(), Sample.OneShot(_target.Url), TraceParent, token);
        await serving;

        Assert.That((attempt.Text, test.Text), Is.EqualTo(("", "done!")));
    }

    [Test]
    public async Task Without_a_body_an_empty_object_is_sent_and_without_a_name_no_name(CancellationToken token)
    {
        var serving = _target.ServeAsync(2, Ok, token);
        await SendAsync(Sample.OneShot(_target.Url), token);

        var request = await serving;
        using (Assert.EnterMultipleScope())
        {
            Assert.That(request, Does.EndWith("Content-Length: 2\r\n\r\n{}"));
            Assert.That(request, Does.Not.Contain("X-Xcron-Task-Name"));
        }
    }

    [Test]
    public async Task The_users_headers_take_the_place_of_ours(CancellationToken token)
    {
        var definition = Sample.OneShot(_target.Url);
        definition.Headers.Add(new Header { Name = "content-type", Value = "application/cloudevents+json" });
        definition.Headers.Add(new Header { Name = "user-agent", Value = "mine" });

        var serving = _target.ServeAsync(2, Ok, token);
        await SendAsync(definition, token);

        var request = await serving;
        using (Assert.EnterMultipleScope())
        {
            Assert.That(request, Does.Contain("application/cloudevents+json"));
            Assert.That(request, Does.Not.Contain("application/json\r\n"));
            Assert.That(request, Does.Contain(": mine\r\n"));
            Assert.That(request, Does.Not.Contain("xcron/9.9.9"));
        }
    }

    [Test]
    public async Task With_secrets_the_body_is_signed_by_each_as_Standard_Webhooks_has_it(CancellationToken token)
    {
        string[] texts = ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYX"];
        var secrets = texts.Select(text => SigningSecret.TryParse(text, out var secret) ? secret : null!).ToArray();
        using var sender = Sender(new SenderOptions { SigningSecrets = secrets });

        var serving = _target.ServeAsync(2, Ok, token);
        await sender.SendAsync(Record(), Sample.OneShot(_target.Url), TraceParent, new(static () => true), token);

        var signed = Encoding.UTF8.GetBytes("289057701458138645-3.1581823755.{}");
        var expected = texts.Select(text => Convert.ToBase64String(
            System.Security.Cryptography.HMACSHA256.HashData(Convert.FromBase64String(text[6..]), signed)));
        Assert.That(
            await serving, Does.Contain($"\r\nwebhook-signature: v1,{string.Join(" v1,", expected)}\r\n"));
    }

    [Test]
    public void The_dot_that_ends_a_name_is_for_the_resolver_alone()
    {
        using var request = CallbackRequest.Build(
            Record(), Sample.OneShot("http://api.example.com.:81/"), 0, new SenderOptions(), TraceParent);

        Assert.That(request.RequestUri!.IdnHost, Is.EqualTo("api.example.com."));
        Assert.That(request.Headers.Host, Is.EqualTo("api.example.com:81"));
    }

    [TestCase("HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n", 256, false)]
    [TestCase("HTTP/1.0 204 No Content\n\n", 256, false)]
    [TestCase("HTTP/1.|0 200 OK\r\n|Content-Length: 4\r\n\r|\ndo|ne", 256, false)]
    [TestCase("HTTP/1.0 200 OK\r\nContent-Length: 23\r\n\r\n\nConnection: keep-alive", 256, false)]
    [TestCase("HTTP/1.0 200 OK\r\nconnection: Keep-Alive\r\nContent-Length: 0\r\n\r\n", 256, true)]
    [TestCase("HTTP/1.|1 200 OK\r\nContent-Length: 0\r\n\r\n", 256, true)]
    [TestCase(Ok, -1, false, Description = "the request asks to close the connection")]
    public async Task A_connection_is_used_again_only_if_the_target_keeps_it_open(
        string pieces, int maxKept, bool isUsedAgain, CancellationToken token)
    {
        using var sender = Sender(new SenderOptions { MaxKeptConnections = maxKept });
        var nextBytes = -1;
        var serving = _target.ServeAsync(
            2,
            async (stream, stop) =>
            {
                stream.Socket.NoDelay = true;
                foreach (var piece in pieces.Split('|'))
                    await stream.WriteAsync(Encoding.Latin1.GetBytes(piece), stop);
                nextBytes = await stream.ReadAsync(new byte[1], stop);
            },
            token);
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(token);
        var definition = Sample.OneShot(_target.Url);

        var first = await sender.SendTestAsync(Record(), definition, TraceParent, token);
        var second = sender.SendTestAsync(Record(), definition, TraceParent, stopping.Token);
        await serving;
        await stopping.CancelAsync();
        await second;

        Assert.That((first.IsOk, nextBytes > 0), Is.EqualTo((true, isUsedAgain)));
    }

    [TestCase("/%7Ea/%e4%b8%ad?sig=%2f%41%7e+&a=[1]", null)]
    [TestCase("/a/%2E%2E/b/../c/.//d", null)]
    [TestCase("/a?", null)]
    [TestCase("", "/")]
    [TestCase("?a=/b#c", "/?a=/b")]
    [TestCase("/中😀?a={\"b\"}|100%", "/%E4%B8%AD%F0%9F%98%80?a=%7B%22b%22%7D%7C100%25")]
    public async Task A_url_is_sent_as_written_and_only_what_no_url_can_have_is_escaped(
        string written, string? sent, CancellationToken token)
    {
        var url = $"http://127.0.0.1:{_target.Port}{written}";

        var callback = _target.ServeAsync(2, "HTTP/1.0 200 OK\r\n\r\n", token);
        await SendAsync(Sample.OneShot(url), token);
        var alert = _target.ServeAsync(2, Ok, token);
        await _sender.SendAsync(new Notice(new Uri(url), "{}"u8.ToArray(), "id"), token);

        Assert.That(await Task.WhenAll(callback, alert), Is.All.StartWith($"POST {sent ?? written} HTTP/1.1\r\n"));
    }

    [Test]
    public void A_host_name_in_another_script_is_sent_in_ascii() =>
        Assert.That(WrittenUrl.Parse("HTTP://例子.test:81/%7e").IdnHost, Is.EqualTo("xn--fsqu00a.test"));

    [Test]
    public async Task A_get_has_no_body(CancellationToken token)
    {
        var definition = Sample.OneShot(_target.Url);
        definition.Method = "GET";

        var serving = _target.ServeAsync(0, Ok, token);
        await SendAsync(definition, token);

        var request = await serving;
        using (Assert.EnterMultipleScope())
        {
            Assert.That(request, Does.StartWith("GET /hook?a=1 HTTP/1.1\r\n"));
            Assert.That(request, Does.Not.Contain("Content-").And.EndsWith("\r\n\r\n"));
        }
    }

    [TestCase("GET", null, "Cache-Control: no-cache")]
    [TestCase("GET", "max-age=60", "Cache-Control: max-age=60")]
    [TestCase("POST", null, "")]
    public async Task A_get_forbids_caches_unless_the_task_says_otherwise(
        string method, string? own, string expected, CancellationToken token)
    {
        var definition = Sample.OneShot(_target.Url);
        definition.Method = method;
        if (own is not null)
            definition.Headers.Add(new Header { Name = "cache-control", Value = own });

        var serving = _target.ServeAsync(method == "GET" ? 0 : 2, Ok, token);
        await SendAsync(definition, token);

        var lines = (await serving).Split("\r\n")
            .Where(static line => line.StartsWith("Cache-Control", StringComparison.OrdinalIgnoreCase));
        Assert.That(string.Concat(lines), Is.EqualTo(expected));
    }

    [TestCase("204 No Content", true, "")]
    [TestCase("500 Internal Server Error", false, "HTTP 500")]
    [TestCase("304 Not Modified", false, "HTTP 304; redirects are not followed")]
    [TestCase("302 Found\r\nLocation: /else", false, "HTTP 302; redirects are not followed (Location: /else)")]
    public async Task Only_2xx_is_success(string status, bool isOk, string error, CancellationToken token)
    {
        var answer = await AnswerAsync($"HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n", token);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(answer.IsOk, Is.EqualTo(isOk));
            Assert.That(answer.Error, Is.EqualTo(error));
            Assert.That(answer.IsFinal, Is.False);
        }
    }

    [Test]
    public async Task Gone_ends_the_attempts_and_says_so(CancellationToken token)
    {
        var answer = await AnswerAsync("HTTP/1.1 410 Gone\r\nContent-Length: 0\r\n\r\n", token);

        Assert.That(answer, Is.EqualTo(new CallbackAnswer
        {
            IsOk = false,
            HttpStatus = 410,
            Error = "HTTP 410",
            IsFinal = true,
            IsGone = true,
        }));
    }

    [Test]
    public async Task A_target_may_want_no_retry(CancellationToken token)
    {
        var answer = await AnswerAsync(
            "HTTP/1.1 500 Oops\r\nx-xcron-no-retry: True\r\nContent-Length: 0\r\n\r\n", token);

        Assert.That(answer.IsFinal, Is.True);
    }

    [TestCase("429 Slow", "120", 120_000)]
    [TestCase("503 Busy", "Sun, 16 Feb 2020 03:29:30 GMT", 14_001)]
    [TestCase("503 Busy", "Sun, 16 Feb 2020 00:00:00 GMT", 0)]
    [TestCase("503 Busy", "soon", 0)]
    [TestCase("500 Oops", "120", 0)]
    public async Task Retry_after_is_read_as_seconds_or_as_a_date(
        string status, string value, long expectedMs, CancellationToken token)
    {
        var answer = await AnswerAsync(
            $"HTTP/1.1 {status}\r\nRetry-After: {value}\r\nContent-Length: 0\r\n\r\n", token);

        Assert.That(answer.RetryAfterMs, Is.EqualTo(expectedMs));
    }

    [Test]
    public async Task A_silent_target_times_out(CancellationToken token)
    {
        var definition = Sample.OneShot(_target.Url);
        definition.TimeoutMs = 1500;
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var serving = _target.ServeAsync(
            2,
            (_, _) =>
            {
                _clock.Advance(1500);
                return release.Task;
            },
            token);

        var answer = await SendAsync(definition, token);

        release.SetResult();
        await serving;
        Assert.That(answer, Is.EqualTo(RawTarget.NoResponse("timed out after 1.5 s", "timeout")));
    }

    [Test]
    public async Task A_connection_that_is_closed_is_a_failure(CancellationToken token)
    {
        var answer = await AnswerAsync("", token);

        Assert.That(answer, Is.EqualTo(
            RawTarget.NoResponse("connection closed before the response", "response_ended")));
    }

    [Test]
    public async Task What_is_not_http_is_a_failure(CancellationToken token)
    {
        var answer = await AnswerAsync("220 mail.test ESMTP\r\n\r\n", token);

        Assert.That(answer.Error, Is.EqualTo("the response is not HTTP"));
    }

    [Test]
    public async Task Nobody_listening_is_a_refused_connection(CancellationToken token)
    {
        var url = _target.Url;
        _target.Dispose();

        var answer = await SendAsync(Sample.OneShot(url), token);

        Assert.That(answer.Error, Is.EqualTo("connection refused"));
    }

    [Test]
    public async Task A_port_that_keeps_refusing_is_tried_by_each_attempt(CancellationToken token)
    {
        var port = FreePorts.Take(1)[0];
        var task = Sample.OneShot($"http://127.0.0.1:{port}/");
        List<CallbackAnswer> refused = [];
        for (var attempt = 0; attempt < 20; attempt++)
            refused.Add(await SendAsync(task, token));

        using var target = new RawTarget(port);
        var sending = SendAsync(task, token);
        await target.AcceptAsync(static (_, _) => Task.CompletedTask, token); // the bare socket
        await target.ServeAsync(0, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", token);

        Assert.That(refused, Is.All.EqualTo(RawTarget.NoResponse("connection refused", "connection_error")));
        Assert.That((await sending).IsOk);
    }

    [TestCase("http://169.254.169.254/latest/meta-data", "address 169.254.169.254 is not allowed")]
    [TestCase("http://[::ffff:a9fe:a9fe]/", "address ::ffff:169.254.169.254 is not allowed")]
    public async Task A_forbidden_address_is_not_connected_to(string url, string error, CancellationToken token)
    {
        var answer = await SendAsync(Sample.OneShot(url), token);

        Assert.That(answer.Error, Is.EqualTo(error));
    }

    [Test]
    public async Task A_denied_network_is_not_connected_to_by_name_either(CancellationToken token)
    {
        using var sender = Sender(new SenderOptions
        {
            DeniedNetworks = [IPNetwork.Parse("127.0.0.0/8"), IPNetwork.Parse("::1/128")],
        });

        var answer = await sender.SendAsync(
            Record(), Sample.OneShot($"http://localhost:{_target.Port}/"), TraceParent, new(static () => true), token);

        Assert.That(answer.Error, Does.Match("^address (127.0.0.1|::1) is not allowed$"));
    }

    [Test]
    public async Task A_url_that_is_none_is_a_failure_and_no_defect(CancellationToken token)
    {
        var answer = await SendAsync(Sample.OneShot("ftp://target.test/"), token);

        Assert.That(answer.Error, Is.Not.Empty);
    }

    [Test]
    public async Task An_attempt_that_is_cut_off_by_a_stop_has_no_result(CancellationToken token)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(token);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var serving = _target.ServeAsync(
            2,
            (_, _) =>
            {
                stop.Cancel();
                return release.Task;
            },
            token);

        var answer = await SendAsync(Sample.OneShot(_target.Url), stop.Token);

        release.SetResult();
        await serving;
        Assert.That(answer.IsCutOff, Is.True);
    }

    [Test]
    public async Task A_malformed_header_does_not_hide_the_response(
        [Values(200, 500)] int status,
        [Values("no colon", "Two Words: a", ": a", "X-\u00E9: a\r\n more", "X: a\r\nHTTP/1.1 200 OK")]
        string line)
    {
        var answer = await AnswerAsync(
            $"HTTP/1.1 {status} X\r\n{line}\r\nContent-Length: 2\r\n\r\nno",
            TestContext.CurrentContext.CancellationToken);

        Assert.That((answer.IsOk, answer.Error), Is.EqualTo(status == 200 ? (true, "") : (false, "HTTP 500")));
    }

    private async Task<CallbackAnswer> AnswerAsync(string response, CancellationToken token)
    {
        var serving = _target.ServeAsync(2, response, token);
        var answer = await SendAsync(Sample.OneShot(_target.Url), token);
        await serving;
        return answer;
    }

    private Task<CallbackAnswer> SendAsync(TaskDefinition definition, CancellationToken token) =>
        _sender.SendAsync(Record(), definition, TraceParent, new(static () => true), token).AsTask();

    private CallbackSender Sender(SenderOptions options) =>
        new(
            CallbackSender.CreateHandler(options, _clock, NullLogger.Instance), options, _clock, NullLogger.Instance);

    private static TaskRecord Record() => new()
    {
        Id = new TaskId(289057701458138645),
        CreateTimeMs = 1,
        DefinitionBytes = [],
        Revision = 1,
        Phase = TaskPhase.Scheduled,
        Run = TestRuns.Claimed(3, 1_581_823_751_042, 2),
    };
}
