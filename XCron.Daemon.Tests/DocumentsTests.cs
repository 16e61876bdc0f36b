using System.Reflection;
using System.Text.RegularExpressions;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests;

/// <summary>The documents are complete, and what a reader follows in them leads somewhere.</summary>
internal sealed partial class DocumentsTests
{
    public static readonly string Root = FindRoot();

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

    [TestCase("docs/reference/configuration.md")]
    [TestCase("docs/zh/reference/configuration.md")]
    public void Every_configuration_key_has_a_line_with_its_default(string document)
    {
        var text = Read(document);

        // The networks that callbacks never go to are told in words.
        var missing = Settings.All
            .Select(static key => $"| `{key.Label}` |{(key.Label is "[callback] deny" ? "" : $" {key.DefaultToml} |")}")
            .Where(line => !text.Contains($"\n{line}", StringComparison.Ordinal));

        Assert.That(missing, Is.Empty);
    }

    [TestCase("docs/reference/errors.md")]
    [TestCase("docs/zh/reference/api.md")]
    public void Every_error_code_has_a_line_with_its_HTTP_status(string document)
    {
        var text = Read(document);

        var missing = typeof(ApiCode).GetFields().Where(static field => field.IsLiteral)
            .Select(static field => (int)field.GetRawConstantValue()!)
            .Select(static code => $"| {code} | {ApiCode.HttpStatus(code)}")
            .Where(line => !text.Contains($"\n{line}", StringComparison.Ordinal));

        Assert.That(missing, Is.Empty);
    }

    [TestCase("docs/reference/errors.md")]
    [TestCase("docs/zh/reference/api.md")]
    public void The_table_of_reasons_has_exactly_those_of_the_code(string document)
    {
        var listed = Regex.Matches(Read(document), @"^\| `([a-z_]+)` \| (1\d{3}|\*) \|", RegexOptions.Multiline)
            .Select(static row => $"{row.Groups[2]} {row.Groups[1]}");

        var known = ApiReason.ByCode.SelectMany(static code => code.Value.Select(reason => $"{code.Key} {reason}"));

        Assert.That(listed, Is.EqualTo(known.Append($"* {ApiReason.LinesRejected}")));
    }

    [TestCase("README.md")]
    [TestCase("README_CN.md")]
    public void Every_call_of_the_API_is_in_the_table_of_calls(string document)
    {
        var text = Read(document);

        var missing = Calls().Except([ApiCalls.OpenApi]).Select(static call => $"`{Path.GetFileName(call.Path)}`")
            .Where(name => !text.Contains(name, StringComparison.Ordinal));

        Assert.That(missing, Is.Empty);
    }

    [TestCase("docs/reference/api.md", "docs/guides/working-days.md", "docs/guides/queues.md")]
    [TestCase("docs/zh/reference/api.md")]
    public void Every_call_of_the_API_is_described_with_its_fields(params string[] pages)
    {
        var text = string.Concat(pages.Select(Read));
        var calls = Calls();

        // A line of an import is for programs: the OpenAPI document describes it.
        var fields = calls.SelectMany(static call =>
            call.Query.Names.Concat((call.TakesLines ? null : call.Body)?.Names ?? []).Distinct());
        var missing = calls.Select(static call => call.Path)
            .Where(path => !text.Contains(path, StringComparison.Ordinal))
            .Concat(fields.Where(field => !Regex.IsMatch(text, $"[`\"?&]{field}[`\".=]")));

        Assert.That(missing, Is.Empty);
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
    public void Every_metric_has_a_line()
    {
        var text = Read("docs/operate/monitoring.md");
        var metrics = Metrics();

        Assert.That(metrics, Has.Length.AtLeast(30));
        Assert.That(
            metrics.Where(name => !Regex.IsMatch(text, $@"\n\| `{name}(_seconds|_bytes|_total)?[`{{]")), Is.Empty);
    }

    [TestCase("deploy/monitoring/alerts.yaml")]
    [TestCase("deploy/monitoring/grafana.json")]
    public void Every_metric_that_is_watched_exists(string document)
    {
        var there = new Regex($"^({string.Join('|', Metrics())})(_seconds|_bytes|_total)?(_bucket|_sum|_count)?$");
        var watched = WatchedMetric().Matches(Read(document)).Select(static match => match.Value).Distinct().ToArray();

        Assert.That(watched, Has.Length.AtLeast(8));
        Assert.That(watched.Where(name => !there.IsMatch(name)), Is.Empty);
    }

    [TestCase("docs/operate/on-call.md")]
    [TestCase("docs/zh/operate/on-call.md")]
    public void Every_alert_has_a_line_that_leads_to_its_steps(string document)
    {
        var text = Read(document);
        var kinds = Enum.GetValues<IncidentKind>().Except([IncidentKind.Unspecified, IncidentKind.Finding])
            .Select(IncidentNames.Of)
            .Concat(["data_lost", "restore_unfinished", "ahead_of_clock"])
            .Concat(["certificate_expiring", "writes_refused", "writes_failing", "node_cloned", "outage"]);
        var rules = AlertRule().Matches(Read("deploy/monitoring/alerts.yaml"))
            .Select(static match => match.Groups["name"].Value).ToArray();

        Assert.That(rules, Is.Not.Empty);
        Assert.That(
            kinds.Concat(rules).Where(name => !Regex.IsMatch(text, $@"\| `{name}` \|.*\]\([\w.]*#")), Is.Empty);
    }

    /// <summary>All that the code measures, by the names that Prometheus shows, without their units.</summary>
    private static string[] Metrics() =>
    [
        .. Sources()
            .Where(static source => !source.Contains("[Test]", StringComparison.Ordinal))
            .Where(static source => source.Contains("Meter", StringComparison.Ordinal))
            .SelectMany(static source => Metric().Matches(source))
            .Select(static match => match.Groups["name"].Value.Replace('.', '_')),
    ];

    private static ApiCall[] Calls() =>
    [
        .. typeof(ApiCalls).GetFields(BindingFlags.Public | BindingFlags.Static)
            .Select(static field => field.GetValue(null)).OfType<ApiCall>(),
    ];

    private static string Read(string document) =>
        File.ReadAllText(Path.Combine(Root, document)).ReplaceLineEndings("\n");

    private static IEnumerable<string> Sources() =>
        Directory.EnumerateFiles(Root, "*.cs*", SearchOption.AllDirectories)
            .Where(static file => !Path.GetRelativePath(Root, file).Split(Path.DirectorySeparatorChar).Any(IsNoSource))
            .Select(File.ReadAllText);

    /// <summary>Folders that hold what was built or what a running server wrote.</summary>
    private static bool IsNoSource(string folder) =>
        folder is "artifacts" or "bin" or "obj" or "node_modules" || folder is ['.', ..];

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

    private static string FindRoot()
    {
        var folder = new DirectoryInfo(TestContext.CurrentContext.TestDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "Directory.Build.props")))
            folder = folder.Parent ?? throw new DirectoryNotFoundException("No repository root above the tests.");
        return folder.FullName;
    }

    [GeneratedRegex(@"\[(?<text>[^\]]*)\]\((?<target>[^)\s]+)\)|(src|srcset)=\x22(?<target>[^\x22]+)")]
    private static partial Regex Link();

    [GeneratedRegex("\"(?<name>xcron\\.[a-z_.]+)\",")]
    private static partial Regex Metric();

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
