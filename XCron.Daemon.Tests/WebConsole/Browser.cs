using Microsoft.Playwright;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The one Chromium that all tests of this folder share. Where there is none they are skipped.</summary>
[SetUpFixture]
[Parallelizable(ParallelScope.Self | ParallelScope.Fixtures)]
internal sealed class Browser
{
    /// <summary>Names the browser's program where it is not on the PATH.</summary>
    private const string Variable = "XCRON_TEST_BROWSER";

    private static readonly string[] Names =
        ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "microsoft-edge"];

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
                $"no browser: none of {string.Join(", ", Names)} is on the PATH; install one (apt-get install " +
                $"chromium), or name its program in {Variable}");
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

    /// <summary>Null where there is none on this machine.</summary>
    public static async Task<IBrowser?> LaunchAsync(IPlaywright playwright) => FindProgram() is { } program
        ? await playwright.Chromium.LaunchAsync(new BrowserTypeLaunchOptions
        {
            ExecutablePath = program,
            Args = ["--no-sandbox"], // which the superuser of a container cannot have; the pages are our own
        })
        : null;

    private static async Task<IBrowser?> StartAsync()
    {
        if (FindProgram() is null)
            return null;
        _playwright = await Playwright.CreateAsync().WaitAsync(MaxStart, TimeProvider.System);
        return await LaunchAsync(_playwright);
    }

    private static string? FindProgram()
    {
        if (Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } named)
            return named;
        var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        return Names.SelectMany(name => folders.Select(folder => Path.Combine(folder, name)))
            .FirstOrDefault(File.Exists);
    }
}
