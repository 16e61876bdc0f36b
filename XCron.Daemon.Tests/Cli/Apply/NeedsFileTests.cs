using XCron.Daemon.Cli;

namespace XCron.Daemon.Tests.Cli.Apply;

/// <summary>A team keeps tasks with needs in a file, and an operator imports one that needs them.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class NeedsFileTests : CommandFixture
{
    private FakeShell Team => Pipe with { Variables = new() { ["XCRON_API_KEY"] = TeamKey } };

    [Test]
    public async Task Needs_survive_an_export_and_show_no_names_of_other_teams()
    {
        var applied = await ApplyAsync(FileWith("pay/reconcile"), "--yes");
        var check = await ApplyAsync((await Team.RunAsync("list", "--set", "pay/tasks", "--toml")).Output, "--check");
        var missing = await ApplyAsync(FileWith("tax/year"), "--yes");
        await PostAsync("import?paused=false", $$"""
            {"task_id": "7", "task": {"type": 1, "name": "tax/year", "format": "@yearly", "done_within": 60,
             "in_order": true, "needs": ["pay/monthly", "tax/lost"], "callback": {"url": "{{Receiver.Url}}/ok"} } }
            """.ReplaceLineEndings(""));
        var hidden = await ApplyAsync(FileWith("tax/year"), "--yes");
        var deleted = await Team.RunAsync("delete", "pay/monthly", "--yes");

        using (Assert.EnterMultipleScope())
        {
            Assert.That((applied.Exit, applied.Errors, check.Exit), Is.EqualTo((ExitCode.Ok, "", ExitCode.Ok)));
            Assert.That(hidden.Errors, Is.EqualTo(missing.Errors).And.Contain("does not exist"));
            Assert.That(deleted.Errors, Does.Contain("does not see").And.Not.Contain("tax"));
            Assert.That((await Pipe.RunAsync("status")).Output, Does.Contain("tax/year (needs pay/monthly, tax/lost)"));
            Assert.That((await Team.RunAsync("status")).Output, Does.Not.Contain("tax"));
        }

        var all = await Pipe.RunAsync("delete", "pay/nightly", "pay/reconcile", "pay/monthly", "tax/year", "--yes");
        Assert.That(all.Exit, Is.Zero, all.Errors);
    }

    private Task<CommandOutcome> ApplyAsync(string file, string flag) =>
        (Team with { Input = file }).RunAsync("apply", "-", flag);

    private string FileWith(string need) => $"""
        set = "pay/tasks"

        [[tasks]]
        name = "pay/monthly"
        format = "0 3 1 * *"
        done_within = "6h"
        in_order = true
        needs = ["{need}"]
        callback.url = "{Receiver.Url}/ok"

        [[tasks]]
        name = "pay/reconcile"
        format = "@after pay/nightly"
        in_order = true
        callback.url = "{Receiver.Url}/ok"

        [[tasks]]
        name = "pay/nightly"
        format = "0 1 * * *"
        done_within = "5h"
        in_order = true
        callback.url = "{Receiver.Url}/ok"
        """;
}
