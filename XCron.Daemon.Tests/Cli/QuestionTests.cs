using XCron.Daemon.Cli;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

/// <summary>A yes covers what was shown, whatever others do while the question is open.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class QuestionTests : SharedNode
{
    private const string Never = "0 0 9 1 1 * 2090";

    [Test]
    public async Task A_change_by_filter_leaves_tasks_that_are_new_replaced_or_edited(
        [Values("delete", "pause", "resume")] string verb)
    {
        var paused = $"\"paused\": {(verb == "resume" ? "true" : "false")},";
        foreach (var name in (string[])["shown", "edited", "replaced"])
            await CreateAsync($"{verb}/{name}", more: paused);

        var outcome = await YesAfter(async () =>
        {
            await CreateAsync($"{verb}/new", more: paused);
            await EditAsync($"{verb}/edited");
            await CallAsync("deleteTask", $$"""{"name": "{{verb}}/replaced"}""");
            await CreateAsync($"{verb}/replaced", more: paused);
        }).RunAsync(verb, "--prefix", $"{verb}/");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(outcome.Exit, Is.EqualTo(ExitCode.Failed));
        Assert.That(outcome.Output, Does.Contain("d 1 task"));
        Assert.That(outcome.Errors, Does.Contain($"{verb}/edited: the task was edited").And.Contain("alone: 2 tasks"));
        Assert.That(
            await NamesAsync($"name_prefix={verb}/&state={(verb == "resume" ? "paused" : "scheduled")}"),
            Is.EqualTo(new[] { $"{verb}/edited", $"{verb}/new", $"{verb}/replaced" }));
    }

    [Test]
    public async Task A_delete_by_name_leaves_tasks_that_are_replaced_or_edited()
    {
        string[] names = ["named/edited", "named/replaced", "named/shown"];
        foreach (var name in names)
            await CreateAsync(name);

        var outcome = await YesAfter(async () =>
        {
            await EditAsync("named/edited");
            await CallAsync("deleteTask", """{"name": "named/replaced"}""");
            await CreateAsync("named/replaced");
        }).RunAsync(["delete", .. names]);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((outcome.Exit, outcome.Output), Is.EqualTo((ExitCode.Failed, "Deleted named/shown.\n")));
        Assert.That(outcome.Errors, Does.Contain("named/edited: ").And.Contain("named/replaced: "));
        Assert.That(await NamesAsync("name_prefix=named/"), Is.EqualTo(names[..2]));
    }

    [Test]
    public async Task A_chain_is_deleted_in_any_order([Values("abc", "cab")] string order, [Values] bool asks)
    {
        var prefix = $"{order}{asks}/";
        await CreateAsync($"{prefix}a");
        await CreateAsync($"{prefix}b", $"@after {prefix}a");
        await CreateAsync($"{prefix}c", $"@after {prefix}b");
        string[] arguments = ["delete", .. order.Select(letter => prefix + letter)];

        await SucceedAsync(Shell with { Width = 80, Input = "y\n" }, asks ? arguments : [.. arguments, "--yes"]);

        Assert.That(await NamesAsync($"name_prefix={prefix}"), Is.Empty);
    }

    [Test]
    public async Task Apply_does_not_overwrite_an_edit_of_the_field_that_it_changes()
    {
        await CreateAsync("apply/a", more: """ "set": "apply", "title": "old", """);
        var file = Save("tasks.json", $$"""{"set": "apply", "tasks": [{{TaskOf("apply/a", Never, "")}}]}""");

        var outcome = await YesAfter(() => EditAsync("apply/a")).RunAsync("apply", file);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(outcome.Exit, Is.EqualTo(ExitCode.Failed));
        Assert.That(outcome.Errors, Does.Contain("the cluster has changed"));
        Assert.That((await CallAsync("queryTask?name=apply/a")).GetProperty("title").GetString(), Is.EqualTo("edited"));
    }

    [Test]
    public async Task A_second_run_today_is_named_while_a_no_still_prevents_it(
        [Values("update", "apply", "create")] string verb)
    {
        var name = $"twice/{verb}";
        var (_, zone) = await TodaysRun.CreateAsync(name, $"{Node.HttpAddress}/x", Node.CallAsync);
        var task = TaskOf(name, TodaysRun.Evening, $"\"timezone\": \"{zone}\",");
        string[] arguments = verb switch
        {
            "update" => [name, "--schedule", TodaysRun.Evening],
            "apply" => [Save("twice.json", $$"""{"set": "{{name}}", "tasks": [{{task}}]}""")],
            _ => [name, TodaysRun.Evening, $"{Node.HttpAddress}/x", "--timezone", zone, "--replace"],
        };

        var outcome = await (Shell with { Width = 500, Input = "n\n" }).RunAsync([verb, .. arguments]);

        Assert.That(outcome.Errors, Does.Contain("runs a second time").And.Contain("not confirmed"));
        Assert.That($"{await CallAsync($"queryTask?name={name}")}", Does.Not.Contain(TodaysRun.Evening));
    }

    [Test]
    public async Task An_edited_task_is_not_run()
    {
        await CreateAsync("run/a");

        var outcome = await YesAfter(() => EditAsync("run/a")).RunAsync("run", "run/a", "--at", "2024-02-29 09:00");

        Assert.That((outcome.Exit, outcome.Errors.Contains("the task was edited")), Is.EqualTo((1, true)));
        Assert.That((await CallAsync("listRuns?name=run/a")).GetProperty("runs").GetArrayLength(), Is.Zero);
    }

    [Test]
    public async Task An_edited_calendar_is_neither_replaced_nor_deleted([Values("load", "delete")] string verb)
    {
        await CallAsync("setCalendar", $$"""{"name": "{{verb}}"}""");
        string[] files = verb == "load" ? [Save("days.txt", "2090-05-01\n")] : [];
        var shell = YesAfter(() => CallAsync("setCalendar", $$"""{"name": "{{verb}}", "off": ["2090-10-02"]}"""));

        var outcome = await shell.RunAsync(["calendar", verb, verb, .. files]);

        AssertOutdated(outcome, $"the calendar {verb}");
        Assert.That(
            (await SucceedAsync(Shell, "calendar", "show", verb, "--json")).Json.GetProperty("off").ToString(),
            Is.EqualTo("""["2090-10-02"]"""));
    }

    [Test]
    public async Task Restore_writes_no_more_than_it_has_shown([Values] bool isFileRewritten)
    {
        var (prefix, path) = ($"restore{isFileRewritten}/", Path.Combine(Folder, "x.jsonl"));
        await CreateAsync($"{prefix}lost");
        await CreateAsync($"{prefix}there");
        await SucceedAsync(Shell, "backup", path);
        await CallAsync("deleteTask", $$"""{"name": "{{prefix}}lost"}""");

        var outcome = await YesAfter(isFileRewritten ? TouchAsync : DeleteAsync).RunAsync("restore", path);

        AssertOutdated(outcome, path);
        Assert.That(await NamesAsync($"name_prefix={prefix}"), Does.Not.Contain($"{prefix}lost"));

        Task DeleteAsync() => CallAsync("deleteTask", $$"""{"name": "{{prefix}}there"}""");

        Task TouchAsync()
        {
            File.SetLastWriteTimeUtc(path, File.GetLastWriteTimeUtc(path).AddMinutes(1));
            return Task.CompletedTask;
        }
    }

    private static void AssertOutdated(CommandOutcome outcome, string subject)
    {
        Assert.That(outcome.Exit, Is.EqualTo(ExitCode.Failed), outcome.Errors);
        Assert.That(outcome.Errors, Does.Contain($"{subject} has changed while the question was open"));
    }

    private FakeShell YesAfter(Func<Task> meanwhile) =>
        Shell with { Width = 500, Input = "y\n", Meanwhile = meanwhile };

    private string TaskOf(string name, string format, string more) =>
        $$"""{"name": "{{name}}", "format": "{{format}}", {{more}} "callback": {"url": "{{Node.HttpAddress}}/x"} }""";

    private async Task CreateAsync(string name, string format = Never, string more = "") =>
        await CallAsync("createTask", TaskOf(name, format, $"{more} \"type\": 1,"));

    private async Task EditAsync(string name) =>
        await CallAsync("updateTask", $$"""{"name": "{{name}}", "title": "edited"}""");

    private async Task<IEnumerable<string?>> NamesAsync(string query) =>
        (await CallAsync($"listTasks?order=name&{query}")).GetProperty("tasks").EnumerateArray()
            .Select(task => task.GetProperty("name").GetString());
}
