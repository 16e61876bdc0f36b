using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Api;

internal sealed class ChineseResponseTests
{
    private const string EnglishWords = "[a-z]+ [a-z]+";

    [TestCase("name", """{"name":"日结"}""")]
    [TestCase("title", """{"title":"a\nb"}""")]
    [TestCase("timezone", """{"timezone":"火星"}""")]
    [TestCase("retry.max_attempts", """{"retry":{"max_attempts":0}}""")]
    [TestCase("retry.max_backoff", """{"retry":{"min_backoff":9,"max_backoff":2}}""")]
    [TestCase("async.timeout", """{"async":{"heartbeat":5}}""")]
    [TestCase("done_within", """{"done_within":"五小时"}""")]
    [TestCase("in_order", """{"in_order":true}""")]
    [TestCase("needs", """{"in_order":true,"done_within":60,"needs":["x"]}""")]
    [TestCase("tags", """{"tags":{"a:b":"c"}}""")]
    [TestCase("tags", """{"tags":{"a":{}}}""")]
    [TestCase("retry", """{"retry":[]}""")]
    [TestCase("colour", """{"colour":1}""")]
    [TestCase("if_exists", """{"if_exists":"replace"}""")]
    [TestCase("renamed_from", """{"renamed_from":"x"}""")]
    [TestCase("in_order", """{"type":2,"format":"+1h","in_order":true}""")]
    [TestCase("queue", """{"queue":"x"}""")]
    [TestCase("calendar", """{"calendar":"x"}""")]
    [TestCase("end_at", """{"end_at":"1000000000"}""")]
    [TestCase("start_at", """{"start_at":"2030-02-30T08:00Z"}""")]
    [TestCase("format", """{"format":"61 * * * *"}""")]
    [TestCase("format", """{"format":"* *"}""")]
    [TestCase("format", """{"format":"0 0 30 2 *"}""")]
    [TestCase("format", """{"format":"@every 1y"}""")]
    [TestCase("format", """{"format":"@after x"}""")]
    [TestCase("format", """{"format":"0 1 * * *; x"}""")]
    [TestCase("format", """{"format":"0 0 0 ? * 2#1"}""")]
    [TestCase("format", """{"type":2,"format":"1000000000"}""")]
    [TestCase("callback.url", """{"callback":{"url":"ftp://x"}}""")]
    [TestCase("callback.headers", """{"callback":{"url":"http://shop.example","headers":{"Host":"x"}}}""")]
    public async Task A_refusal_names_its_field_and_is_chinese_only_on_request(string field, string options)
    {
        var (english, chinese) = (await CreateAsync(options, null), await CreateAsync(options, "zh-CN,en;q=0.5"));

        using (Assert.EnterMultipleScope())
        {
            Assert.That((chinese.Code, chinese.Reason), Is.EqualTo((english.Code, english.Reason)));
            Assert.That(english.Message, Does.Match(EnglishWords).And.Not.Contain("«"));
            Assert.That(chinese.Message, Does.Not.Match(EnglishWords));
            Assert.That((english.Field, chinese.Field), Is.EqualTo((field, field)));
            Assert.That(chinese.Envelope.GetProperty("form_message").GetString(), Does.Contain($"«{field}»"));
        }
    }

    [TestCase(null, "async has no heartbeat")]
    [TestCase("zh", "长任务没有设置心跳")]
    public async Task A_warning_is_in_the_language_of_the_request(string? language, string beginning)
    {
        var answer = await CreateAsync("""{"async":{"timeout":60}}""", language);

        Assert.That(answer.Data.GetProperty("warnings")[0].GetString(), Does.StartWith(beginning));
    }

    [TestCase("connection refused", "连接被拒绝")]
    [TestCase("HTTP 500", null)]
    public void A_stored_error_stays_english_and_has_its_translation_beside_it(string error, string? text)
    {
        var run = new RunResponse { RunId = null, ScheduledTime = new(1), Status = "failed", Error = error };
        using var stream = new MemoryStream();
        using var json = new Utf8JsonWriter(stream);

        ChineseJson.Write(json, new Envelope { Uuid = Guid.Empty, Code = 0, Data = run });

        var data = JsonNode.Parse(stream.ToArray())!["data"]!;
        Assert.That(((string?)data["error"], (string?)data["error_text"]), Is.EqualTo((error, text)));
    }

    private static Task<ApiAnswer> CreateAsync(string options, string? language)
    {
        var task = JsonNode.Parse(options)!;
        task["type"] ??= 1;
        task["format"] ??= "0 1 * * *";
        task["callback"] ??= new JsonObject { ["url"] = "http://shop.example/settle" };
        var context = ApiHost.Request("POST", "/xcron/createTask", task.ToJsonString());
        context.Request.Headers.AcceptLanguage = language;
        return new ApiHost(state: ApiHost.NewState()).SendAsync(context);
    }
}
