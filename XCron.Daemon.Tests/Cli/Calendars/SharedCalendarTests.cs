using XCron.Daemon.Cli;

namespace XCron.Daemon.Tests.Cli.Calendars;

/// <summary>An operator changes a calendar that the task of a team uses.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class SharedCalendarTests : CommandFixture
{
    private FakeShell Team => Pipe with { Variables = new() { ["XCRON_API_KEY"] = TeamKey } };

    [TestCase("2090-01-02", "calendar load load -")]
    [TestCase("set = 'apply'\n[[calendars]]\nname = 'apply'\noff = [2090-01-02]", "apply -")]
    public async Task The_runs_that_move_are_shown_before_the_question(string file, string command)
    {
        var name = command.Contains("load", StringComparison.Ordinal) ? "load" : "apply";
        await CreateSalaryAsync(name);

        var unanswered = await (Pipe with { Input = file }).RunAsync(command.Split(' '));

        Assert.That(unanswered.Errors, Does.Contain("Add --yes"));
        Assert.That(unanswered.Output, Does.Contain($"""
                This changes the runs of 1 task:
                  pay/{name}/salary
                    ~ moves Mon 2090-01-02 17:00:00 +08:00 to Tue 2090-01-03 17:00:00 +08:00
            """.ReplaceLineEndings("\n")));
    }

    [Test]
    public async Task The_file_of_a_team_has_no_calendar_and_an_older_file_still_applies()
    {
        await CreateSalaryAsync("team");
        var own = await Team.RunAsync("list", "--prefix", "pay/team/", "--toml");
        var copied = await Pipe.RunAsync("list", "--prefix", "pay/team/", "--toml");
        await PostAsync("setCalendar", """{"name": "team", "off": ["2090-01-02"]}""");

        var applied = await (Team with { Input = copied.Output }).RunAsync("apply", "-", "--yes");
        var check = await (Team with { Input = own.Output }).RunAsync("apply", "-", "--check");

        using (Assert.EnterMultipleScope())
        {
            Assert.That((applied.Exit, check.Exit, check.Errors), Is.EqualTo((ExitCode.Ok, ExitCode.Ok, "")));
            Assert.That(applied.Errors, Does.Contain("calendar team: This differs from the stored calendar"));
            Assert.That(own.Output, Does.Contain("does not define them: team\n").And.Not.Contain("[[calendars]]"));
        }
    }

    private async Task CreateSalaryAsync(string calendar)
    {
        await PostAsync("setCalendar", $$"""{"name": "{{calendar}}"}""");
        await PostAsync("createTask", $$"""
            {"type": 1, "name": "pay/{{calendar}}/salary", "format": "0 0 9 2 1 * 2090", "calendar": "{{calendar}}",
             "day_off": "next", "callback": {"url": "{{Receiver.Url}}/ok"} }
            """);
    }
}
