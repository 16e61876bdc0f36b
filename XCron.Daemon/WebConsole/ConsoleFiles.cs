using System.Collections.Concurrent;
using System.IO.Compression;
using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Platform;

namespace XCron.Daemon.WebConsole;

/// <summary>
/// Serves the web console: the files of this folder, which are embedded in the assembly. All pages return index.html,
/// and its script reads the URL. The other files have a version in their path, so browsers can cache them forever and
/// still load new ones after an upgrade.
/// </summary>
internal sealed partial class ConsoleFiles
{
    private const string Folder = "/console/";
    private const string Manual = "manual/";
    private const string Index = "index.html";
    private const string Gzip = "gzip";

    /// <summary>
    /// Allows only scripts and styles from this server, and no text is parsed as HTML. connect-src must come last,
    /// because <see cref="OtherOrigin"/> is appended to it.
    /// </summary>
    private const string SecurityPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
        "form-action 'none'; frame-ancestors 'none'; base-uri 'none'; " +
        "require-trusted-types-for 'script'; trusted-types 'none'; connect-src 'self'";

    private readonly Dictionary<string, byte[]> _files = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, byte[]> _indexHtmlByPage = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, byte[]> _compressed = new(StringComparer.Ordinal);
    private readonly string _version;

    public ConsoleFiles()
    {
        var assembly = typeof(ConsoleFiles).Assembly;
        var hash = new ContentHash();
        foreach (var name in assembly.GetManifestResourceNames().Where(IsOwn).Order(StringComparer.Ordinal))
        {
            var content = Read(assembly, name);
            hash.Append(content);
            _files.Add(name[Folder.Length..], content);
        }

        _version = $"{(ulong)hash.Value:x16}";
    }

    /// <summary>Where the scripts get a token after a sign-in, or null.</summary>
    public Func<string?> OtherOrigin { get; init; } = static () => null;

    public IReadOnlyDictionary<string, byte[]> Files => _files;

    public static bool IsPage(string path) => PageOf(path) is not null;

    public bool Serves(string path) => Find(path) is not null;

    /// <summary>Serves the console's paths and passes other requests on.</summary>
    public void Map(IApplicationBuilder app) => app.Use(next => context =>
    {
        var request = context.Request;
        if (HttpMethods.IsGet(request.Method) && Find(request.Path.Value ?? "/") is var (name, content))
        {
            var isPage = name == Index;
            if (!isPage || WantsPage(request))
                return AnswerAsync(context, name, content);
        }

        return next(context);
    });

    private static bool IsOwn(string resource) => resource.StartsWith(Folder, StringComparison.Ordinal);

    private static byte[] Read(Assembly assembly, string name)
    {
        using var resource = assembly.GetManifestResourceStream(name)!;
        var content = new byte[resource.Length];
        resource.ReadExactly(content);
        return content;
    }

    /// <summary>Browsers accept Brotli only over https, and gzip everywhere.</summary>
    private static bool AcceptsGzip(HttpRequest request) => request.GetTypedHeaders().AcceptEncoding
        .Any(static coding => coding.Value.Equals(Gzip, StringComparison.OrdinalIgnoreCase) && coding.Quality is not 0);

