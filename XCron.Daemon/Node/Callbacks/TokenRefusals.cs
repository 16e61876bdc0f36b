using System.Net;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>Decides when a token that has got 401 or 403 is replaced, and for whom. Not thread-safe.</summary>
/// <remarks>
/// Providers count and bill tokens, so each fresh token that is refused is kept longer than the one before. What a
/// refusal means depends on the previous response of its URL, and each case has its own backoff. So a URL that refuses
/// every token does not delay the replacement of a revoked one.
/// </remarks>
internal sealed partial class TokenRefusals
{
    private const int MaxUrls = 4096;

    private static readonly TimeSpan Step = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(15);

    // By the hash of the URL, which can be long. A collision only selects another backoff.
    private readonly Dictionary<int, HttpStatusCode> _statuses = [];

    // The URL has worked until now, so the token may be revoked. That concerns all URLs.
    private readonly Backoff _revoked = new(TimeSpan.Zero, TimeSpan.FromSeconds(1), Minute, freshFor: Minute);

    // The URL is new. That concerns all URLs that are not known to work.
    private readonly Backoff _unknown = new(TimeSpan.Zero, Step, MaxWait, freshFor: Minute);

    // The URL refuses again, and may lack a permission. That concerns only the URLs that refuse.
    private readonly Backoff _repeated = new(Step, Step, MaxWait, freshFor: MaxWait);

    /// <summary>Notes the response to the current token, which has this age.</summary>
    public void Note(string url, HttpStatusCode status, TimeSpan age)
    {
        // A gateway can fail before anything has checked the token.
        if (status >= HttpStatusCode.InternalServerError)
            return;
        var last = LastStatusOf(url);
        if (IsRefusal(status))
            BackoffAfter(last).Refuse(age);
        if (last is null && _statuses.Count == MaxUrls)
            _statuses.Clear();
        _statuses[KeyOf(url)] = status;
    }

    /// <summary>Whether this URL should get another token than the current one, which has this age.</summary>
    public bool WantsNewToken(string url, TimeSpan age) => _revoked.IsOver(age) || LastStatusOf(url) switch
    {
        null => _unknown.IsOver(age),
        var last => IsRefusal(last) && (_unknown.IsOver(age) || _repeated.IsOver(age)),
    };

    public HttpStatusCode? LastStatusOf(string url) => _statuses.TryGetValue(KeyOf(url), out var last) ? last : null;

    public void NoteNewToken() => _revoked.MaxAge = _unknown.MaxAge = _repeated.MaxAge = null;

    /// <summary>URLs that differ only in a number or a UUID, as those of two orders, count as one.</summary>
    private static int KeyOf(string url) => Id().Replace(url, "0").GetHashCode(StringComparison.Ordinal);

    [GeneratedRegex(@"\b(?:[0-9a-fA-F]{8}[0-9a-fA-F-]{0,56}|[0-9]+)\b")]
    private static partial Regex Id();

    private static bool IsRefusal(HttpStatusCode? status) =>
        status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden;

    /// <summary>The backoff for a refusal, by the previous response of its URL.</summary>
    private Backoff BackoffAfter(HttpStatusCode? last)
    {
        if (last is null)
            return _unknown;
        return IsRefusal(last) ? _repeated : _revoked;
    }

    /// <summary>
    /// How long a refused token is kept. The first one is replaced at the age <paramref name="first"/>. If the next is
    /// refused before the age <paramref name="freshFor"/>, replacing has not helped, so the wait doubles, from
    /// <paramref name="step"/> up to <paramref name="max"/>. A later refusal starts again with the first wait.
    /// </summary>
    private sealed class Backoff(TimeSpan first, TimeSpan step, TimeSpan max, TimeSpan freshFor)
    {
        private TimeSpan? _wait;

        /// <summary>The age at which the current token is replaced. Null if it was not refused.</summary>
        public TimeSpan? MaxAge { get; set; }

        /// <summary>Whether the current token was refused, and is old enough to be replaced.</summary>
        public bool IsOver(TimeSpan age) => MaxAge is { } maxAge && age >= maxAge;

        public void Refuse(TimeSpan age)
        {
            if (MaxAge is not null)
                return;
            MaxAge = _wait = _wait is { } wait && age < freshFor
                ? TimeSpan.FromTicks(Math.Clamp(2 * wait.Ticks, step.Ticks, max.Ticks))
                : first;
        }
    }
}
