using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.Text;

namespace XCron.Daemon.Tests.Api;

/// <summary>Where there is no memory for more tasks, what adds any or makes one larger is refused, and nothing else.
/// </summary>
[NonParallelizable]
internal sealed class ShortOfMemoryTests
{
    private const string Create =
        """{"type":2,"format":"+1h","name":"pay","callback":{"url":"http://a.test/x","body":{"a":1}}}""";

    private static readonly ApiError NoMemory =
        new(ApiCode.Overloaded, Wording.Same("no memory")) { MayBeRepeatedCreate = true };

    private ApiHost _host = null!;

    [SetUp]
    public async Task SetUp()
    {
        _host = new ApiHost(state: ApiHost.NewState());
        Assert.That((await _host.PostAsync("/xcron/createTask", Create)).Code, Is.Zero);
        _host.NoMemory = NoMemory;
    }

    [Test]
    public async Task What_is_new_is_refused_and_what_was_accepted_before_is_found()
    {
        var other = Create.Replace("\"pay\"", "\"other\"");

        var created = await _host.PostAsync("/xcron/createTask", other);
        var again = await _host.PostAsync("/xcron/createTask", Create);
        var batch = await _host.PostAsync("/xcron/createTasks", $$"""{"tasks":[{{other}},{{Create}}]}""");
        var import = await _host.PostAsync("/xcron/import?paused=false", $$"""{"task_id":"7","task":{{other}}}""");

        var results = batch.Data.GetProperty("results");
        using (Assert.EnterMultipleScope())
        {
            Assert.That((created.Code, created.Status), Is.EqualTo((1051, 429)));
            Assert.That(
                again.Data.GetRawText(),
                Is.EqualTo("""{"task_id":"1001","existing":true,"state":"scheduled"}"""));
            Assert.That(results[0].GetProperty("code").GetInt32(), Is.EqualTo(1051));
            Assert.That(results[1].GetProperty("task_id").GetString(), Is.EqualTo("1001"));
            Assert.That(import.Code, Is.EqualTo(1051));
            Assert.That(_host.Replica.Proposed, Has.Count.EqualTo(1));
        }
    }

    [Test]
    public async Task An_update_may_make_a_task_smaller_and_not_larger()
    {
        const string Larger = """{"name":"pay","callback":{"body":{"a":1000000}}}""";
        const string Smaller = """{"name":"pay","callback":{"body":{}}}""";

        Assert.That((await _host.PostAsync("/xcron/updateTask", Larger)).Code, Is.EqualTo(1051));
        Assert.That((await _host.PostAsync("/xcron/updateTask", Smaller)).Code, Is.Zero);
    }

    [Test]
    public async Task While_clients_use_all_their_memory_a_long_list_is_refused_but_created_tasks_are_confirmed()
    {
        const long All = long.MaxValue / 2;
        var task = """{"type":2,"format":"+1h","callback":{"url":"http://a.test/x"}}""";
        var wrong = $$"""{"type":"{{new string('x', 100)}}"}""";
        var tasks = string.Join(',', Enumerable.Repeat(task, 400).Concat(Enumerable.Repeat(wrong, 600)));
        (_host.NoMemory, _host.Replica.Gate) = (null, new TaskCompletionSource());
        var creating = _host.PostAsync("/xcron/createTasks", $$"""{"tasks":[{{tasks}}]}""");

        ClientMemory.Hold(All);
        _host.Replica.Gate.SetResult();
        var created = await creating;
        var listed = await _host.GetAsync("/xcron/listTasks?limit=1000");
        ClientMemory.Release(All);

        Assert.That(created.Text, Has.Length.GreaterThan(ClientMemory.UncountedBytes));
        Assert.That((created.Code, listed.Code), Is.EqualTo((0, 1051)));
    }

    [Test]
    public async Task A_task_can_be_run_by_hand_once_but_gets_no_further_open_runs()
    {
        const string First = """{"name":"pay","scheduled_time":"1700000000","extra":true}""";
        const string Second = """{"name":"pay","scheduled_time":"1700000001","extra":true}""";
        _host.NoMemory = null;
        await _host.PostAsync("/xcron/updateTask", """{"name":"pay","async":{"timeout":60}}""");
        _host.NoMemory = NoMemory;

        Assert.That((await _host.PostAsync("/xcron/runTask", First)).Code, Is.Zero);
        Assert.That((await _host.PostAsync("/xcron/runTask", First)).Code, Is.Zero);
        Assert.That((await _host.PostAsync("/xcron/runTask", Second)).Code, Is.EqualTo(1051));
    }

    [TestCase("pauseTask")]
    [TestCase("deleteTask")]
    public async Task All_else_goes_on(string call)
    {
        Assert.That((await _host.PostAsync($"/xcron/{call}", """{"name":"pay"}""")).Code, Is.Zero);
    }
}
