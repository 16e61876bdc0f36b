using XCron.Proto.Tasks;


namespace XCron.Daemon.Tests.Api;

/// <summary>A create may be repeated under its name for as long as its task is there, its time past or not.</summary>
[WithAndWithoutType]
internal sealed class RepeatedCreateTests
{
    private const string Path = "/xcron/createTask";
    private const string Callback = "\"callback\":{\"url\":\"http://a.test/x\",\"body\":{\"a\":1}}";
    private const string AtOnce = $$"""{"type":2,"format":"1800000001","name":"pay",{{Callback}}}""";

    private ApiHost _host = null!;

    [SetUp]
    public void SetUp() => _host = new ApiHost(state: ApiHost.NewState());

    [TestCase(AtOnce)]
    [TestCase($$"""{"type":1,"format":"1800000001","name":"pay",{{Callback}}}""")]
    [TestCase($$"""{"type":1,"format":"* * * * *","end_at":"1800000100","name":"pay",{{Callback}}}""")]
    [TestCase($$"""{"type":1,"format":"0 * * * *","end_at":"1800007199","name":"pay",{{Callback}}}""",
        Description = "no time of it is still to come, and its end is")]
    public async Task What_was_created_before_its_time_is_there_after_it(string create)
    {
        var first = await _host.PostAsync(Path, create);
        _host.Time.NowMs += 7_150_000;
        var again = await _host.PostAsync(Path, create);
        var batch = await _host.PostAsync("/xcron/createTasks", $$"""{"tasks":[{},{{create}},{{create}}]}""");

        var state = _host.LastDefinition().Type == TaskType.OneShot ? "waiting" : "scheduled";
        using (Assert.EnterMultipleScope())
        {
            Assert.That(first.Data.GetRawText(), Is.EqualTo("""{"task_id":"1001"}"""));
            Assert.That(
                again.Data.GetRawText(),
                Is.EqualTo($$"""{"task_id":"1001","existing":true,"state":"{{state}}"}"""));
            Assert.That(
                batch.Data.GetProperty("results").EnumerateArray().Skip(1).Select(result => result.GetRawText()),
                Is.All.EqualTo($$"""{"code":0,"task_id":"1001","existing":true,"state":"{{state}}"}"""));
            Assert.That(_host.Replica.Proposed, Has.Count.EqualTo(1), "nothing is written again");
        }
    }

    [Test]
    public async Task Members_in_another_order_and_a_spelt_out_POST_make_the_same_task()
    {
        const string First = """
            {"name":"n","type":2,"format":"1800000001","tags":{"a":"1","b":"2"},"callback":{"url":"http://a.test",
             "headers":{"x-b":"1","X-C":"2","X-a":"3"}}}
            """;
        const string Again = """
            {"callback":{"headers":{"X-a":"3","X-C":"2","x-b":"1"},"method":"POST","url":"http://a.test"},
             "tags":{"b":"2","a":"1"},"format":"1800000001","type":2,"name":"n"}
            """;
        string Line(string task) => $$"""{"task_id":"7","task":{{task.ReplaceLineEndings("")}} }""";

        var first = await _host.PostAsync(Path, First);
        var again = await _host.PostAsync(Path, Again);
        var batch = await _host.PostAsync("/xcron/createTasks", $$"""{"tasks":[{{Again}}]}""");
        _host.Time.NowMs += 60_000;
        var late = await _host.PostAsync(Path, Again);
        var other = new ApiHost(state: ApiHost.NewState());
        await other.PostAsync("/xcron/import?paused=false", Line(First));
        var import = await other.PostAsync("/xcron/import?paused=false", Line(Again));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(first.Code, Is.Zero, first.Text);
            Assert.That(again.Text, Does.Contain("\"existing\":true"));
            Assert.That(batch.Text, Does.Contain("\"existing\":true"));
            Assert.That(late.Text, Does.Contain("\"existing\":true"));
            Assert.That(import.Data.GetProperty("unchanged").GetInt32(), Is.EqualTo(1), import.Text);
        }
    }

    [Test]
    public async Task Headers_in_another_order_or_case_make_the_same_task()
    {
        var create = AtOnce.Replace("\"body\"", "\"headers\":{\"X-b\":\"1\",\"x-A\":\"2\"},\"body\"");
        var first = await _host.PostAsync(Path, create);
        var id = first.Data.GetProperty("task_id").GetString();
        var line = $$"""{"task_id":"{{id}}","task":{{create.Replace("x-A", "X-a")}} }""";

        var otherOrder = await _host.PostAsync(
            Path, create.Replace("\"X-b\":\"1\",\"x-A\":\"2\"", "\"x-A\":\"2\",\"X-b\":\"1\""));
        var otherCase = await _host.PostAsync(Path, create.Replace("X-b", "x-B"));
        var other = await _host.PostAsync(Path, create.Replace("X-b", "X-c"));
        var import = await _host.PostAsync("/xcron/import?paused=false", line);

        using (Assert.EnterMultipleScope())
        {
            foreach (var answer in new[] { otherOrder, otherCase })
                Assert.That(answer.Text, Does.Contain($"\"task_id\":\"{id}\",\"existing\":true"));
            Assert.That(other.Code, Is.EqualTo(1040));
            Assert.That(import.Data.GetProperty("unchanged").GetInt32(), Is.EqualTo(1), import.Text);
        }
    }

    [Test]
    public async Task Another_content_another_name_or_none_is_too_late()
    {
        await _host.PostAsync(Path, AtOnce);
        _host.Time.NowMs += 60_000;
        string[] creates =
        [
            AtOnce.Replace("/x", "/y"), AtOnce.Replace("1800000001", "1800000002"), AtOnce.Replace("pay", "bill"),
            AtOnce.Replace("\"name\":\"pay\",", ""),
        ];

        var answers = await Task.WhenAll(creates.Select(create => _host.PostAsync(Path, create)));
        var batch = await _host.PostAsync("/xcron/createTasks", $$"""{"tasks":[{{string.Join(',', creates)}}]}""");

        Assert.That(answers.Select(answer => answer.Code), Is.All.EqualTo(1002));
        Assert.That(
            batch.Data.GetProperty("results").EnumerateArray().Select(result => result.GetProperty("code").GetInt32()),
            Is.EqualTo((int[])[1002, 1002, 1002, 1002]));
    }

    [Test]
    public async Task A_name_whose_task_was_deleted_is_too_late()
    {
        await _host.PostAsync(Path, AtOnce);
        await _host.PostAsync("/xcron/deleteTask", """{"name":"pay"}""");
        _host.Time.NowMs += 60_000;

        Assert.That((await _host.PostAsync(Path, AtOnce)).Code, Is.EqualTo(1002));
    }

    [Test]
    public async Task Without_a_barrier_nobody_knows_and_the_request_is_to_be_made_again()
    {
        await _host.PostAsync(Path, AtOnce);
        _host.Time.NowMs += 60_000;
        _host.Replica.HasBarrier = false;

        var named = await _host.PostAsync(Path, AtOnce);
        var nameless = await _host.PostAsync(Path, AtOnce.Replace("\"name\":\"pay\",", ""));

        Assert.That((named.Code, nameless.Code), Is.EqualTo((1050, 1002)));
    }
}
