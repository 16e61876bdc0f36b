using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Definitions;
using XCron.Daemon.Tests.Contract.Times;

namespace XCron.Daemon.Tests.Api;

/// <summary>What ordinary clients send has the same effect as its clean form.</summary>
internal sealed class AcceptedFormsTests
{
    private const string Create = "/xcron/createTask";
    private const string Meant = "1924300800";

    private const string Clean = """
        {"type":1,"format":"0 * * * *","name":"7","callback":{"url":"http://a.test","body":{"a":"é漢"}}}
        """;

    private static IEnumerable<string> OptionalFields =>
        from fields in (FieldGroup[])[TaskFields.Task, TaskFields.Callback.Group, TaskFields.Retry.Group]
        from one in fields.Create.Fields
        where !one.IsRequired
        select fields.Create.Prefix + one.Name;

    private static IEnumerable<string> TimeForms =>
        TimeParserTests.Forms.Select(static form => JsonSerializer.Serialize(form)).Concat([Meant, "1.9243008E9"]);

    [TestCase("""{"type":"2","format":"+1s"}""", """{"type":2,"format":"+1s"}""")]
    [TestCase("""{"type":1.0}""", "{}")]
    [TestCase("""{"type":2,"format":1924300800}""", """{"type":2,"format":"1924300800"}""")]
    [TestCase("""{"format":1.9243008005E9}""", """{"type":2,"format":"1924300800.500"}""")]
    [TestCase("""{"name":7}""", "{}")]
    [TestCase("""{"misfire":"FIRE_ALL","overlap":"Skip"}""", """{"misfire":"fire_all","overlap":"skip"}""")]
    [TestCase("""{"max_runs":"3","jitter":"1.5"}""", """{"max_runs":3,"jitter":1.5}""")]
    [TestCase("""{"max_runs":3.0,"jitter":"PT1M30S"}""", """{"max_runs":3,"jitter":90}""")]
    [TestCase("""{"deadline":"1h"}""", """{"deadline":3600}""")]
    [TestCase("""{"paused":"true","alert":"False"}""", """{"paused":true,"alert":false}""")]
    [TestCase("""{"tags":{"a":1,"b":true,"c":null}}""", """{"tags":{"a":"1","b":"true"}}""")]
    [TestCase("""{"callback":{"url":"http://a.test","method":"post"}}""", """{"callback":{"url":"http://a.test"}}""")]
    [TestCase(
        """{"callback":{"url":"http://a.test","method":"put","headers":{"A":5,"B":null}}}""",
        """{"callback":{"url":"http://a.test","method":"PUT","headers":{"A":"5"}}}""")]
    [TestCase("""{"timezone":"Asia/Shanghai","end_at":"2030-12-24 08:00:00"}""", """{"end_at":"1924300800"}""")]
    [TestCase(
        """{"end_at":"2030-12-24 09:00:00","format":"TZ=Asia/Tokyo @hourly"}""",
        """{"end_at":"1924300800","format":"TZ=Asia/Tokyo @hourly"}""")]
    [TestCase(
        """{"type":2,"format":"2030-12-24T08:00+08:00","timezone":"Asia/Shanghai"}""",
        """{"type":2,"format":"2030-12-24T08:00+08:00"}""")]
    public async Task A_value_in_another_form_gives_the_same_task(string form, string clean) =>
        Assert.That(await CommandAsync(Create, With(form)), Is.EqualTo(await CommandAsync(Create, With(clean))));

    [TestCaseSource(nameof(OptionalFields))]
    public async Task Null_in_a_create_means_that_the_field_is_absent(string path)
    {
        var (with, without) = (JsonNode.Parse(Clean)!, JsonNode.Parse(Clean)!);
        var parts = path.Split('.');
        Around(with)[parts[^1]] = null;
        Around(without).Remove(parts[^1]);

        Assert.That(
            await CommandAsync(Create, with.ToJsonString()),
            Is.EqualTo(await CommandAsync(Create, without.ToJsonString())));

        JsonObject Around(JsonNode task) => (parts.Length == 1 ? task : task[parts[0]] ??= new JsonObject()).AsObject();
    }

