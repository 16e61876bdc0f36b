using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Manual;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Repository;

namespace XCron.Daemon.Tests;

/// <summary>The documents are complete, and what a reader follows in them leads somewhere.</summary>
internal sealed partial class DocumentsTests
{
    private static readonly string[] Documents =
    [
        .. Directory.EnumerateFiles(Root, "*.md", new EnumerationOptions { RecurseSubdirectories = true })
            .Select(file => Path.GetRelativePath(Root, file).Replace('\\', '/'))
            .Where(file => !file.Split('/').Any(IsNoSource))
            .Order(StringComparer.Ordinal),
    ];

    [Test]
    public void Every_relative_link_leads_to_a_file_and_a_heading()
    {
        var links =
            from document in Documents
            let self = Path.Combine(Root, document)
            from target in Targets(Prose(self))
            select (document, self, target);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(Documents, Is.Not.Empty);
            foreach (var (document, self, target) in links)
            {
                var parts = target.Split('#', 2);
                var file = parts[0] is "" ? self : Path.GetFullPath(parts[0], Path.GetDirectoryName(self)!);
                Assert.That(File.Exists(file) || Directory.Exists(file), $"{document}: no file for the link {target}");
                if (parts.Length is 2 && File.Exists(file))
                    Assert.That(Anchors(file), Does.Contain(parts[1]), $"{document}: no heading for the link {target}");
            }
        }
    }

    [Test]
    public void The_reference_is_current([ValueSource(typeof(Reference), nameof(Reference.Pages))] string page) =>
        Assert.That(Read(page), Is.EqualTo(Reference.TextOf(page)), Reference.HowToWrite);

    [Test]
    public void The_reference_has_each_call_once() => Assert.That(
        Subject.All.SelectMany(static subject => subject.Calls),
        Is.EquivalentTo(ApiCalls.All.Select(static call => Path.GetFileName(call.Path))));

    [TestCase("docs/README.md")]
    [TestCase("docs/zh/README.md")]
    public void The_menu_has_each_page_once(string menu)
    {
        var folder = Path.GetDirectoryName(Path.Combine(Root, menu))!;
        var listed = MenuEntry().Matches(Read(menu))
            .Select(entry => Path.GetRelativePath(Root, Path.Combine(folder, entry.Groups[1].Value)).Replace('\\', '/'))
            .Where(static page => page.StartsWith("docs/", StringComparison.Ordinal));

        var pages = WrittenPages().Concat(Reference.Pages.Where(static page => !page.Contains("/zh/")))
            .Select(page => menu.Contains("/zh/") && Documents.Contains(InChinese(page)) ? InChinese(page) : page);

        Assert.That(listed, Is.EquivalentTo(pages));
    }

    [TestCaseSource(nameof(WrittenPages))]
    public void The_Chinese_page_has_the_same_sections_and_code(string page)
    {
        Assert.That(Shape(InChinese(page)), Is.EqualTo(Shape(page)));

        static IEnumerable<string> Shape(string page) => Heading().Matches(Prose(Path.Combine(Root, page)))
            .Select(static heading => heading.Value.Split(' ')[0])
            .Concat(CodeBlock().Matches(Read(page)).Where(static block => !block.Value.Contains("```text"))
                .Select(static block => Regex.Replace(block.Value, @"(^| +)# .*", "", RegexOptions.Multiline)));
    }

    [TestCase("docs/guides/callbacks.md", "")]
    [TestCase("docs/guides/credentials.md", "")]
    [TestCase("docs/guides/orders.md", "")]
    [TestCase("docs/operate/backup.md", "practise-a-restore")]
    [TestCase("docs/operate/kubernetes.md", "")]
    [TestCase("docs/operate/recovery.md", "a-node-went-back-in-time")]
    [TestCase("docs/operate/security.md", "")]
    [TestCase("docs/operate/upgrading.md", "")]
    [TestCase("docs/reference/api.md", "")]
    [TestCase("docs/reference/errors.md", "")]
    public void What_released_programs_name_is_still_there(string page, string section) =>
        Assert.That(Anchors(Path.Combine(Root, page)), Has.Some.StartsWith(section));

    [Test]
    public void The_callback_of_the_guide_has_true_signatures()
    {
        var request = DocumentedCodeTests.Blocks("docs/guides/callbacks.md", "http").Single().TrimEnd().Split("\n\n");
        var shown = request[0].Split('\n').Skip(1).Select(static line => line.Split(": "))
            .ToDictionary(static header => header[0], static header => header[1]);
        using var signed = new HttpRequestMessage(HttpMethod.Post, $"http://{shown["Host"]}/settle");
        foreach (var (name, value) in shown.Where(static header => !header.Value.Contains("v1,")))
            signed.Headers.TryAddWithoutValidation(name, value);
        Assert.That(SigningSecret.TryParse(DocumentedCodeTests.Secret, out var secret));

        Signatures.Add(
            signed, shown["webhook-id"], shown["webhook-timestamp"], Encoding.UTF8.GetBytes(request[1]), [secret!]);

        Assert.That(Read("docs/guides/callbacks.md"), Does.Contain(DocumentedCodeTests.Secret));
        foreach (var name in (string[])["webhook-signature", Signatures.FullHeader])
            Assert.That(signed.Headers.GetValues(name).Single(), Is.EqualTo(shown[name]));
    }

    [Test]
    public void Every_type_that_the_internals_name_is_in_the_code()
    {
        var words = Sources().SelectMany(static source => Word().Matches(source))
            .Select(static match => match.Value).ToHashSet(StringComparer.Ordinal);

        var gone = Documents.Where(static document => document is "ARCHITECTURE.md" or "CONTRIBUTING.md"
                || document.StartsWith("docs/internals/", StringComparison.Ordinal))
            .SelectMany(static document => CodeName().Matches(Read(document)))
            .SelectMany(static match => match.Groups["name"].Value.Split('.'))
            .Where(name => !words.Contains(name));

        Assert.That(gone, Is.Empty);
    }

    [Test]
    public void The_reference_has_every_metric()
    {
        var declared = Sources("XCron.Daemon", "XCron.Raft").Where(static source => source.Contains("Meter"))
            .SelectMany(static source => Metric().Matches(source)).DistinctBy(static metric => metric.Value).Count();

        Assert.That(Reference.Metrics().Count(), Is.EqualTo(declared).And.AtLeast(30));
    }

    [TestCase("deploy/monitoring/alerts.yaml")]
    [TestCase("deploy/monitoring/grafana.json")]
    public void Every_metric_that_is_watched_exists(string document)
    {
        var names = Reference.Metrics().Select(static metric => metric.Name);
        var there = new Regex($"^({string.Join('|', names)})(_bucket|_sum|_count)?$");
        var watched = WatchedMetric().Matches(Read(document)).Select(static match => match.Value).Distinct().ToArray();

        Assert.That(watched, Has.Length.AtLeast(8));
        Assert.That(watched.Where(name => !there.IsMatch(name)), Is.Empty);
    }

    [TestCase("docs/operate/problems.md")]
    [TestCase("docs/zh/operate/problems.md")]
    public void Every_problem_and_every_rule_has_its_entry(string document)
    {
        var kinds = ProblemKinds.All.Keys
            .Concat(Enum.GetValues<IncidentKind>().Except([IncidentKind.Unspecified, IncidentKind.Finding])
                .Select(static kind => new Incident { Kind = kind }.ToFinding().Kind));
        var rules = AlertRule().Matches(Read("deploy/monitoring/alerts.yaml"))
            .Select(static match => $"`{match.Groups["name"].Value}`").ToArray();

        Assert.That(kinds.Except(Anchors(Path.Combine(Root, document))), Is.Empty);
        Assert.That(rules, Is.Not.Empty.And.All.Matches<string>(Read(document).Contains));
    }

    private static IEnumerable<string> WrittenPages() =>
        Documents.Where(static page => page.Split('/') is ["docs", not ("zh" or "internals" or "reference"), _]);

    private static string InChinese(string page) => page.Replace("docs/", "docs/zh/");

    private static string Read(string document) =>
        File.ReadAllText(Path.Combine(Root, document)).ReplaceLineEndings("\n");

    private static IEnumerable<string> Targets(string prose) => Link().Matches(prose)
        .Select(static link => link.Groups["target"].Value)
        .Where(static target => !target.Contains("://", StringComparison.Ordinal)
            && !target.StartsWith("mailto:", StringComparison.Ordinal));

    /// <summary>The anchors of a document's headings, as GitHub makes them.</summary>
    private static HashSet<string> Anchors(string file)
    {
        var anchors = new HashSet<string>(StringComparer.Ordinal);
        foreach (Match heading in Heading().Matches(Prose(file)))
        {
            var text = Link().Replace(heading.Groups["text"].Value.Trim(), "${text}").ToLowerInvariant();
            var anchor = NoAnchor().Replace(text, "").Replace(' ', '-');
            var name = anchor;
            for (var again = 1; !anchors.Add(name); again++)
                name = $"{anchor}-{again}";
        }

        return anchors;
    }

    /// <summary>A document without its blocks of code.</summary>
    private static string Prose(string file) =>
        CodeBlock().Replace(Read(Path.GetRelativePath(Root, file)), "");

    [GeneratedRegex(@"\[(?<text>[^\]]*)\]\((?<target>[^)\s]+)\)|(src|srcset)=\x22(?<target>[^\x22]+)")]
    private static partial Regex Link();

    [GeneratedRegex("\"(?<name>xcron\\.[a-z_.]+)\",")]
    private static partial Regex Metric();

    [GeneratedRegex(@"^- \[[^\]]+\]\(([^)]+)\)", RegexOptions.Multiline)]
    private static partial Regex MenuEntry();

    [GeneratedRegex(@"\bxcron_[a-z_]+\b")]
    private static partial Regex WatchedMetric();

    [GeneratedRegex(@"- alert: (?<name>\w+)")]
    private static partial Regex AlertRule();

    [GeneratedRegex("`(?<name>[A-Z][A-Za-z]+(\\.[A-Z][A-Za-z]+)*)`")]
    private static partial Regex CodeName();

    [GeneratedRegex("[A-Z][A-Za-z]+")]
    private static partial Regex Word();

    [GeneratedRegex("^#{1,6} (?<text>.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex("^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"[^\p{L}\p{N}\p{M} _-]")]
    private static partial Regex NoAnchor();
}
