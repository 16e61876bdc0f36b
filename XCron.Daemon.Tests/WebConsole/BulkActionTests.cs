using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.WebConsole;

[Category("EndToEnd")]
[Category("Slow")]
internal sealed class BulkActionTests
{
    [Test]
    public async Task A_yes_deletes_a_whole_chain_and_neither_runs_nor_deletes_what_was_edited_meanwhile()
    {
        await using var daemons = new DaemonGroup();
        var node = await daemons.StartOneAsync();
        await CreateAsync("edited", "@yearly");
        await using var page = await Browser.OpenAsync(node.HttpAddress);
        page.ExpectedError = "409";

        await page.GoToAsync("/tasks");
        await ConfirmAfterEditAsync("Run now", "first");
        await page.SeesAsync("edited, paused or resumed after it was shown");
        await CreateAsync("head", "@yearly");
        await CreateAsync("middle", "@after head");
        await CreateAsync("tail", "@after middle");
        await page.SeesAsync("tail");
        await ConfirmAfterEditAsync("Delete", "second");
        await page.SeesAsync("Not changed: first (edited)");
        await page.SeesAsync("Deleted 3 tasks");

        var left = (await node.GetAsync("/xcron/listTasks")).GetProperty("data").GetProperty("tasks").EnumerateArray();
        Assert.That(
            left.Select(task => $"{task.GetProperty("name")} {task.GetProperty("state")} {task.GetProperty("recent")}"),
            Is.EqualTo(new[] { "edited scheduled []" }));

        Task CreateAsync(string name, string format) => node.PostAsync(
            "/xcron/createTask",
            $$"""{"type":1,"name":"{{name}}","format":"{{format}}","callback":{"url":"{{node.HttpAddress}}/x"} }""");

        async Task ConfirmAfterEditAsync(string action, string title)
        {
            await page.Page.Locator("#tasks thead input").CheckAsync();
            await page.ClickAsync(action);
            await page.Page.Locator("dialog").WaitForAsync();
            await node.PostAsync("/xcron/updateTask", $$"""{"name": "edited", "title": "{{title}}"}""");
            await page.ConfirmAsync("?");
        }
    }
}
