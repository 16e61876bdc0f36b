using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Tests.Cli;

[Category("EndToEnd")]
internal sealed class StatusCommandTests : CommandFixture
{
    [Test]
    public async Task Status_names_each_problem_on_one_screen_and_a_team_sees_only_its_own()
    {
        var team = Terminal with { Variables = new() { ["XCRON_API_KEY"] = TeamKey } };
        await CreateAsync("pay/settle", "/fail");
        await PostAsync("setQueue", """{"name": "sms", "max_concurrent": 3}""");
        Assert.That((await Pipe.RunAsync("status", "--json")).Json.GetProperty("failing").GetArrayLength(), Is.Zero);

        for (var number = 0; number < 8; number++)
        {
            // These names are of no family.
            await CreateAsync($"shop/a{number}/b{number}", "/fail");
            await Pipe.RunAsync("run", $"shop/a{number}/b{number}", "--wait");
        }

        var misspelt = await Pipe.RunAsync("queue", "pause", "smss");
        await Pipe.RunAsync("queue", "pause", "sms");
        var ofOthers = await team.RunAsync("status");
        await Pipe.RunAsync("run", "pay/settle", "--wait");
        var (all, own) = (await Terminal.RunAsync("status"), await team.RunAsync("status"));
        await Pipe.RunAsync("queue", "resume", "sms");
        var json = (await Pipe.RunAsync("status", "--json")).Json;

        using var _ = Assert.EnterMultipleScope();
        Assert.That((misspelt.Exit, ofOthers.Exit, all.Exit, own.Exit), Is.EqualTo((1, 0, 1, 1)));
        Assert.That(ofOthers.Output, Does.StartWith("Everything is all right."));
        Assert.That(all.Output, Does.StartWith("10 problems:").And.Contain("Queue sms is paused"));
        Assert.That(all.Output.Split('\n'), Has.Length.LessThanOrEqualTo(24));
        Assert.That(all.Lines.Select(Cells.Count), Has.All.LessThanOrEqualTo(80));
        Assert.That(own.Output, Does.Contain("pay/settle failed: HTTP 500").And.Not.Contain("shop/"));
        Assert.That(own.Output, Does.Match(@"manual +http://[\d.:]+/manual/problems#tasks_failing\n"));
        Assert.That(json.GetProperty("ok").GetBoolean(), Is.False);
        Assert.That(
            json.GetProperty("problems").EnumerateArray().Select(problem => problem.GetProperty("kind").GetString()),
            Does.Contain("tasks_failing").And.Not.Contain("queue_paused"));
        Assert.That((await Pipe.RunAsync("queue", "list")).Lines[^1], Does.Match("^sms +active .* 3 +- +-$"));
    }

    [Test]
    [Order(1)]
    public async Task Many_failing_tasks_without_alerts_take_five_lines()
    {
        for (var number = 0; number < 8; number++)
        {
            await CreateAsync($"shop/a{number}/b{number}", "/fail", """ "alert": false, """);
            await Pipe.RunAsync("run", $"shop/a{number}/b{number}", "--wait");
        }

        var lines = (await Pipe.RunAsync("status")).Output.Split('\n').TakeWhile(static line => line != "").ToArray();
        await PostAsync("changeTasks", """{"action": "delete", "name_prefix": "shop/"}""");

        Assert.That(lines[0], Is.EqualTo("Everything is all right."));
        Assert.That(lines[1..], Has.Length.EqualTo(5).And.One.Contain("and 5 more"));
    }

    [TestCase("calendar_ending", "Calendar cn has dates only through 2030-12-31")]
    [TestCase("of_a_later_version", "of_a_later_version: cn 2030-12-31")]
    [TestCase("member_gone", "Node cn is down")]
    public void Every_kind_has_a_title(string kind, string title)
    {
        var incident = new Finding { Kind = kind, Name = "cn", Since = new Moment(1), Detail = "2030-12-31" };

        var message = FindingMessages.Of(incident, Zone.Utc);

        Assert.That(message.Title.English, Is.EqualTo(title));
    }
}
