using System.Text.Json;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

/// <summary>The commands against a real node. Each test has its own prefix of names.</summary>
[Category("EndToEnd")]
internal sealed class CommandTests : CommandFixture
{
    private const string LongJob = """ "async": {"timeout": 600}, """;

    [Test]
    public async Task List_fits_a_terminal_and_is_whole_in_a_pipe()
    {
        const string Title = "每日结算与对账 💰 以及一个很长很长很长很长很长很长很长很长的标题";
        await CreateAsync("list/b", more: $$""" "title": "{{Title}}", """);
        await CreateAsync("list/a", more: """ "paused": true, """);

        var narrow = await Terminal.RunAsync("list", "--prefix", "list/");
        var piped = await Pipe.RunAsync("list", "--prefix", "list/");
        var limited = await Pipe.RunAsync("list", "--prefix", "list/", "--json", "-n", "1");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(narrow.Lines.Select(Cells.Count), Has.All.LessThanOrEqualTo(80));
        Assert.That(narrow.Lines[3], Does.Contain("每日结算").And.EndWith("…"));
        Assert.That(piped.Lines[1], Does.Match("^list/a +paused +- +- +0 1 29 2 \\* +UTC$"));
        Assert.That(piped.Lines[2], Does.Contain("-02-29 09:00:00").And.EndWith(Title));
        Assert.That(limited.Json.GetProperty("tasks").GetArrayLength(), Is.EqualTo(1));
        Assert.That(limited.Json.GetProperty("complete").GetBoolean(), Is.False);
    }

    [Test]
    public async Task A_pipe_gets_all_pages_and_a_terminal_says_that_there_is_more()
    {
        const int Count = 1002;
        foreach (var numbers in Enumerable.Range(0, Count).Chunk(501))
        {
            var tasks = numbers.Select(number =>
                $$$"""{"type":2,"format":"+9d","name":"many/{{{number}}}","callback":{"url":"{{{Receiver.Url}}}"}}""");
            await PostAsync("createTasks", $$"""{"tasks": [{{string.Join(',', tasks)}}]}""");
        }

        var json = await Pipe.RunAsync("list", "--prefix", "many/", "--json");
        var screen = await Terminal.RunAsync("list", "--family", "many/*");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(NamesOf(json), Has.Length.EqualTo(Count).And.Unique);
        Assert.That(screen.Lines, Has.Length.EqualTo(102));
        Assert.That(screen.Errors, Does.Contain("the first 100"));
    }

    [Test]
    public async Task Get_finds_a_task_by_id_or_name_hides_headers_and_suggests_a_name()
    {
        var id = await CreateAsync("get/settle", more: """ "title": "月末清算", "tags": {"team": "pay"}, """);
        await CreateAsync("4711");

        var byId = await Terminal.RunAsync("get", id);
        var byNumber = await Pipe.RunAsync("get", "4711", "--json");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(byId.Output, Does.Contain("get/settle").And.Contain("team:pay").And.Contain("01:00:00 +00:00"));
        Assert.That(byId.Output, Does.Contain("Authorization: ***").And.Not.Contain("secret-of"));
        Assert.That(byNumber.Json.GetProperty("name").GetString(), Is.EqualTo("4711"));
        foreach (var wrong in (string[])["get/setle", "月末清算"])
        {
            var outcome = await Pipe.RunAsync("get", wrong);
            Assert.That((outcome.Exit, outcome.Output), Is.EqualTo((1, "")));
            Assert.That(outcome.Errors, Does.Contain("did you mean \"get/settle\"?"));
        }
    }

    [Test]
    public async Task No_text_of_a_task_or_a_worker_reaches_the_terminal_as_a_control()
    {
        const string Hostile = @"a\u001b]0;x\u0007\u009b2J\u202e\u200f\u2028\r\nz";
        var id = await CreateAsync("evil/job", "/job", $$"""{{LongJob}} "tags": {"t": "\u009b2J\u202e"}, """);
        await CreateAsync("evil/fail", "/fail");
        using var waiting = Terminal.Start("run", "evil/job", "--wait");
        await ReportAsync(await TokenOfAsync(id), $$""" "status": "failed", "message": "{{Hostile}}" """);
        List<CommandOutcome> outcomes = [await waiting.EndAsync(), await Pipe.RunAsync("run", "evil/fail", "-w")];
        string[][] commands =
        [
            ["get", "evil/job"], ["get", "evil/fail"], ["runs", "evil/job"], ["list", "--prefix", "evil/"], ["status"],
            ["get", "\e[2J\u202E"], ["preview", "\e[2J\u009B"], ["\e[2J"],
        ];
        foreach (var command in commands)
            outcomes.AddRange(await Terminal.RunAsync(command), await Pipe.RunAsync([.. command, "--json"]));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(
            outcomes.Select(outcome => outcome.Output + outcome.Errors.Replace("\r\e[K", "", StringComparison.Ordinal)),
            Has.None.Match(@"[\p{Cc}\u200F\u2028\u202E-[\n]]"));
        Assert.That(outcomes[0].Output, Does.Contain("2J"));
        var task = (await Pipe.RunAsync("get", "evil/job", "--json")).Json;
        Assert.That(task.GetProperty("tags").GetProperty("t").GetString(), Is.EqualTo("\u009B2J\u202E"));
    }

