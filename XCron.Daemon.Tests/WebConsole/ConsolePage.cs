using System.Text.RegularExpressions;
using Deque.AxeCore.Commons;
using Deque.AxeCore.Playwright;
using Microsoft.Playwright;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The console in a browser, as a person uses it: by what is written on it.</summary>
internal sealed class ConsolePage : IAsyncDisposable
{
    /// <summary>A page whose node answers slowly asks again only after up to 30 s.</summary>
    private const int MaxWaitMs = 60_000;

    private readonly List<string> _errors = [];

    static ConsolePage() => Assertions.SetDefaultExpectTimeout(MaxWaitMs);

    public ConsolePage(IPage page)
    {
        Page = page;
        page.SetDefaultTimeout(MaxWaitMs);
        page.PageError += (_, error) => Keep(error);
        page.Console += (_, message) =>
        {
            if (message.Type == "error")
                Keep(message.Text);
        };
    }

    public IPage Page { get; }

    /// <summary>A pattern for errors that a test is about, such as those of a node that is gone.</summary>
    public string? ExpectedError { get; set; }

    public Task GoToAsync(string path) => Page.GotoAsync(path);

    /// <summary>Opens the menu first if that has the button.</summary>
    public async Task ClickAsync(string button)
    {
        var item = Page.Locator("div").GetByText(button, new() { Exact = true });
        var menu = Page.Locator(".menu:not([open])", new() { Has = item });
        await Button(button).Or(menu).First.WaitForAsync();
        if (await menu.CountAsync() > 0 && !await Button(button).IsVisibleAsync())
            await menu.Last.Locator("summary").ClickAsync();
        await Button(button).ClickAsync();
    }

    /// <summary>Clicks, reads this in the question that follows, and agrees.</summary>
    public async Task ClickAndConfirmAsync(string button, string question)
    {
        await ClickAsync(button);
        await ConfirmAsync(question);
    }

    public async Task ConfirmAsync(string question)
    {
        await Page.Locator("dialog", new() { HasText = question }).Locator("button[value=yes]").ClickAsync();

        // A list keeps its old rows while the pointer rests on one of its buttons, which may be behind the question.
        await Page.Mouse.MoveAsync(0, 0);
    }

    /// <summary>A button or a link that is drawn as one.</summary>
    public ILocator Button(string name) =>
        Page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true })
            .Or(Page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true })).First;

    public Task FillAsync(string label, string text) => Page.GetByLabel(label).First.FillAsync(text);

    /// <summary>Waits until this is written somewhere. Choose a text that the page did not show before.</summary>
    public Task SeesAsync(string text) => Page.GetByText(text).First.WaitForAsync();

    /// <summary>What axe-core finds wrong for people who cannot see, point or tell colours apart.</summary>
    public async Task<string[]> FindBarriersAsync()
    {
        // Reading the list of all elements that pass would take most of the time.
        var result = await Page.RunAxe(new AxeRunOptions { ResultTypes = [ResultType.Violations] });
        return [.. result.Violations.Select(Describe)];
    }

    public async ValueTask DisposeAsync()
    {
        // Chromium can hang for ever if a page is closed while it reloads. A test must wait for the new page.
        await Page.Context.CloseAsync().WaitAsync(TimeSpan.FromMilliseconds(MaxWaitMs), TimeProvider.System);
        lock (_errors)
            Assert.That(_errors, Is.Empty, "errors on the browser's console");
    }

    private static string Describe(AxeResultItem item) =>
        $"{item.Id}: {item.Help}: {string.Join("; ", item.Nodes.Select(static node => node.Html))}";

    private void Keep(string error)
    {
        lock (_errors)
        {
            if (ExpectedError is null || !Regex.IsMatch(error, ExpectedError))
                _errors.Add(error);
        }
    }
}
