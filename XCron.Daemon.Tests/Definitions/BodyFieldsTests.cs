using System.Text;
using XCron.Daemon.Definitions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Tests.Api;

namespace XCron.Daemon.Tests.Definitions;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class BodyFieldsTests
{
    private const string Json = "application/json";
    private const string Plain = "text/plain; charset=utf-8";

    private readonly ApiHost _host = new(state: ApiHost.NewState());

    [TestCase("""{"body":[ 1.50, {} ]}""", "[ 1.50, {} ]", Json)]
    [TestCase("{\"body\":[\n]}", "[\n]", Json)]
    [TestCase("""{"text":"a=\"\\\u0000\r\n\u00e9😀"}""", "a=\"\\\0\r\né😀", Plain)]
    [TestCase("""{"text":""}""", "", Plain)]
    [TestCase("""{"text":"<a/>","headers":{"content-type":"text/xml"}}""", "<a/>", "text/xml")]
    public async Task It_is_sent_as_given_also_after_a_query_a_backup_or_an_export(
        string callback, string sent, string type)
    {
        await CreateAsync(_host, callback);
        var shown = (await _host.GetAsync("/xcron/queryTask?task_id=1001")).Data.GetProperty("callback");
        var hosts = new List<ApiHost> { _host, new(state: ApiHost.NewState()) };
        await hosts[1].PostAsync("/xcron/createTask", $$"""{"type":2,"format":"+1h","callback":{{shown}} }""");
        foreach (var path in (string[])["/xcron/export", "/xcron/backup"])
        {
            var saved = ApiHost.Request("GET", path);
            await _host.Endpoints.HandleAsync(saved);
            await saved.Response.CompleteAsync();
            hosts.Add(new ApiHost(state: ApiHost.NewState()));
            var answer = await hosts[^1].SendAsync(
                ApiHost.Request("POST", "/xcron/import?paused=false", ((MemoryStream)saved.Response.Body).ToArray()));
            Assert.That(answer.Code, Is.Zero, answer.Text);
        }

        Assert.That(await Task.WhenAll(hosts.Select(SentAsync)), Is.All.EqualTo((sent, type)));
    }

    [TestCase("""{"body":[1]}""", """{"text":"a"}""", "a", Plain)]
    [TestCase("""{"body":[1]}""", """{"text":"a","body":null}""", "a", Plain)]
    [TestCase("""{"body":[1]}""", """{"text":null}""", "[1]", Json)]
    [TestCase("""{"text":"a"}""", """{"body":[1],"text":null}""", "[1]", Json)]
    [TestCase("""{"text":"a"}""", """{"timeout":5}""", "a", Plain)]
    [TestCase("""{"text":"a"}""", """{"text":null}""", "{}", Json)]
    public async Task In_an_update_each_replaces_the_other(string before, string update, string sent, string type)
    {
        await CreateAsync(_host, before);

        var answer = await _host.PostAsync("/xcron/updateTask", $$"""{"task_id":"1001","callback":{{update}} }""");

        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(await SentAsync(_host), Is.EqualTo((sent, type)));
    }

    [TestCase("application/x-www-form-urlencoded; charset=utf-8", "\"body\":{}", true)]
    [TestCase("Multipart/Form-Data", "\"timeout\":1", true)]
    [TestCase("application/soap+xml", "\"body\":{}", true)]
    [TestCase("application/x-www-form-urlencoded", "\"text\":\"a=1\"", false)]
    [TestCase("application/cloudevents+json", "\"body\":{}", false)]
    [TestCase("", "\"body\":{}", false)]
    public async Task Json_under_another_content_type_gets_a_warning(string type, string field, bool warns)
    {
        var answer = await CreateAsync(_host, $$"""{"headers":{"A":"b","content-type":"{{type}}"},{{field}} }""");

        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(answer.Text.Contains("write it into callback.text", StringComparison.Ordinal), Is.EqualTo(warns));
    }

    [Test]
    public void An_import_cannot_store_what_could_not_be_sent(
        [Values("", "1", "{", "[] []", " \"a\"", "\"\\ud800\"")] string body) =>
        Assert.That(BodyField.WhyNotStorable(Encoding.UTF8.GetBytes(body)), Is.Not.Null);

    private static Task<ApiAnswer> CreateAsync(ApiHost host, string callback) => host.PostAsync(
        "/xcron/createTask", $$"""{"type":2,"format":"+1h","callback":{"url":"http://a.test",{{callback[1..]}} }""");

    private static async Task<(string Body, string Type)> SentAsync(ApiHost host)
    {
        var record = host.Parts.State.Tasks.Find(new TaskId(1001))! with
        {
            Run = new OpenRun { State = RunState.Claimed, Sequence = 1, ScheduledMs = 1, Attempt = 1 },
        };
        using var request = CallbackRequest.Build(
            record, EncodedDefinition.Decode(record.DefinitionBytes), 0, new SenderOptions(), "00-1-2-01");
        return (await request.Content!.ReadAsStringAsync(), $"{request.Content.Headers.NonValidated["Content-Type"]}");
    }
}