    [Test]
    public async Task An_order_that_has_yet_to_run_is_run_only_with_extra_or_by_a_new_time()
    {
        await PostAsync(
            "createTask", $$$"""{"name": "early/1", "format": "+1h", "callback": {"url": "{{{Receiver.Url}}}/ok"}}""");

        var refused = await Pipe.RunAsync("run", "early/1");
        var extra = await Pipe.RunAsync("run", "early/1", "--extra", "--wait");
        var moved = await Pipe.RunAsync("update", "early/1", "--schedule", "+0s", "--yes");

        Assert.That(refused.Errors, Does.Contain("xcron update early/1 --schedule +0s"));
        Assert.That((extra.Exit, moved.Exit), Is.EqualTo((0, 0)), extra.Errors + moved.Errors);
    }

    [Test]
    public async Task Run_with_wait_exits_with_the_outcome_and_again_repeats_the_failed_run()
    {
        var id = await CreateAsync("again/settle", "/fail");

        var failed = await Pipe.RunAsync("run", "again/settle", "--wait", "--json");
        await PostAsync("updateTask", $$$"""{"task_id": "{{{id}}}", "callback": {"url": "{{{Receiver.Url}}}/ok"}}""");
        var repeated = await Pipe.RunAsync("run", "again/settle", "--again", "--wait", "--json");
        var nothingLeft = await Pipe.RunAsync("run", "again/settle", "--again");
        var ofSuccess = await Pipe.RunAsync("run", repeated.Json.GetProperty("run_id").GetString()!, "--again");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((failed.Exit, repeated.Exit, nothingLeft.Exit, ofSuccess.Exit), Is.EqualTo((1, 0, 1, 2)));
        Assert.That(
            repeated.Json.GetProperty("scheduled_time").GetString(),
            Is.EqualTo(failed.Json.GetProperty("scheduled_time").GetString()));
        Assert.That(ofSuccess.Errors, Does.Contain("has succeeded"));
        Assert.That(CallbacksOf(id), Has.Length.EqualTo(2));
    }

    [Test]
    public async Task Retry_keeps_the_run_id_and_makes_up_for_a_time_without_a_run()
    {
        var id = await CreateAsync("retry/settle", "/fail");
        var failed = await Pipe.RunAsync("run", "retry/settle", "--wait", "--json");
        await PostAsync("updateTask", $$$"""{"task_id": "{{{id}}}", "callback": {"url": "{{{Receiver.Url}}}/ok"}}""");

        var retried = await Pipe.RunAsync("retry", "retry/settle", "--wait", "--json");
        var nothingLeft = await Pipe.RunAsync("retry", "retry/settle");
        var madeUp = await Pipe.RunAsync("retry", "retry/settle", "--at", "2024-02-29 09:00", "--wait");
        var ofSuccess = await Pipe.RunAsync("retry", "retry/settle", "--at", "2024-02-29 09:00");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((retried.Exit, nothingLeft.Exit, madeUp.Exit), Is.EqualTo((0, 1, 0)));
        Assert.That(
            retried.Json.GetProperty("run_id").GetString(), Is.EqualTo(failed.Json.GetProperty("run_id").GetString()));
        Assert.That(ofSuccess.Output, Does.StartWith("Nothing was started"));
        Assert.That(CallbacksOf(id), Has.Length.EqualTo(3));
    }

