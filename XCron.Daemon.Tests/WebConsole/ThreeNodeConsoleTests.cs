using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The page Cluster, on one node of three.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class ThreeNodeConsoleTests : ThreeDaemons
{
    [Test]
    public async Task It_shows_who_leads_hands_over_adds_a_node_and_shows_that_one_is_dead()
    {
        var (leader, _) = await Daemons.LeaderAsync(Daemons[0]);
        var others = Daemons.All.Where(daemon => daemon != leader).ToArray();
        await using var page = await Browser.OpenAsync(others[0].HttpAddress);
        ILocator Card(DaemonProcess daemon) => page.Page.Locator(".card", new() { HasText = daemon.Address });

        await page.GoToAsync("/cluster");
        await Expect(Card(leader).Locator(".role")).ToHaveTextAsync("leader");
        foreach (var daemon in Daemons.All)
            await Expect(page.Page.Locator(".adding pre")).ToContainTextAsync(daemon.Address);

        await Card(others[0]).GetByText("Make leader").ClickAsync();
        await Expect(Card(others[0]).Locator(".role")).ToHaveTextAsync("leader");

        await page.SeesAsync("Keeps working if 1 more node fails");
        await Card(leader).GetByText("Drain").ClickAsync();
        await Expect(Card(leader).Locator("dd").First).ToHaveTextAsync("0 %");
        await leader.WaitUntilReadyAsync();
        await Card(leader).GetByText("Resume").ClickAsync();
        await Expect(Card(leader).Locator(".drained")).ToHaveCountAsync(0);

        var added = await Daemons.StartOneAsync((await page.Page.InnerTextAsync(".adding pre")).Split(' ')[1..]);
        await Expect(Card(added).Locator(".role")).ToHaveTextAsync("follower");

        await others[1].KillAsync();
        await Expect(Card(others[1]).Locator(".role")).ToHaveTextAsync("down");
        await page.SeesAsync("The next failure of a node can stop the cluster");
        await page.GoToAsync("/");
        await page.SeesAsync($"Node {others[1].Address} is down");
    }
}