    [TestCase("pauseTask", """{"task_id":1001,"name":null}""", """{"task_id":"1001"}""")]
    [TestCase("deleteTask", """{"task_id":null,"name":7}""", """{"name":"7"}""")]
    [TestCase("runTask", """{"task_id":1001,"scheduled_time":null,"again":null}""", """{"task_id":"1001"}""")]
    [TestCase("runTask", """{"name":"7","scheduled_time":"-30m"}""", """{"name":"7","scheduled_time":"1924297200"}""")]
    [TestCase("runTask", """{"name":7,"scheduled_time":1.9e9}""", """{"name":"7","scheduled_time":"1900000000"}""")]
    [TestCase("updateTask", """{"task_id":1001,"paused":null,"jitter":"5"}""", """{"task_id":"1001","jitter":5}""")]
    [TestCase("updateTask", """{"task_id":null,"name":"7","jitter":5}""", """{"name":"7","jitter":5}""")]
    [TestCase("updateTask", """{"name":"7","end_at":"2030-12-24 08:00"}""", """{"name":"7","end_at":"1924300800"}""")]
    [TestCase("setQueue", """{"name":8,"max_concurrent":"2","paused":null}""", """{"name":"8","max_concurrent":2}""")]
    public async Task Other_calls_take_the_same_forms(string call, string form, string clean) => Assert.That(
        await CommandAsync($"/xcron/{call}", form), Is.EqualTo(await CommandAsync($"/xcron/{call}", clean)));

    [TestCaseSource(nameof(TimeForms))]
    public async Task Every_form_of_a_time_is_taken_wherever_a_time_is(string json)
    {
        var host = NewHost();
        var query = Uri.EscapeDataString(JsonNode.Parse(json)!.ToString());

        await host.PostAsync(Create, With($$"""{"type":2,"format":{{json}}}"""));
        var preview = await host.GetAsync($"/xcron/previewSchedule?format=@every+1s&count=1&after={query}");
        ApiAnswer[] others =
        [
            await host.GetAsync($"/xcron/listRuns?since={query}&until={query}"),
            await host.GetAsync($"/xcron/timeline?from=1924300000&to={query}&step=10"),
            await host.PostAsync("/xcron/runFailed", $$"""{"since":{{json}},"until":{{json}} }"""),
        ];

        using (Assert.EnterMultipleScope())
        {
            Assert.That(host.LastCreated().FirstDueMs, Is.EqualTo(TimeParserTests.MeantMs));
            Assert.That(preview.Data.GetProperty("times")[0].GetString(), Is.EqualTo("1924300801"));
            Assert.That(others.Select(static answer => answer.Code), Is.All.Zero);
            Assert.That(
                await CommandAsync(Create, With($$"""{"start_at":{{json}}}""")),
                Is.EqualTo(await CommandAsync(Create, With($$"""{"start_at":"{{Meant}}"}"""))));
        }
    }

    [TestCase("2030-12-24T08:00:00+08:00")]
    [TestCase("2030-12-24T08:00:00.000+0800")]
    [TestCase("2030-12-24T08:00+08:00[Asia/Shanghai]")]
    [TestCase("2030-12-24+08:00&timezone=Asia/Shanghai")]
    [TestCase("+30m")]
    public async Task A_plus_in_a_query_need_not_be_escaped(string after)
    {
        var preview = await NewHost().GetAsync($"/xcron/previewSchedule?format=@every+1s&count=1&after={after}");

        Assert.That(preview.Text, Does.Contain("\"1924300801\""));
    }

    [Test]
    public async Task A_create_with_times_from_now_can_be_repeated()
    {
        var host = NewHost();
        var body = With("""{"start_at":"PT1H","end_at":"+30d"}""");
        await host.PostAsync(Create, body);
        host.Time.NowMs += 2500;

        var again = await host.PostAsync(Create, body);
        var other = await host.PostAsync(Create, body.Replace("30d", "31d", StringComparison.Ordinal));

        Assert.That((again.Code, other.Code), Is.EqualTo((0, 1040)), again.Text);
    }

    [TestCase("format")]
    [TestCase("callback")]
    public async Task Null_for_what_an_update_cannot_reset_is_explained(string field)
    {
        var answer = await NewHost().PostAsync("/xcron/updateTask", $$"""{"name":"7","{{field}}":null}""");

        Assert.That((answer.Code, answer.Field), Is.EqualTo((1000, field)));
        Assert.That(answer.Message, Does.Contain("leave out"));
    }