    [Test]
    public async Task Again_asks_before_it_goes_back_to_an_older_failure()
    {
        var id = await CreateAsync("again/older", "/fail");
        await Pipe.RunAsync("run", "again/older", "--at", "2024-02-29 09:00", "--wait");
        await PostAsync("updateTask", $$$"""{"task_id": "{{{id}}}", "callback": {"url": "{{{Receiver.Url}}}/ok"}}""");
        await Pipe.RunAsync("run", "again/older", "--wait");

        var unasked = await Pipe.RunAsync("run", "again/older", "--again");
        var edit = $$"""{"task_id": "{{id}}", "title": "edited"}""";
        var outdated = await (Terminal with { Input = "y\n", Meanwhile = () => PostAsync("updateTask", edit) })
            .RunAsync("run", "again/older", "--again");
        var named = await Pipe.RunAsync("run", "again/older", "--again", "--at", "2024-02-29 09:00", "--wait");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((unasked.Exit, outdated.Exit, named.Exit), Is.EqualTo((2, 1, 0)));
        Assert.That(unasked.Errors, Does.Contain("There are later runs").And.Contain("2024-02-29 01:00:00 +00:00"));
        Assert.That(CallbacksOf(id), Has.Length.EqualTo(3));
    }

    [Test]
    public async Task A_time_is_made_up_for_once_and_one_that_was_not_due_needs_a_yes()
    {
        var id = await CreateAsync("at/settle");

        var wrongZone = await (Terminal with { Input = "\n" }).RunAsync("run", "at/settle", "--at", "2024-02-29 01:00");
        var first = await Pipe.RunAsync("run", "at/settle", "--at", "2024-02-29 09:00", "--wait");
        var second = await Pipe.RunAsync("run", "at/settle", "--at", "2024-02-29T01:00:00Z");
        var day = await Pipe.RunAsync("runs", "at/settle", "--since", "2024-02-29", "--until", "2024-03-01");
        var recent = await Pipe.RunAsync("runs", "at/settle", "--since", "2h");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((wrongZone.Exit, first.Exit, second.Exit), Is.EqualTo((1, 0, 0)));
        Assert.That(wrongZone.Errors, Does.Contain("was not due at 2024-02-28 17:00:00 +00:00"));
        Assert.That(second.Output, Does.StartWith("Nothing was started"));
        Assert.That(CallbacksOf(id).Select(callback => callback.RunId), Is.EqualTo(new[] { $"{id}-1709168400000" }));
        Assert.That(
            day.Lines[1], Does.StartWith("2024-02-29 01:00:00 +00:00  succeeded").And.Contain($"{id}-1709168400000"));
        Assert.That((recent.Output, recent.Errors), Is.EqualTo(("", "No run matches.\n")));
    }

    [Test]
    public async Task Runs_says_when_runs_were_forgotten()
    {
        await CreateAsync("forget/a", more: """ "keep_runs": 1, """);
        await Pipe.RunAsync("run", "forget/a", "--wait");
        await Pipe.RunAsync("run", "forget/a", "--wait");

        Assert.That((await Pipe.RunAsync("runs", "forget/a")).Errors, Does.Contain("may have taken place"));
    }

    [Test]
    public async Task Wait_shows_the_progress_of_a_long_job_as_a_bar_only_on_a_terminal()
    {
        var id = await CreateAsync("job/progress", "/job", LongJob);
        using var onTerminal = Terminal.Start("run", "job/progress", "--wait");
        var token = await TokenOfAsync(id);
        using var inPipe = Pipe.Start("run", CallbacksOf(id)[0].RunId, "--wait");

        await ReportAsync(token, """ "status": "running", "progress": 0.5, "message": "对账中" """);
        await UntilAsync(() => onTerminal.Errors, "[##########----------]  50%");
        await UntilAsync(() => inPipe.Errors, "50% 对账中\n");
        await ReportAsync(token, """ "status": "ok" """);
        var (shown, piped) = (await onTerminal.EndAsync(), await inPipe.EndAsync());

        using var _ = Assert.EnterMultipleScope();
        Assert.That((shown.Exit, piped.Exit), Is.EqualTo((0, 0)));
        Assert.That(shown.Errors, Does.EndWith("\r\e[K"), "the bar is erased");
        Assert.That(piped.Errors, Is.EqualTo("50% 对账中\n"));
    }

    [Test]
    public async Task Ctrl_C_leaves_a_run_alone_and_a_second_cancel_asks()
    {
        var id = await CreateAsync("job/cancel", "/job", LongJob);
        using var waiting = Pipe.Start("run", "job/cancel", "--wait");
        await ReportAsync(await TokenOfAsync(id), """ "status": "running" """);

        var interrupted = await waiting.InterruptAsync();
        var first = await Pipe.RunAsync("cancel", "job/cancel");
        var second = await Pipe.RunAsync("cancel", "job/cancel");
        var followed = await Pipe.RunAsync("run", CallbacksOf(id)[0].RunId, "--wait");
        var freed = await Pipe.RunAsync("cancel", "job/cancel", "--yes");
        var none = await Pipe.RunAsync("cancel", "job/cancel");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((interrupted.Exit, interrupted.Errors), Is.EqualTo((130, "")));
        Assert.That((first.Exit, second.Exit, followed.Exit, freed.Exit, none.Exit), Is.EqualTo((0, 2, 1, 0, 1)));
        Assert.That(followed.Output, Does.StartWith("cancelled"));
    }

