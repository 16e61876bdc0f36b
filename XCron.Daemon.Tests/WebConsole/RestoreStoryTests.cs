using System.Net;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>Two tasks come from a backup, and each has been due since New Year.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class RestoreStoryTests() : StoryFixture(HttpStatusCode.OK)
{
    private static long NewYear =>
        new DateTimeOffset(TimeProvider.System.GetUtcNow().Year, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeSeconds();

    [SetUp]
    public async Task RestoreAsync()
    {
        var lines = ((string[])["done", "lost"]).Select((name, index) => $$"""
            {"task_id": "{{index + 1}}", "due_time": "{{NewYear}}", "task": {"name": "{{name}}", "format": "@yearly",
             "timezone": "UTC", "callback": {"url": "{{Receiver.Url}}/{{name}}"} } }
            """.ReplaceLineEndings(""));
        await Server.PostAsync("/xcron/import", string.Join('\n', lines));
    }

    [Test]
    public async Task The_resume_on_Now_lists_the_runs_and_dismisses_those_that_are_ticked()
    {
        await Tab.GoToAsync("/");
        await Tab.ClickAsync("Resume all");
        await Tab.Page.Locator("dialog label", new() { HasText = "done ·" }).ClickAsync();
        await Tab.ConfirmAsync("may have sent 2 runs after the backup");

        await AssertOnlyLostIsSentAsync();
    }

    [Test]
    public async Task The_page_of_a_run_says_that_it_may_have_been_sent_and_dismisses_it()
    {
        await Tab.GoToAsync($"/tasks/1?at={NewYear}");
        await Tab.SeesAsync("This run may have been sent after the backup");
        await Tab.ClickAndConfirmAsync("Dismiss", "Dismiss 1 run");
        await Tab.SeesAsync("Dismissed 1");
        await Tab.ClickAsync("Resume");
        await Tab.SeesAsync("Resumed done");

        await Tab.GoToAsync("/tasks/2");
        await Tab.ClickAndConfirmAsync("Resume", "may have sent 1 run after the backup");

        await AssertOnlyLostIsSentAsync();
    }

    private async Task AssertOnlyLostIsSentAsync()
    {
        await Eventually.HoldsAsync(
            async () => $"{await Server.GetAsync("/xcron/listRuns?name=lost")}".Contains("\"ok\""),
            () => "The lost run was not sent.");
        Assert.That(Receiver.Callbacks.Select(static call => call.Path), Is.EqualTo(["/lost"]));
        Assert.That($"{await Server.GetAsync("/xcron/status")}", Does.Not.Contain("restore_unfinished"));
    }
}
