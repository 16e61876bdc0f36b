using Microsoft.Playwright;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>Finds the machine's Chromium, and starts it. The benchmark of the pages uses it too.</summary>
internal static class BrowserProgram
{
    /// <summary>Names the browser's program where it is not on the PATH.</summary>
    public const string Variable = "XCRON_TEST_BROWSER";

    public static readonly string[] Names =
        ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "microsoft-edge"];

    /// <summary>Null where there is none on this machine.</summary>
    public static async Task<IBrowser?> LaunchAsync(IPlaywright playwright) => Find() is { } program
        ? await playwright.Chromium.LaunchAsync(new BrowserTypeLaunchOptions
        {
            ExecutablePath = program,
            Args = ["--no-sandbox"], // which the superuser of a container cannot have; the pages are our own
        })
        : null;

    public static string? Find()
    {
        if (Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } named)
            return named;
        var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        return Names.SelectMany(name => folders.Select(folder => Path.Combine(folder, name)))
            .FirstOrDefault(File.Exists);
    }
}