    [Test]
    public async Task Named_tasks_change_only_if_all_exist_and_a_delete_asks()
    {
        await CreateAsync("named/a");
        await CreateAsync("named/b");

        var misspelt = await Pipe.RunAsync("pause", "named/b", "named/c");
        await Pipe.RunAsync("pause", "named/a");
        var paused = await Pipe.RunAsync("list", "--prefix", "named/", "--state", "paused", "--json");
        var resumed = await Pipe.RunAsync("resume", "named/a", "named/b");
        var unasked = await (Pipe with { Input = "y\n" }).RunAsync("delete", "named/a");
        var declined = await (Terminal with { Input = "no\n" }).RunAsync("delete", "named/a");
        var deleted = await (Terminal with { Input = "Y\n" }).RunAsync("delete", "named/b");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((misspelt.Exit, unasked.Exit, declined.Exit, deleted.Exit), Is.EqualTo((1, 2, 1, 0)));
        Assert.That(NamesOf(paused), Is.EqualTo(new[] { "named/a" }));
        Assert.That(resumed.Lines, Is.EqualTo(new[] { "Resumed named/a.", "named/b is not paused." }));
        Assert.That(await NamesAsync("named/"), Is.EqualTo(new[] { "named/a" }));
    }

    [Test]
    public async Task Filters_say_how_many_tasks_they_change_and_ask_first()
    {
        await CreateAsync("bulk/a", more: """ "tags": {"env": "test", "team": "x"}, """);
        await CreateAsync("bulk/b", more: """ "tags": {"env": "test", "team": "x"}, "paused": true, """);
        await CreateAsync("bulk/c", more: """ "tags": {"env": "test"}, """);
        string[] filters = ["--prefix", "bulk/", "--tag", "env:test", "--tag", "team:x", "--type", "periodic"];

        var paused = await Pipe.RunAsync(["pause", "--yes", .. filters]);
        var declined = await (Terminal with { Input = "n\n" }).RunAsync(["delete", .. filters]);
        var deleted = await Pipe.RunAsync(["delete", "--yes", "--json", .. filters]);
        var again = await Pipe.RunAsync(["delete", .. filters]);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(paused.Output, Is.EqualTo("Paused 1 task; 1 needed no change.\n"));
        Assert.That(declined.Errors, Does.Contain("bulk/a").And.Contain("bulk/b").And.Contain("Delete 2 tasks? [y/N]"));
        Assert.That(deleted.Json.GetProperty("changed").GetInt32(), Is.EqualTo(2));
        Assert.That((again.Exit, again.Output), Is.EqualTo((0, "No task to delete.\n")));
        Assert.That(await NamesAsync("bulk/"), Is.EqualTo(new[] { "bulk/c" }));
    }

    [Test]
    public async Task A_task_that_cannot_be_deleted_is_named_and_fails_the_command()
    {
        await CreateAsync("chain/first");
        await PostAsync(
            "createTask",
            $$$"""
            {"type": 1, "name": "chain/next", "format": "@after chain/first", "callback": {"url": "{{{Receiver.Url}}}"}}
            """);

        var named = await Pipe.RunAsync("delete", "chain/first", "--yes");
        var matched = await Pipe.RunAsync("delete", "--prefix", "chain/f", "--yes");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((named.Exit, matched.Exit), Is.EqualTo((1, 1)));
        Assert.That(new[] { named.Errors, matched.Errors }, Has.All.Contain("error: chain/first: "));
        Assert.That((await Pipe.RunAsync("get", "chain/first")).Output, Does.Match("followers +chain/next"));
    }

    [Test]
    public async Task A_dry_run_changes_nothing()
    {
        await PostAsync("setQueue", """{"name": "dry"}""");
        var id = await CreateAsync("dry/job", "/job", LongJob);
        await CreateAsync("dry/idle");
        await CreateAsync("dry/paused", more: """ "paused": true, """);
        await Pipe.RunAsync("run", "dry/job");
        await ReportAsync(await TokenOfAsync(id), """ "status": "running" """);
        var before = await ReadAsync();
        string[] commands =
        [
            "run dry/idle", "cancel dry/job", "pause dry/idle", "resume dry/paused", "delete dry/idle",
            "pause --prefix dry/i", "resume --prefix dry/", "delete --prefix dry/i", "queue pause dry",
        ];

        using var _ = Assert.EnterMultipleScope();
        foreach (var command in commands)
        {
            var outcome = await Pipe.RunAsync(["--dry-run", "--yes", .. command.Split(' ')]);
            var json = await Pipe.RunAsync([.. command.Split(' '), "--dry-run", "--json"]);
            Assert.That(outcome.Output, Does.StartWith("Would "), command);
            Assert.That(json.Json.GetProperty("dry_run").GetBoolean(), command);
        }

        Assert.That(await ReadAsync(), Is.EqualTo(before));
        Assert.That((await Pipe.RunAsync("queue", "list")).Output, Does.Match("dry +active"));

        async Task<string> ReadAsync() => (await Pipe.RunAsync("list", "--prefix", "dry/")).Output;
    }