    [Test]
    public async Task A_body_in_another_encoding_gives_the_same_task(
        [Values("utf-8", "utf-16", "utf-16BE")] string name, [Values] bool hasMark, [Values] bool isPacked)
    {
        var encoding = Encoding.GetEncoding(name);
        byte[] body = [.. hasMark ? encoding.GetPreamble() : [], .. encoding.GetBytes(Clean)];
        var (plain, host) = (NewHost(), NewHost());
        await plain.PostAsync(Create, Clean);
        var request = ApiHost.ChunkedRequest(Create, isPacked ? Packed(body) : body, 16);
        request.Request.ContentType = hasMark ? "application/json" : $"application/json; charset={name}";

        var answer = await host.SendAsync(isPacked ? AsGzip(request) : request);

        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(host.Replica.Proposed, Is.EqualTo(plain.Replica.Proposed));
    }

    [TestCase(0, 0)]
    [TestCase(1, 1041)]
    [TestCase(50_000_000, 1041)]
    public async Task A_packed_body_is_limited_by_its_size_after_unpacking(int moreBytes, int code)
    {
        var body = new byte[ApiSettings.DefaultMaxRequestBytes + moreBytes];
        body.AsSpan().Fill((byte)' ');
        Encoding.UTF8.GetBytes(Clean, body);

        var answer = await NewHost().SendAsync(AsGzip(ApiHost.Request("POST", Create, Packed(body))));

        Assert.That(answer.Code, Is.EqualTo(code), answer.Text);
    }

    [Test]
    public async Task A_body_that_cannot_be_unpacked_is_refused_with_its_cause()
    {
        var damaged = Packed(Encoding.UTF8.GetBytes(Clean));
        damaged[^6] ^= 1;
        var brotli = ApiHost.Request("POST", Create, [0x1B, 0x03]);
        brotli.Request.Headers.ContentEncoding = "br";

        var answers = await Task.WhenAll(
            NewHost().SendAsync(AsGzip(ApiHost.Request("POST", Create, damaged))),
            NewHost().SendAsync(brotli),
            NewHost().SendAsync(AsGzip(ApiHost.Request("POST", Create, damaged[..30]))));

        Assert.That(answers[0].Message, Does.Contain("gzip, but the body is damaged"));
        Assert.That(answers[1].Message, Is.EqualTo("Content-Encoding is br; must be gzip, or none"));
        Assert.That(answers[2].Message, Does.Contain("cut off"));
    }

    [Test]
    public async Task A_form_that_nothing_names_is_refused_with_what_names_it([Values] bool isPacked)
    {
        var body = isPacked ? Packed(Encoding.UTF8.GetBytes(Clean)) : Encoding.Unicode.GetBytes(Clean);

        var answer = await NewHost().SendAsync(ApiHost.Request("POST", Create, body));

        Assert.That(answer.Message, Does.Contain("Content-Encoding: gzip").And.Contain("byte order mark"));
    }

    private static DefaultHttpContext AsGzip(DefaultHttpContext context)
    {
        context.Request.Headers.ContentEncoding = "gzip";
        return context;
    }

    private static ApiHost NewHost()
    {
        var host = new RunningHost().Host;
        host.Time.NowMs = TimeParserTests.NowMs;
        return host;
    }

    /// <summary>The clean task with these fields in place of its own.</summary>
    private static string With(string fields)
    {
        var task = JsonNode.Parse(Clean)!;
        foreach (var (name, value) in JsonNode.Parse(fields)!.AsObject())
            task[name] = value?.DeepClone();
        return task.ToJsonString();
    }

    /// <summary>What the request writes to the log. For other calls than a create, the clean task exists.</summary>
    private static async Task<string> CommandAsync(string path, string body)
    {
        var host = NewHost();
        if (path != Create)
            await host.PostAsync(Create, Clean);
        var answer = await host.PostAsync(path, body);
        Assert.That(answer.Code, Is.Zero, answer.Text);
        return Convert.ToHexString(host.Replica.Proposed[^1]);
    }

    private static byte[] Packed(byte[] body)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Optimal))
            gzip.Write(body);
        return packed.ToArray();
    }
}