    private static byte[] Compress(byte[] content)
    {
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.SmallestSize))
            gzip.Write(content);
        return compressed.ToArray();
    }

    private static string TypeOf(string name) => Path.GetExtension(name) switch
    {
        ".html" => "text/html; charset=utf-8",
        ".js" => "text/javascript; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".svg" => "image/svg+xml",
        ".png" => "image/png",
        _ when name.StartsWith(Manual, StringComparison.Ordinal) => "text/plain; charset=utf-8",
        var other => throw new NotSupportedException($"The console has no content type for {other} ({name})."),
    };

    /// <summary>
    /// The module that app.js opens for a path, or null. A path that contains "/xcron/" is taken for a call of the API,
    /// even if it begins like the page of a task or of the manual. Only a file of the manual can have such a folder.
    /// </summary>
    private static string? PageOf(string path) => path.TrimEnd('/').Split('/') switch
    {
        [""] => "now",
        ["", "new"] => "edit",
        ["", "tasks", var id, "edit"] when id.All(char.IsAsciiDigit) => "edit",
        ["", "tasks", _, ..] when !path.Contains("/xcron/", StringComparison.Ordinal) => "task",
        ["", "runs", _] => "run",
        ["", var page and ("tasks" or "queues" or "failures" or "changes" or "calendar" or "calendars" or "alerts"
            or "services" or "cluster" or "runs")] => page,
        ["", "manual", ..] when Path.HasExtension(path) || !path.Contains("/xcron/", StringComparison.Ordinal) =>
            "manual",
        _ => null,
    };

    /// <summary>
    /// A script that asks for /cluster instead of /xcron/cluster must get an error. Only health checks get a page
    /// without asking for HTML, and only at the root.
    /// </summary>
    private static bool WantsPage(HttpRequest request)
    {
        var accept = request.Headers.Accept.ToString();
        return accept.Contains("text/html", StringComparison.OrdinalIgnoreCase)
            || (request.Path == "/" && !accept.Contains("json", StringComparison.OrdinalIgnoreCase));
    }

    [GeneratedRegex(@"\bfrom '([^']+)';")]
    private static partial Regex Import();

    /// <summary>
    /// Returns index.html with a link to each module that the page needs, so that the browser loads them all at once.
    /// Otherwise it would find them one import after the other.
    /// </summary>
    private byte[] IndexHtmlOf(string page)
    {
        List<string> modules = [$"pages/{page}.js", "app.js"];

        // The list grows while it is read: each module adds its imports. The Uri only resolves relative paths, so
        // "../app.js" in "pages/now.js" would become "app.js".
        for (var place = 0; place < modules.Count; place++)
        {
            var module = new Uri($"file:///{modules[place]}");
            modules.AddRange([.. Import().Matches(Encoding.UTF8.GetString(_files[modules[place]]))
                .Select(import => new Uri(module, import.Groups[1].Value).AbsolutePath[1..]).Except(modules)]);
        }

        var links = modules.Select(static name => $"<link rel=modulepreload href={Folder}{name}>");
        return Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(_files[Index])
            .Replace("<script", string.Concat(links) + "<script", StringComparison.Ordinal));
    }

    /// <summary>Adds the prefix and the version to every path in a page. Its scripts read the prefix there.</summary>
    private byte[] WithFullPaths(byte[] index, string? prefix) => Encoding.UTF8.GetBytes(
        Encoding.UTF8.GetString(index).Replace(Folder, $"{prefix}{Folder}{_version}/", StringComparison.Ordinal));

    /// <returns>The file for a path, or null.</returns>
    private (string Name, byte[] Content)? Find(string path)
    {
        if (!path.StartsWith(Folder, StringComparison.Ordinal))
            return PageOf(path) is { } page ? (Index, _indexHtmlByPage.GetOrAdd(page, IndexHtmlOf)) : null;

        // The path is "/console/VERSION/NAME". Any version finds the file.
        var name = path[(path.IndexOf('/', Folder.Length) + 1)..];
        if (_files.TryGetValue(name, out var content))
            return (name, content);

        // The manual is large and seldom read, so it is not kept in memory.
        var assembly = typeof(ConsoleFiles).Assembly;
        return name.StartsWith(Manual, StringComparison.Ordinal)
            && assembly.GetManifestResourceNames().Contains($"/{name}") ? (name, Read(assembly, $"/{name}")) : null;
    }

    private async Task AnswerAsync(HttpContext context, string name, byte[] content)
    {
        var headers = context.Response.Headers;
        var prefix = context.Request.PathBase.Value;

        // The version is a hash of _files, so it does not cover the manual.
        var isVersioned = _files.ContainsKey(name);
        var coding = isVersioned && AcceptsGzip(context.Request) ? Gzip : null;
        var entityTag = $"\"{_version}{coding}{prefix}\"";

        // During an upgrade, a browser may ask for files of another node's version. Those responses must not be cached.
        var mayBeCached = isVersioned && context.Request.Path.StartsWithSegments($"{Folder}{_version}");
        headers.CacheControl = mayBeCached ? "public, max-age=31536000, immutable" : "no-cache";
        headers.ETag = isVersioned ? entityTag : null;
        headers.Vary = "Accept-Encoding";
        headers.ContentSecurityPolicy = OtherOrigin() is { } origin ? $"{SecurityPolicy} {origin}" : SecurityPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers.XFrameOptions = "DENY";
        headers["Referrer-Policy"] = "no-referrer";
        if (context.Request.Headers.IfNoneMatch == entityTag)
        {
            context.Response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        if (name == Index)
            content = WithFullPaths(content, prefix);
        if (coding is not null)
        {
            content = name == Index ? Compress(content) : _compressed.GetOrAdd(name, file => Compress(_files[file]));
            headers.ContentEncoding = coding;
        }

        context.Response.ContentType = TypeOf(name);
        context.Response.ContentLength = content.Length;
        await context.Response.Body.WriteAsync(content, context.RequestAborted);
    }
}