    [Test]
    public async Task Preview_shows_both_zones_and_the_warnings()
    {
        var outcome = await Terminal.RunAsync(
            "preview", "0 0 9 1-7 * MON", "--timezone", "Europe/Berlin", "--after", "2030-01-01", "-n", "1");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(outcome.Lines[^1], Does.StartWith("Tue 2030-01-01 09:00:00 +01:00  2030-01-01 16:00:00"));
        Assert.That(outcome.Errors, Does.StartWith("warning: ").And.Contain("spring("));
        Assert.That((await Pipe.RunAsync("preview", "@every 5m")).Exit, Is.Zero);
    }

    [Test]
    public async Task Watch_prints_the_runs_of_its_task_until_Ctrl_C()
    {
        await CreateAsync("watch/a");
        await CreateAsync("watch/ab");
        using var watch = Pipe.Start("watch", "watch/a");
        using var json = Pipe.Start("watch", "--prefix", "watch/", "--json");
        await UntilAsync(() => watch.Errors, "Watching");
        await UntilAsync(() => json.Errors, "Watching");

        await Pipe.RunAsync("run", "watch/ab", "--wait");
        await Pipe.RunAsync("run", "watch/a", "--wait");
        await UntilAsync(() => watch.Output, "succeeded  watch/a ");
        await UntilAsync(() => json.Output, "\"status\":\"ok\"");
        var (text, events) = (await watch.InterruptAsync(), await json.InterruptAsync());

        using var _ = Assert.EnterMultipleScope();
        Assert.That(text.Exit, Is.EqualTo(130));
        Assert.That(text.Output, Does.Not.Contain("watch/ab"));
        Assert.That(
            events.Lines.Select(line => JsonElement.Parse(line).GetProperty("event").GetString()), Does.Contain("run"));
    }

    [Test]
    public async Task The_shell_completes_the_names_of_tasks()
    {
        await CreateAsync("tab/a");
        await CreateAsync("tab/b");

        // Completion gives up quickly if the machine is busy.
        var outcome = new CommandOutcome(-1, "", "");
        await Eventually.HoldsAsync(
            async () => (outcome = await Pipe.RunAsync("__complete", "--", "run", "--wait", "tab/")).Exit == 0,
            () => outcome.Errors);

        Assert.That(outcome.Lines, Is.EqualTo(new[] { "tab/a", "tab/b" }));
    }

    [Test]
    public async Task Without_a_key_the_error_says_where_to_put_it()
    {
        var outcome = await (Pipe with { Variables = [] }).RunAsync("list", "--json");

        Assert.That((outcome.Exit, outcome.Output), Is.EqualTo((1, "")));
        Assert.That(outcome.Errors, Does.Contain("code 1060").And.Contain("XCRON_API_KEY"));
    }

    private static Task UntilAsync(Func<string> text, string part) =>
        Eventually.HoldsAsync(() => Task.FromResult(text().Contains(part, StringComparison.Ordinal)), text);

    private static string?[] NamesOf(CommandOutcome list) =>
        [.. list.Json.GetProperty("tasks").EnumerateArray().Select(task => task.GetProperty("name").GetString())];

    private async Task<string?[]> NamesAsync(string prefix) =>
        NamesOf(await Pipe.RunAsync("list", "--prefix", prefix, "--json"));

    private Callback[] CallbacksOf(string taskId) => [.. Receiver.Callbacks.Where(each => each.TaskId == taskId)];

    private async Task<string> TokenOfAsync(string taskId)
    {
        await Eventually.HoldsAsync(() => Task.FromResult(CallbacksOf(taskId).Length > 0), () => "no callback");
        return CallbacksOf(taskId)[0].Headers["X-Xcron-Report-Token"];
    }

    private Task<JsonElement> ReportAsync(string token, string fields) =>
        PostAsync("reportRun", $$"""{"token": "{{token}}", {{fields}}}""");
}
