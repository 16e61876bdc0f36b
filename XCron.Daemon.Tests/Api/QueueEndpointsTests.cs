using System.Text.Json;

namespace XCron.Daemon.Tests.Api;

internal sealed class QueueEndpointsTests
{
    private const string Create = "/xcron/createTask";

    private ApiHost _host = null!;

    [SetUp]
    public void SetUp() => _host = new ApiHost(state: ApiHost.NewState());

    [Test]
    public async Task A_queue_is_made_changed_listed_and_deleted()
    {
        var made = await SetAsync("""{"name":"pay","max_per_second":2.5,"max_concurrent":3}""");
        var paused = await SetAsync("""{"name":"pay","paused":true,"max_concurrent":null}""");
        var listed = await _host.GetAsync("/xcron/listQueues");
        var deleted = await _host.PostAsync("/xcron/deleteQueue", """{"name":"pay"}""");
        var gone = await _host.PostAsync("/xcron/deleteQueue", """{"name":"pay"}""");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(made.Data.GetRawText(), Is.EqualTo(
                """{"name":"pay","max_concurrent":3,"max_per_second":2.5,"paused":false,"tasks":0,"waiting":0,""" +
                """
                "running":0,"failed":0}
                """));
            Assert.That(paused.Data.GetProperty("max_concurrent").ValueKind, Is.EqualTo(JsonValueKind.Null));
            Assert.That(
                listed.Data.GetProperty("queues").EnumerateArray().Select(queue => $"{queue.GetProperty("name")}"),
                Is.EqualTo(new[] { "default", "pay" }));
            Assert.That((deleted.Code, gone.Status, gone.Code), Is.EqualTo((0, 404, 1030)));
            Assert.That(gone.Message, Is.EqualTo("there is no queue named \"pay\""));
        }
    }

    [TestCase("""{"max_per_second":1}""", "field \"name\" is missing; must be 1 to 128 characters of A-Za-z0-9._:/-")]
    [TestCase("""{"name":"a b"}""", "name is \"a b\"; must be 1 to 128 characters of A-Za-z0-9._:/-")]
    [TestCase(
        """{"name":"default","paused":true}""",
        "name is \"default\", the queue of all tasks without a queue, which you cannot change; must be another "
        + "name")]
    [TestCase("""{"name":"a","max_per_second":0}""", "max_per_second is 0; must be a number, 0.01 to 1000000")]
    [TestCase("""{"name":"a","max_concurrent":0}""", "max_concurrent is 0; must be an integer, 1 to 1000000")]
    [TestCase("""{"name":"a","paused":0}""", "paused is 0; must be true or false")]
    public async Task A_wrong_queue_is_refused_by_field_value_and_what_is_right(string body, string message)
    {
        var answer = await SetAsync(body);

        Assert.That((answer.Code, answer.Message), Is.EqualTo((1000, message)));
    }

    [Test]
    public async Task A_task_has_the_queue_that_it_names_and_no_other()
    {
        await _host.PostAsync("/xcron/setQueue", """{"name":"pay"}""");
        var wrong = await _host.PostAsync(Create, Task("a", "pya"));
        var right = await _host.PostAsync(Create, Task("a", "pay"));
        await _host.PostAsync(Create, Task("b", "default"));
        var shown = await _host.GetAsync("/xcron/queryTask?name=a");
        var inPay = await _host.GetAsync("/xcron/listTasks?queue=pay");
        var inDefault = await _host.GetAsync("/xcron/listTasks?queue=default");
        var inUse = await _host.PostAsync("/xcron/deleteQueue", """{"name":"pay"}""");
        var moved = await _host.PostAsync("/xcron/updateTask", """{"name":"a","queue":null}""");
        var lost = await _host.PostAsync("/xcron/updateTask", """{"name":"a","queue":"pya"}""");

        using (Assert.EnterMultipleScope())
        {
            Assert.That((wrong.Code, right.Code, moved.Code), Is.EqualTo((1000, 0, 0)));
            Assert.That(wrong.Message, Does.StartWith("queue is \"pya\", which does not exist; create it"));
            Assert.That(lost.Message, Is.EqualTo(wrong.Message));
            Assert.That(shown.Data.GetProperty("queue").GetString(), Is.EqualTo("pay"));
            Assert.That(Names(inPay), Is.EqualTo(new[] { "a" }));
            Assert.That(Names(inDefault), Is.EqualTo(new[] { "b" }));
            Assert.That((inUse.Status, inUse.Code), Is.EqualTo((409, 1040)));
            Assert.That(inUse.Message, Does.StartWith("the queue \"pay\" still has 1 tasks"));
        }
    }

    [Test]
    public async Task Of_many_tasks_each_is_told_of_its_missing_queue()
    {
        var answer = await _host.PostAsync(
            "/xcron/createTasks", $$"""{"tasks":[{{Task("a", "pay")}},{{Task("b", "default")}}] }""");

        var results = answer.Data.GetProperty("results").EnumerateArray().ToArray();
        Assert.That(results.Select(result => result.GetProperty("code").GetInt32()), Is.EqualTo(new[] { 1000, 0 }));
        Assert.That(results[0].GetProperty("message").GetString(), Does.StartWith("queue is \"pay\""));
    }

    [Test]
    public async Task What_is_due_in_a_queue_is_waiting_until_it_is_claimed()
    {
        await _host.PostAsync("/xcron/setQueue", """{"name":"pay","paused":true}""");
        await _host.PostAsync(Create, Task("a", "pay").Replace("+1h", "+1s", StringComparison.Ordinal));
        var early = await _host.GetAsync("/xcron/queryTask?name=a");
        _host.Time.NowMs += 5000;

        var late = await _host.GetAsync("/xcron/queryTask?name=a");
        var listed = await _host.GetAsync("/xcron/listTasks?state=waiting");
        var runs = await _host.GetAsync("/xcron/listRuns?status=waiting&queue=pay");
        var others = await _host.GetAsync("/xcron/listRuns?status=waiting&queue=default");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(early.Data.GetProperty("state").GetString(), Is.EqualTo("scheduled"));
            Assert.That(late.Data.GetProperty("state").GetString(), Is.EqualTo("waiting"));
            Assert.That(Names(listed), Is.EqualTo(new[] { "a" }));
            Assert.That(
                runs.Data.GetProperty("runs").EnumerateArray().Single().GetProperty("status").GetString(),
                Is.EqualTo("waiting"));
            Assert.That(others.Data.GetProperty("runs").GetArrayLength(), Is.Zero);
        }
    }

    [Test]
    public async Task A_manual_run_that_waits_for_its_queue_is_waiting_and_not_running()
    {
        await _host.PostAsync("/xcron/setQueue", """{"name":"pay","paused":true}""");
        foreach (var name in (string[])["a", "b"])
        {
            await _host.PostAsync(Create, Task(name, "pay"));
            await _host.PostAsync("/xcron/runTask", $$"""{"name":"{{name}}","extra":true}""");
        }

        var task = await _host.GetAsync("/xcron/queryTask?name=a");
        var waitingTasks = await _host.GetAsync("/xcron/listTasks?state=waiting");
        var first = await _host.GetAsync("/xcron/listRuns?status=waiting&limit=1");
        var cursor = first.Data.GetProperty("next_cursor").GetString();
        var second = await _host.GetAsync($"/xcron/listRuns?status=waiting&limit=1&cursor={cursor}");
        var running = await _host.GetAsync("/xcron/listRuns?status=running");
        var queues = await _host.GetAsync("/xcron/listQueues");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(task.Data.GetProperty("state").GetString(), Is.EqualTo("waiting"));
            Assert.That(Names(waitingTasks), Is.EquivalentTo(new[] { "a", "b" }));
            Assert.That(RunsOf(first).Concat(RunsOf(second)), Is.EquivalentTo(new[] { "a waiting", "b waiting" }));
            Assert.That(second.Data.GetProperty("next_cursor").ValueKind, Is.EqualTo(JsonValueKind.Null));
            Assert.That(RunsOf(running), Is.Empty);
            Assert.That(
                queues.Data.GetProperty("queues").EnumerateArray().Select(queue => $"{queue.GetProperty("running")}"),
                Is.EqualTo(new[] { "0", "0" }));
        }
    }

    private Task<ApiAnswer> SetAsync(string body) => _host.PostAsync("/xcron/setQueue", body);

    private static string Task(string name, string queue) =>
        $$$"""{"type":2,"format":"+1h","name":"{{{name}}}","queue":"{{{queue}}}","callback":{"url":"http://a.test"}}""";

    private static IEnumerable<string> RunsOf(ApiAnswer answer) => answer.Data.GetProperty("runs").EnumerateArray()
        .Select(run => $"{run.GetProperty("name")} {run.GetProperty("status")}");

    private static IEnumerable<string?> Names(ApiAnswer answer) =>
        answer.Data.GetProperty("tasks").EnumerateArray().Select(task => task.GetProperty("name").GetString());
}
