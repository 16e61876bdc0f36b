namespace XCron.Daemon.Tests.Api;

[WithAndWithoutType]
internal sealed class TaskWarningsTests
{
    private const string Ambiguous = "0 0 12 1-7 * MON";
    private const string Clear = "0 9 * * mon";

    private ApiHost _host = null!;

    [SetUp]
    public void SetUp() => _host = new ApiHost(state: ApiHost.NewState());

    [Test]
    public async Task Every_response_has_the_warning_and_the_log_has_it_once()
    {
        ApiAnswer[] answers =
        [
            await _host.PostAsync("/xcron/createTask", TaskOf("a", Ambiguous)),
            await _host.PostAsync("/xcron/createTask", TaskOf("a", Ambiguous)),
            await _host.PostAsync("/xcron/updateTask", """{"name":"a","jitter":1}"""),
            await _host.PostAsync("/xcron/updateTask", """{"name":"a","jitter":1}"""),
        ];

        Assert.That(answers.Select(WarningsOf), Has.All.Length.EqualTo(1));
        Assert.That(
            _host.Warned.Select(static task => task.ToString()),
            Is.EqualTo([answers[0].Data.GetProperty("task_id").GetString()]));
    }

    [Test]
    public async Task A_day_that_some_months_lack_is_warned_of_in_a_create_and_in_a_preview()
    {
        ApiAnswer[] answers =
        [
            await _host.PostAsync("/xcron/createTask", TaskOf("a", "0 9 31 * *")),
            await _host.GetAsync("/xcron/previewSchedule?format=0+9+31+*+*"),
        ];

        Assert.That(answers.Select(answer => WarningsOf(answer).Single()), Has.All.Contain("0 9 L * *"));
    }

    [Test]
    public async Task The_field_is_there_only_while_the_task_has_a_warning()
    {
        ApiAnswer[] answers =
        [
            await _host.PostAsync("/xcron/createTask", TaskOf("a", Clear)),
            await _host.PostAsync("/xcron/updateTask", $$"""{"name":"a","format":"{{Ambiguous}}"}"""),
            await _host.PostAsync("/xcron/updateTask", $$"""{"name":"a","format":"{{Clear}}"}"""),
        ];

        Assert.That(
            answers.Select(static answer => answer.Data.TryGetProperty("warnings", out _)),
            Is.EqualTo([false, true, false]));
        Assert.That(_host.Warned, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task Many_tasks_have_their_own_warnings_and_the_call_has_the_first_hundred()
    {
        var tasks = Enumerable.Range(0, 103).Select(static number => TaskOf($"t{number}", Ambiguous));

        var answer = await _host.PostAsync(
            "/xcron/createTasks", $$"""{"tasks":[{},{{TaskOf("a", Clear)}},{{string.Join(',', tasks)}}]}""");

        var warnings = WarningsOf(answer);
        var own = answer.Data.GetProperty("results")[2].GetProperty("warnings")[0].GetString();
        using (Assert.EnterMultipleScope())
        {
            Assert.That(warnings, Has.Length.EqualTo(101));
            Assert.That(warnings[1], Is.EqualTo($"tasks[2]: {own}"));
            Assert.That(warnings[^1], Is.EqualTo("Warnings that are not shown: 4."));
            Assert.That(_host.Warned, Has.Count.EqualTo(103).And.Unique);
        }
    }

    [Test]
    public async Task An_import_names_the_line_and_logs_only_tasks_that_it_creates()
    {
        var lines = $$"""
            {"task_id":"1","task":{{TaskOf("a", Clear)}} }
            {"task_id":"2","task":{{TaskOf("b", Ambiguous)}} }
            """;

        var tried = await _host.PostAsync("/xcron/import?paused=false&dry_run=true", lines);
        var imported = await _host.PostAsync("/xcron/import?paused=false", lines);
        await _host.PostAsync("/xcron/import?paused=false", lines);

        Assert.That(WarningsOf(imported), Is.EqualTo(WarningsOf(tried)).And.One.StartsWith("line 2: "));
        Assert.That(_host.Warned.Select(static task => task.Value), Is.EqualTo([2L]));
    }

    private static string TaskOf(string name, string format) =>
        $$"""{"type":1,"name":"{{name}}","format":"{{format}}","callback":{"url":"http://a.test"} }""";

    private static string?[] WarningsOf(ApiAnswer answer) =>
        [.. answer.Data.GetProperty("warnings").EnumerateArray().Select(static warning => warning.GetString())];
}
