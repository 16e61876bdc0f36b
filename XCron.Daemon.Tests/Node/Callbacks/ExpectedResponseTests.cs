using System.Net.Sockets;
using System.Text;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Node.Callbacks;

[CancelAfter(20_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ExpectedResponseTests
{
    private const string Zero = """{"code":0}""";
    private const string NotJson = "the response is not JSON; expected the fields of expect";

    private readonly ManualClock _clock = new(1_800_000_000_000);

    [TestCase(Zero, """{"more":[1],"code":0}""", "")]
    [TestCase(Zero, """{"c\u006fde":0.0e3}""", "")]
    [TestCase(Zero, """{"code":500}""", "code is 500; expected 0")]
    [TestCase(Zero, """{"code":"0"}""", """code is "0"; expected 0""")]
    [TestCase(Zero, """{"Code":0}""", "code is missing; expected 0")]
    [TestCase(Zero, """{"code":"token-of-a-header"}""", """code is "***"; expected 0""")]
    [TestCase(Zero, "[0]", """the response is [0]; expected {"code":0}""")]
    [TestCase(Zero, "ok", NotJson)]
    [TestCase(Zero, "", NotJson)]
    [TestCase(Zero, """{"code":0""", NotJson)]
    [TestCase("""{"a":{"b":true}}""", """{"a":{"c":1,"b":true}}""", "")]
    [TestCase("""{"a":{"b":true}}""", """{"a":{"b":null}}""", "a.b is null; expected true")]
    [TestCase("""{"a":null}""", "{}", "a is missing; expected null")]
    [TestCase("""{"a":[1,2]}""", """{"a":[1,2,3]}""", "a is [1,2,3]; expected [1,2]")]
    [TestCase("""{"a":9007199254740993}""", """{"a":9007199254740992}""",
        "a is 9007199254740992; expected 9007199254740993")]
    public async Task A_2xx_is_a_success_only_with_the_expected_fields(
        string expect, string body, string error, CancellationToken token)
    {
        var answer = await AnswerAsync(expect, $"200 OK\r\nContent-Length: {body.Length}\r\n\r\n{body}", token);

        Assert.That(answer, Is.EqualTo(new CallbackAnswer
        {
            IsOk = error.Length == 0, HttpStatus = 200, Error = error, Text = error.Length == 0 ? "" : body,
        }));
    }

    [TestCase("OK", "Content-Length: 6\r\n\r\n\tOK \r\n", "")]
    [TestCase("库", "Content-Type: a/b; charset=gbk\r\n\r\n\u00BF\u00E2", "")]
    [TestCase("", "Content-Length: 0\r\n\r\n", "")]
    [TestCase("OK", "\r\nNOT OK", "the response is \"NOT OK\"; expected \"OK\"")]
    [TestCase("OK", "\r\nok", "the response is \"ok\"; expected \"OK\"")]
    [TestCase("OK", "\r\ntoken-of-a-header", "the response is \"***\"; expected \"OK\"")]
    [TestCase("OK", "Content-Length: 0\r\n\r\n", "the response is empty; expected \"OK\"")]
    [TestCase("OK", "Content-Length: 1\r\n\r\nO", "the response is \"O\"; expected \"OK\"")]
    public async Task A_text_must_be_the_whole_response(string text, string rest, string error, CancellationToken token)
    {
        var answer = await AnswerAsync($"\"{text}\"", $"200 OK\r\n{rest}", token);

        Assert.That((answer.IsOk, answer.Error, answer.IsFinal), Is.EqualTo((error.Length == 0, error, false)));
    }

    [TestCase("\r\nO", "is cut off")]
    [TestCase("Content-Length: 9\r\n\r\nOK", "is cut off")]
    [TestCase("Content-Encoding: zstd\r\n\r\n(\u00B5/\u00FD", "is compressed")]
    public async Task A_text_that_cannot_be_judged_ends_the_run(string rest, string why, CancellationToken token)
    {
        var answer = await AnswerAsync("\"OK\"", $"200 OK\r\n{rest}", token);

        Assert.That(answer.Error, Does.StartWith($"may have been sent: the response {why}"));
        Assert.That((answer.IsOk, answer.IsFinal), Is.EqualTo((false, true)));
    }

    [TestCase("200 OK\r\nContent-Type: a/b; charset=gbk\r\n\r\n{\"a\":\"\u00BF\u00E2\"}", "")]
    [TestCase("200 OK\r\n\r\n\u00EF\u00BB\u00BF{\"a\":\"\\u5E93\"}", "")]
    [TestCase("200 OK\r\n\r\n{\"a\":\"\\u5E93\",\"undeclared\":\"\u00BF\u00E2\"}", "")]
    [TestCase("204 No Content\r\n\r\n", NotJson)]
    [TestCase("500 Oops\r\n\r\n{\"a\":\"\\u5E93\"}", "HTTP 500")]
    public async Task The_status_and_the_charset_count_as_usual(string response, string error, CancellationToken token)
    {
        var answer = await AnswerAsync("""{"a":"库"}""", response, token);

        Assert.That((answer.Error, answer.IsFinal), Is.EqualTo((error, false)));
    }

    [TestCase("Content-Length: 99\r\n\r\n{\"code\":0}", "is cut off")]
    [TestCase("Transfer-Encoding: chunked\r\n\r\n2\r\n{\"\r\n", "is cut off")]
    [TestCase("\r\n{\"code\":", "is cut off")]
    [TestCase("Content-Encoding: gzip\r\n\r\nx", "is compressed")]
    [TestCase("Content-Encoding: X-Gzip\r\n\r\nnot packed", "is compressed")]
    [TestCase("Content-Encoding: br\r\n\r\n\u00FF\u00FF\u00FF", "is compressed")]
    [TestCase("Content-Encoding: ZSTD\r\n\r\n(\u00B5/\u00FD", "is compressed")]
    [TestCase("Content-Encoding: compress, gzip\r\n\r\nx", "is compressed")]
    [TestCase("\r\n{\"code\":1e99999999999}", "has a value that cannot be compared")]
    public async Task A_body_that_cannot_be_judged_ends_the_run(string rest, string why, CancellationToken token)
    {
        var answer = await AnswerAsync(Zero, $"200 OK\r\n{rest}", token);

        Assert.That(answer.Error, Does.StartWith($"may have been sent: the response {why}"));
        Assert.That((answer.IsOk, answer.IsFinal), Is.EqualTo((false, true)));
    }

    [Test]
    public async Task A_body_of_64_KiB_is_judged_and_a_longer_one_is_not(CancellationToken token)
    {
        var fits = await AnswerAsync(Zero, $"200 OK\r\n\r\n{Zero.PadLeft(ResponseBody.MaxBytes)}", token);
        var longer = await AnswerAsync(Zero, $"200 OK\r\n\r\n{Zero.PadLeft(ResponseBody.MaxBytes + 1)}", token);

        Assert.That((fits.IsOk, longer.IsFinal), Is.EqualTo((true, true)));
        Assert.That(longer.Error, Does.StartWith("may have been sent: the response has more than 65536 bytes"));
    }

    [TestCase("Content-Encoding: gzip", "gzip")]
    [TestCase("Content-Encoding: GZIP", "gzip")]
    [TestCase("content-encoding: x-gzip", "gzip")]
    [TestCase("Content-Encoding: Deflate", "deflate")]
    [TestCase("Content-Encoding: BR", "br")]
    [TestCase("Content-Encoding: identity, deflate ,, br", "deflate br")]
    [TestCase("Content-Encoding: br\r\nContent-Encoding: gzip", "br gzip")]
    [TestCase("Content-Encoding: br\r\nTransfer-Encoding: gzip", "br gzip")]
    [TestCase("Content-Encoding: Identity", "")]
    [TestCase("Content-Encoding: UTF-8", "")]
    [TestCase("Content-Encoding: binary", "")]
    public async Task A_body_is_judged_and_shown_as_it_was_before_its_codings(
        string headers, string formats, CancellationToken token)
    {
        var right = await AnswerAsync(Zero, $"200 OK\r\n{headers}\r\n\r\n{Pack(Zero, formats)}", token);
        var wrong = await AnswerAsync(Zero, $"200 OK\r\n{headers}\r\n\r\n{Pack("""{"code":7}""", formats)}", token);
        var failed = await AnswerAsync(Zero, $"500 Oops\r\n{headers}\r\n\r\n{Pack("no stock", formats)}", token);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(right, Is.EqualTo(new CallbackAnswer { IsOk = true, HttpStatus = 200 }));
            Assert.That((wrong.Error, wrong.IsFinal), Is.EqualTo(("code is 7; expected 0", false)));
            Assert.That(failed.Text, Is.EqualTo("no stock"));
        }
    }

    [TestCase(1_000_000, 0, "has more than 65536 bytes")]
    [TestCase(0, 14, "is cut off")]
    [TestCase(0, 4, "is cut off")]
    public async Task A_packed_body_that_is_too_large_or_incomplete_ends_the_run(
        int width, int lostBytes, string why, CancellationToken token)
    {
        var body = Pack(Zero.PadLeft(width), "gzip")[..^lostBytes];

        var answer = await AnswerAsync(
            Zero, $"200 OK\r\nContent-Encoding: gzip\r\nContent-Length: {body.Length}\r\n\r\n{body}", token);

        Assert.That(answer.Error, Does.StartWith($"may have been sent: the response {why}"));
        Assert.That(answer.IsFinal);
    }

    [TestCase(29_000, true)]
    [TestCase(30_000, false)]
    public async Task The_body_has_the_whole_timeout_to_come(long lateMs, bool isOk, CancellationToken token)
    {
        var answer = await AnswerAsync(
            Zero,
            async (stream, stop) =>
            {
                await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n"u8.ToArray(), stop);
                _clock.Advance(lateMs);
                if (isOk)
                    await stream.WriteAsync(Encoding.ASCII.GetBytes(Zero), stop);
            },
            token);

        Assert.That(answer.IsOk, Is.EqualTo(isOk), answer.Error);
    }

    /// <summary>Returns the packed bytes, one character for each.</summary>
    private static string Pack(string text, string codings) => Encoding.Latin1.GetString(
        codings.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Aggregate(Encoding.Latin1.GetBytes(text), ScriptedService.Pack));

    private Task<CallbackAnswer> AnswerAsync(string expect, string response, CancellationToken token) => AnswerAsync(
        expect, (stream, stop) => stream.WriteAsync(Encoding.Latin1.GetBytes($"HTTP/1.1 {response}"), stop).AsTask(),
        token);

    private async Task<CallbackAnswer> AnswerAsync(
        string expect, Func<NetworkStream, CancellationToken, Task> respond, CancellationToken token)
    {
        var options = new SenderOptions();
        using var sender = new CallbackSender(
            CallbackSender.CreateHandler(options, _clock, NullLogger.Instance), options, _clock, NullLogger.Instance);
        using var target = new RawTarget();
        var definition = Sample.OneShot(target.Url);
        definition.Expect = ByteString.CopyFromUtf8(expect);
        definition.Headers.Add(new Header { Name = "X-Key", Value = "token-of-a-header" });
        var record = TestRuns.TaskWith(TestRuns.Claimed(1, 1, 1));

        var serving = target.ServeAsync(2, respond, token);
        var answer = await sender.SendAsync(record, definition, "00-1-2-01", new(static () => true), token);
        await serving;
        return answer;
    }
}
