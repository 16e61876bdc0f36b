using XCron.Daemon.Cli;

namespace XCron.Daemon.Tests.Cli.Backups;

[Category("EndToEnd")]
internal sealed class RestoreConflictTests : SharedNode
{
    [Test]
    public async Task A_conflict_names_the_times_that_it_drops_and_the_option_that_keeps_them()
    {
        var path = await SaveAsync("a", id: 10);

        var refused = await Shell.RunAsync("restore", path, "--yes", "--paused");
        var skipped = await SucceedAsync(Shell, "restore", path, "--yes", "--paused", "--skip-conflicts");
        var replaced = await SucceedAsync(Shell, "restore", path, "--yes", "--replace");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(refused.Errors, Does.Contain("--replace").And.Contain("2 runs to do"));
            Assert.That(skipped.Output, Does.Contain("2 runs to do").And.Not.Contain("Restored."));
            Assert.That(replaced.Output, Does.Contain("becomes 10").And.Contain("Restored."));
            Assert.That($"{(await CallAsync("queryTask?task_id=10")).GetProperty("state")}", Is.EqualTo("paused"));
        }
    }

    [TestCase("--only", "b", 20)]
    [TestCase("--prefix", "c", 30)]
    public async Task It_fails_if_the_task_that_was_asked_for_is_skipped(string option, string name, int id)
    {
        var path = await SaveAsync(name, id);

        var outcome = await Shell.RunAsync("restore", path, "--yes", option, name, "--skip-conflicts");

        Assert.That(outcome.Exit, Is.EqualTo(ExitCode.Failed));
        Assert.That(outcome.Errors, Does.Contain("Nothing was written. With --replace"));
    }

    /// <summary>The cluster gets a task, and the file has another one with its name, which owes two times.</summary>
    private async Task<string> SaveAsync(string name, int id)
    {
        await CallAsync("createTask", TaskOf(name));
        const string Debts = """
            "ledger": {"done_within": 60}, "debts": [{"scheduled_time": "100", "deadline": "160", "status": "failed"},
            {"scheduled_time": "200", "deadline": "260", "status": "failed"}]
            """;
        string[] lines =
        [
            $$"""{"task_id": "{{id}}", {{Debts}}, "task": {{TaskOf(name)}} }""",
            $$"""{"task_id": "{{id + 1}}", "task": {{TaskOf($"other-{name}")}} }""",
        ];
        return Save("x.jsonl", string.Join('\n', lines.Select(static line => line.ReplaceLineEndings(""))));
    }

    private string TaskOf(string name) => $$$"""
        {"type": 1, "name": "{{{name}}}", "format": "@yearly", "done_within": 60,
         "callback": {"url": "{{{Node.HttpAddress}}}/"}}
        """;
}
