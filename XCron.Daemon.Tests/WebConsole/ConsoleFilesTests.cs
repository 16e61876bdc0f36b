using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using XCron.Daemon.WebConsole;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>How the console's files are served, and that they stay small.</summary>
internal sealed partial class ConsoleFilesTests
{
    private const int MaxBytes = 100_000;
    private const int MaxBytesOnDemand = 25_000;
    private const int MostLinesOfModule = 400;
    private const int MostColumns = 120;

    /// <summary>The modules of each part that browsers load only when somebody opens it.</summary>
    private static readonly string[][] OnDemand =
    [
        [
            "pages/edit.js", "pages/edit.css", "parts/schedule-form.js", "parts/schedule-preview.js",
            "parts/task-sections.js", "parts/task-values.js", "texts/edit.js",
        ],
        [
            "pages/calendars.js", "parts/calendar-draft.js", "parts/calendar-effect.js", "parts/holiday-files.js",
            "pages/calendars.css", "texts/calendars.js",
        ],
        ["core/refusals.js", "parts/new-key.js", "texts/refusals.js"],
        ["pages/queues.js", "pages/queues.css", "texts/queues.js"],
        ["parts/run-now.js", "texts/run-now.js"],
        ["pages/door.js", "parts/sign-in.js", "texts/door.js"],
        ["parts/form.js", "texts/fields.js"],
        ["parts/chain.js", "parts/grid.js", "parts/grid.css", "parts/steps.js", "texts/chain.js", "texts/grid.js"],
        ["parts/backfill.js", "texts/backfill.js"],
        ["parts/problems.js", "texts/problems.js"],
        ["pages/alerts.js", "texts/alerts.js"],
        ["parts/bulk.js", "texts/bulk.js"],
        [
            "pages/runs.js", "pages/runs.css", "pages/failures.js", "parts/run-views.js", "parts/run-range.js",
            "parts/run-table.js", "texts/run-table.js",
        ],
        ["pages/calendar.js", "pages/calendar.css", "texts/upcoming.js"],
        ["pages/services.js", "pages/services.css", "texts/services.js"],
        ["pages/manual.js", "pages/manual.css", "parts/markdown.js", "parts/manual-search.js"],
        ["parts/repairs.js", "texts/repairs.js"],
        ["pages/run.js", "pages/run.css", "parts/attempts.js", "parts/sent-headers.js", "texts/run.js"],

        ["pages/named.js", "parts/gone.js", "parts/gone.css", "parts/fate.js", "texts/gone.js"],
        ["parts/task-details.js", "texts/task-details.js"],
        ["parts/history.js", "texts/history.js"],
        ["pages/changes.js", "parts/changes.js", "parts/pause-note.js", "texts/changes.js"],
        ["parts/days.js", "parts/dismissal.js", "texts/outstanding.js"],
    ];

    private readonly ConsoleFiles _files = new();

    [Test]
    public async Task Every_address_of_a_page_is_the_same_guarded_html(
        [Values(
            "/", "/tasks", "/tasks/912541519840377088", "/new", "/queues", "/failures", "/calendar", "/alerts",
            "/cluster", "/calendars", "/tasks/pay/nightly", "/runs/1-1", "/changes")]
        string path)
    {
        var answer = await GetAsync(path);

        var headers = answer.Response.Headers;
        using (Assert.EnterMultipleScope())
        {
            Assert.That(answer.Response.StatusCode, Is.EqualTo(200));
            Assert.That(answer.Response.ContentType, Is.EqualTo("text/html; charset=utf-8"));
            Assert.That(headers.CacheControl.ToString(), Is.EqualTo("no-cache"), "an upgrade is seen at once");
            Assert.That(headers.ContentSecurityPolicy.ToString(), Does.Contain("script-src 'self'"));
            Assert.That(headers.ContentSecurityPolicy.ToString(), Does.Not.Contain("unsafe"));
            Assert.That(headers.ContentSecurityPolicy.ToString(), Does.Contain("frame-ancestors 'none'"));
            Assert.That(headers.XContentTypeOptions.ToString(), Is.EqualTo("nosniff"));
        }
    }

    [Test]
    public async Task What_is_no_address_of_the_console_goes_on_to_the_api(
        [Values(
            "/task", "/console/", "/console/x/nothing.js", "/console/ConsoleFiles.cs", "/xcron/stats", "//xcron/stats",
            "/tasks/xcron/stats", "/cluster/xcron/stats")]
        string path)
    {
        var answer = await GetAsync(path);

        Assert.That(answer.Response.StatusCode, Is.EqualTo(404));
    }

    [TestCase("docs/images/life.svg", "image/svg+xml")]
    [TestCase("docs/examples/worker.py", "text/plain; charset=utf-8")]
    [TestCase("docs/examples/csharp/Orders.cs", "text/plain; charset=utf-8")]
    [TestCase("docs/internals/raft.md", null)]
    public async Task The_manual_has_its_pictures_and_programs_but_no_internals(string file, string? type) =>
        Assert.That((await GetAsync($"/console/0/manual/{file}")).Response.ContentType, Is.EqualTo(type));

    [TestCase("/cluster", "*/*", 404)]
    [TestCase("/tasks/1001", "", 404)]
    [TestCase("/", "application/json", 404)]
    [TestCase("/", "*/*", 200)]
    public async Task A_script_gets_no_page_but_a_health_check_does(string path, string accept, int status) =>
        Assert.That((await GetAsync(path, accept: accept)).Response.StatusCode, Is.EqualTo(status));

