using XCron.Daemon.Api.Operations;
using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Http;

/// <summary>Reads each fact from the HTTP request only when an operation asks for it.</summary>
internal sealed class HttpCaller(HttpContext context, ApiKeys keys) : ICaller
{
    public CancellationToken Aborted => context.RequestAborted;

    public AuditNotes? Audit => AuditTrail.NotesOf(context);

    public ApiRole Role => keys.RoleOf(context.Request);

    public string? KeyId => keys.Find(context.Request)?.Id;

    public string? KeyLabel => keys.Find(context.Request)?.Label;

    public string? Name => keys.Find(context.Request)?.Token?.Name;

    public Audience Audience => new(LanguageOf(context.Request), Role >= ApiRole.Write);

    public Zone? Zone => ZoneCatalog.TryFind($"{context.Request.Headers["Time-Zone"]}", out var zone) ? zone : null;

    public string ProgressId => $"{context.Request.Headers[ProgressResponse.Header]}";

    public bool HasSentQuery => QueryParameters.ReadNone(context.Request.QueryString) is not null;

    /// <summary>The first supported language in the order of the request, or English.</summary>
    public static Language LanguageOf(HttpRequest request)
    {
        if (request.Headers.AcceptLanguage.Count == 0)
            return Language.English;

        var asked = request.GetTypedHeaders().AcceptLanguage;
        foreach (var language in asked.OrderByDescending(static language => language.Quality ?? 1))
        {
            var tag = language.Value.AsSpan();
            if (tag.StartsWith("zh", StringComparison.OrdinalIgnoreCase))
                return Language.Chinese;
            if (tag.StartsWith("en", StringComparison.OrdinalIgnoreCase))
                return Language.English;
        }

        return Language.English;
    }
}
