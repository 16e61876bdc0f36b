using Microsoft.Playwright;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The one Chromium that all tests of this folder share. Where there is none they are skipped.</summary>
[SetUpFixture]
[Parallelizable(ParallelScope.Self | ParallelScope.Fixtures)]
internal sealed class Browser
{
    /// <summary>Playwright can wait for ever if its own Node.js does not start, as without libatomic1.</summary>
    private static readonly TimeSpan MaxStart = TimeSpan.FromMinutes(2);

    // Started by the first page, because most quick tests of this folder need neither a browser nor Playwright.
    private static readonly Lazy<Task<IBrowser?>> Chromium = new(static () => Task.Run(StartAsync));

    private static IPlaywright? _playwright;

    /// <summary>A page of a reader who is new here. An error on its console fails the test.</summary>
    public static async Task<ConsolePage> OpenAsync(
        string address, string language = "en-GB", int width = 1280, string zone = "Asia/Shanghai")
    {
        var browser = await Chromium.Value;
        if (browser is null)
        {
            Assert.Ignore(
                $"no browser: none of {string.Join(", ", BrowserProgram.Names)} is on the PATH; install one " +
                $"(apt-get install chromium), or name its program in {BrowserProgram.Variable}");
        }

        var context = await browser!.NewContextAsync(new BrowserNewContextOptions
        {
            BaseURL = address,
            Locale = language,
            TimezoneId = zone,
            ViewportSize = new ViewportSize { Width = width, Height = 900 },
        });
        return new ConsolePage(await context.NewPageAsync());
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        var hasStarted = Chromium.IsValueCreated && Chromium.Value.IsCompletedSuccessfully;
        if (hasStarted && await Chromium.Value is { } browser)
            await browser.DisposeAsync();
        _playwright?.Dispose();
    }

    private static async Task<IBrowser?> StartAsync()
    {
        if (BrowserProgram.Find() is null)
            return null;
        _playwright = await Playwright.CreateAsync().WaitAsync(MaxStart, TimeProvider.System);
        return await BrowserProgram.LaunchAsync(_playwright);
    }
}
