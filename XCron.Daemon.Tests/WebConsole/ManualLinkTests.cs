using System.Text.RegularExpressions;
using XCron.Daemon.WebConsole;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The manual that is built into the server. DocumentsTests checks the anchors, in the same files.</summary>
internal sealed partial class ManualLinkTests
{
    private const string Folder = "/manual";

    private static readonly ConsoleFiles Console = new();

    /// <summary>Paths in the repository, with a / in front.</summary>
    private static readonly string[] Embedded =
    [
        .. typeof(ConsoleFiles).Assembly.GetManifestResourceNames()
            .Where(static name => name.StartsWith(Folder, StringComparison.Ordinal))
            .Select(static name => name[Folder.Length..]),
    ];

    [Test]
    public void The_server_has_the_target_of_every_link_on_every_page()
    {
        var links =
            from page in Embedded
            where page.EndsWith(".md", StringComparison.Ordinal)
            from link in Link().Matches(Read(page))
            let target = new Uri(new Uri($"http://manual{page}"), link.Groups["target"].Value)
            where target.Scheme != Uri.UriSchemeHttps
            select (page, path: target.AbsolutePath);
        var shown = links.ToArray();

        Assert.That(shown, Has.Length.AtLeast(500));
        Assert.That(shown.Where(static link => !Console.Serves($"/console/0{Folder}{link.path}")), Is.Empty);
        Assert.That(shown.Where(static link => !ConsoleFiles.IsPage(Folder + link.path)), Is.Empty, "after a reload");
    }

    [Test]
    public void Nothing_that_a_guide_installs_or_writes_is_embedded() => Assert.That(
        Embedded, Has.None.Matches(@"/(node_modules|\.?venv|bin|obj|__pycache__)/|\.db|package-lock"));

    private static string Read(string path) => File.ReadAllText(Repository.Root + path);

    [GeneratedRegex(@"\[[^\]]*\]\((?<target>[^)\s]+)\)")]
    private static partial Regex Link();
}
