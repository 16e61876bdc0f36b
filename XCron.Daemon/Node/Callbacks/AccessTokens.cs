using System.Net;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>The token of one OAuth client, which all its callbacks on this node share. Thread-safe.</summary>
/// <remarks>
/// Nothing is stored, so a crash only costs a request. At most one request is in progress. A caller
/// <list type="bullet">
/// <item>gets a <em>fresh</em> token;</item>
/// <item>gets an <em>ageing</em> token, and starts the request for the next one, whose failure does no harm yet;</item>
/// <item>gets a <em>recent failure</em>, so that the server is not flooded;</item>
/// <item>or <em>waits</em> for the request, which begins a second after the last reply at the earliest.</item>
/// </list>
/// </remarks>
internal sealed class AccessTokens(OAuthClient client)
{
    /// <summary>After this part of its life, a token is renewed.</summary>
    private const double RenewedAfter = 0.75;

    // The limits of the pause between a reply and the next request. Within them, the server's Retry-After decides.
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(1);

    /// <summary>A token is not sent in the last tenth of its life. That margin is at most this long.</summary>
    private static readonly TimeSpan MaxMargin = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly TokenRequest _request = new(client);
    private readonly TokenRefusals _refusals = new();

    // The latest reply with a token, and when it was requested. The age of the token counts from then.
    private TokenReply? _granted;
    private long _askedAt;

    // The latest reply, which can be a failure, and when it came.
    private TokenReply? _lastReply;
    private long _repliedAt;
    private Task<TokenReply>? _fetch;

    /// <summary>Returns a token, or why there is none. Cancelling ends only the wait of this caller.</summary>
    /// <param name="url">Where the token will be sent.</param>
    /// <param name="send">Sends a request to the token server.</param>
    public async Task<TokenReply> GetAsync(
        string url, TokenRequest.Send send, TimeProvider time, CancellationToken cancellationToken)
    {
        Task<TokenReply> fetch;
        lock (_gate)
        {
            var age = time.GetElapsedTime(_askedAt);
            var usable = UsableFor(url, age);
            var pause = _lastReply is null ? TimeSpan.Zero : PauseAfter(_lastReply) - time.GetElapsedTime(_repliedAt);

            // No token, and the last request has failed a moment ago: return that failure again. If the server has
            // asked for more than the usual pause, the caller is told how much of the pause is left.
            if (usable is null && _lastReply is { Token: null } && pause > TimeSpan.Zero)
                return _lastReply with { RetryAfter = _lastReply.RetryAfter > MinPause ? pause : TimeSpan.Zero };

            // Ask for a token if there is none, or if this one is ageing or was refused and the pause is over.
            if (usable is null
                || (pause <= TimeSpan.Zero && (age >= usable.Life * RenewedAfter || _refusals.WantsNewToken(url, age))))
                _fetch ??= Task.Run(() => FetchAsync(send, pause, time), CancellationToken.None);
            if (usable is not null)
                return usable;
            fetch = _fetch!;
        }

        var reply = await fetch.WaitAsync(cancellationToken);
        lock (_gate)
            return reply.Token is null ? UsableFor(url, time.GetElapsedTime(_askedAt)) ?? reply : reply;
    }

    /// <summary>Notes how a URL has responded to a token. That says nothing about a newer token.</summary>
    public void Note(TokenReply sent, string url, HttpStatusCode status, TimeProvider time)
    {
        lock (_gate)
        {
            if (ReferenceEquals(_granted, sent))
                _refusals.Note(url, status, time.GetElapsedTime(_askedAt));
        }
    }

    private static TimeSpan PauseAfter(TokenReply reply)
    {
        if (reply.RetryAfter < MinPause)
            return MinPause;
        return reply.RetryAfter < MaxPause ? reply.RetryAfter : MaxPause;
    }

    private static TimeSpan MarginOf(TimeSpan life) => life / 10 < MaxMargin ? life / 10 : MaxMargin;

    private TokenReply? UsableFor(string url, TimeSpan age)
    {
        if (_granted is not { Life: var life } || age >= life - MarginOf(life))
            return null;

        // While the token server fails, a token that should be replaced is better than none. But if this URL has
        // responded with 401, the attempt fails with the token server's error, which says more.
        var isLastResort = _lastReply is { Token: null } && _refusals.LastStatusOf(url) != HttpStatusCode.Unauthorized;
        return isLastResort || !_refusals.WantsNewToken(url, age) ? _granted : null;
    }

    private async Task<TokenReply> FetchAsync(TokenRequest.Send send, TimeSpan pause, TimeProvider time)
    {
        // This task has inherited the AsyncLocal with the last check of the attempt that started it. The token is for
        // all attempts, so its request must go out even if that attempt may no longer be sent.
        CallbackStream.CheckBeforeFirstByte(static () => true);
        if (pause > TimeSpan.Zero)
            await Task.Delay(pause, time);
        var askedAt = time.GetTimestamp();
        var reply = await _request.SendAsync(send, time);
        lock (_gate)
        {
            _lastReply = reply;
            _repliedAt = time.GetTimestamp();
            _fetch = null;
            if (reply.Token is not null)
            {
                _granted = reply;
                _askedAt = askedAt;
                _refusals.NoteNewToken();
            }
        }

        return reply;
    }
}