    [Test]
    public async Task Browsers_keep_a_file_for_good_but_not_one_of_another_version()
    {
        var index = BodyOf(await GetAsync("/"));
        var script = ScriptAddress().Match(index).Groups[1].Value;

        var own = await GetAsync(script);
        var others = await GetAsync("/console/0123456789abcdef/app.js");

        Assert.That(own.Response.ContentType, Is.EqualTo("text/javascript; charset=utf-8"));
        Assert.That(own.Response.Headers.CacheControl.ToString(), Does.Contain("immutable"));
        Assert.That(others.Response.Headers.CacheControl.ToString(), Is.EqualTo("no-cache"));
        Assert.That(BodyOf(others), Is.EqualTo(BodyOf(own)));
    }

    [Test]
    public async Task A_page_that_the_browser_has_is_not_sent_again()
    {
        var entityTag = (await GetAsync("/")).Response.Headers.ETag;

        var answer = await GetAsync("/tasks", entityTag.ToString());

        Assert.That(answer.Response.StatusCode, Is.EqualTo(304));
        Assert.That(BodyOf(answer), Is.Empty);
    }

    [Test]
    public async Task A_page_lists_the_modules_that_it_imports_and_no_others()
    {
        var index = BodyOf(await GetAsync("/tasks/912541519840377088/edit"));

        Assert.That(index, Does.Contain("/pages/edit.js>").And.Contain("/parts/form.js>").And.Contain("/english.js>"));
        Assert.That(index, Does.Not.Contain("now.js").And.Not.Contain("time-axis.js"));
    }

    [Test]
    public async Task Other_pages_import_nothing_that_is_loaded_on_demand(
        [Values("/", "/tasks", "/tasks/1", "/cluster")] string path)
    {
        var index = BodyOf(await GetAsync(path));

        Assert.That(OnDemand.SelectMany(static part => part).Where(index.Contains), Is.Empty);
    }

    [Test]
    public async Task The_files_are_small()
    {
        var sizes = new Dictionary<string, long>();
        foreach (var name in _files.Files.Keys)
        {
            var answer = await GetAsync(name == "index.html" ? "/" : $"/console/0/{name}", codings: "gzip");
            sizes[name] = answer.Response.Body.Length;
        }

        var modules = _files.Files.Keys.Where(static name => name.EndsWith(".js", StringComparison.Ordinal))
            .Select(static name => (Name: name, Lines: SourceOf(name)))
            .ToArray();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(SizeOf(_files.Files.Keys.Except(OnDemand.SelectMany(static part => part))),
                Is.LessThan(MaxBytes));
            Assert.That(OnDemand.Select(SizeOf), Is.All.LessThan(MaxBytesOnDemand));
            foreach (var (name, lines) in modules)
            {
                Assert.That(lines, Has.Length.AtMost(MostLinesOfModule), name);
                Assert.That(lines.Where(static line => line.Length > MostColumns), Is.Empty, name);
            }
        }

        long SizeOf(IEnumerable<string> names) => names.Sum(name => sizes[name]);
    }

    [TestCase("gzip, deflate, br", true)]
    [TestCase("GZIP;q=0.5", true)]
    [TestCase("gzip;q=0", false)]
    [TestCase("br", false)]
    [TestCase("", false)]
    public async Task A_file_is_sent_as_it_was_written_and_compressed_if_the_client_can_read_that(
        string codings, bool isCompressed)
    {
        var answer = (await GetAsync("/console/0/app.js", codings: codings)).Response;

        answer.Body.Position = 0;
        using var reader =
            new StreamReader(isCompressed ? new GZipStream(answer.Body, CompressionMode.Decompress) : answer.Body);
        Assert.That(answer.Headers.ContentEncoding.ToString(), Is.EqualTo(isCompressed ? "gzip" : ""));
        Assert.That(answer.Headers.Vary.ToString(), Is.EqualTo("Accept-Encoding"));
        Assert.That((await reader.ReadToEndAsync()).Split('\n')[..^1], Is.EqualTo(SourceOf("app.js")));
    }

    private static string[] SourceOf(string name) =>
        File.ReadAllLines(Path.Combine(Repository.Root, "XCron.Daemon", "WebConsole", name));

    private static string BodyOf(HttpContext answer) =>
        Encoding.UTF8.GetString(((MemoryStream)answer.Response.Body).ToArray());

    [GeneratedRegex("<script type=\"module\" src=\"([^\"]+)\">")]
    private static partial Regex ScriptAddress();

    private async Task<HttpContext> GetAsync(
        string path, string? knownEntityTag = null, string accept = "text/html", string codings = "")
    {
        using var services = new ServiceCollection().BuildServiceProvider();
        var app = new ApplicationBuilder(services);
        _files.Map(app);
        var context = new DefaultHttpContext();
        context.Request.Method = "GET";
        context.Request.Path = path;
        context.Request.Headers.Accept = accept;
        context.Request.Headers.AcceptEncoding = codings;
        context.Request.Headers.IfNoneMatch = knownEntityTag;
        context.Response.Body = new MemoryStream();
        await app.Build()(context);
        return context;
    }
}
