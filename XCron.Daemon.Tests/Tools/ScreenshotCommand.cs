using Microsoft.Playwright;
using XCron.Daemon.Tests.WebConsole;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// Takes the pictures of the console that the documents show, of a running server. docs/images/take.sh starts one with
/// the demo's tasks.
/// </summary>
internal static class ScreenshotCommand
{
    public const string Usage = "usage: screenshots http://127.0.0.1:8000 docs/images";

    /// <summary>The console draws itself from several answers, and numbers move for a moment.</summary>
    private static readonly TimeSpan UntilDrawn = TimeSpan.FromSeconds(5);

    private static readonly (string Name, string Path, string Locale, ColorScheme Scheme)[] Pictures =
    [
        ("light", "/", "en-GB", ColorScheme.Light),
        ("dark", "/", "en-GB", ColorScheme.Dark),
        ("zh", "/", "zh-CN", ColorScheme.Light),
        ("upcoming", "/calendar?q=ment", "en-GB", ColorScheme.Light),
    ];

    public static async Task<int> RunAsync(string address, string folder)
    {
        using var playwright = await Playwright.CreateAsync();
        await using var browser = await BrowserProgram.LaunchAsync(playwright);
        if (browser is null)
        {
            await Console.Error.WriteLineAsync("There is no Chromium on the PATH.");
            return 1;
        }

        foreach (var (name, pagePath, locale, scheme) in Pictures)
        {
            var page = await browser.NewPageAsync(new BrowserNewPageOptions
            {
                ColorScheme = scheme,
                Locale = locale,
                ViewportSize = new ViewportSize { Width = 1280, Height = 800 },
            });
            await page.GotoAsync(address + pagePath);
            await Task.Delay(UntilDrawn, TimeProvider.System);
            var path = Path.Combine(folder, $"console-{name}.png");
            await page.ScreenshotAsync(new PageScreenshotOptions { Path = path });
            Console.WriteLine($"{path}: {new FileInfo(path).Length / 1024} KB");
        }

        return 0;
    }
}
