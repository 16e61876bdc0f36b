namespace XCron.Daemon.Callbacks;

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

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(1);

    /// <summary>A token is not sent in the last tenth of its life. That margin is at most this long.</summary>
    private static readonly TimeSpan MaxMargin = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly TokenRequest _request = new(client);
    private TokenReply? _granted;
    private long _askedAt;
    private TokenReply? _last;
    private long _repliedAt;
    private Task<TokenReply>? _fetch;

    /// <summary>Returns a token, or why there is none. Cancelling ends only the wait of this caller.</summary>
    /// <param name="send">Sends a request to the token server.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public Task<TokenReply> GetAsync(TokenRequest.Send send, TimeProvider time, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            var (age, life) = (time.GetElapsedTime(_askedAt), _granted?.Life ?? TimeSpan.Zero);
            var isUsable = _granted is not null && age < life - (life / 10 < MaxMargin ? life / 10 : MaxMargin);
            var pause = _last is null ? TimeSpan.Zero : PauseAfter(_last) - time.GetElapsedTime(_repliedAt);
            if (!isUsable && _last is { Token: null } && pause > TimeSpan.Zero)
                return Task.FromResult(_last with { RetryAfter = _last.RetryAfter > Pause ? pause : TimeSpan.Zero });
            if (_fetch is null && (!isUsable || (age >= life * RenewedAfter && pause <= TimeSpan.Zero)))
                _fetch = Task.Run(() => FetchAsync(send, pause, time), CancellationToken.None);
            return isUsable ? Task.FromResult(_granted!) : _fetch!.WaitAsync(cancellationToken);
        }
    }

    /// <summary>A service has refused this token. If there is a newer one, it stays.</summary>
    public void Drop(TokenReply refused)
    {
        lock (_gate)
            _granted = ReferenceEquals(_granted, refused) ? null : _granted;
    }

    private static TimeSpan PauseAfter(TokenReply reply) =>
        reply.RetryAfter < Pause ? Pause : reply.RetryAfter < MaxPause ? reply.RetryAfter : MaxPause;

    private async Task<TokenReply> FetchAsync(TokenRequest.Send send, TimeSpan pause, TimeProvider time)
    {
        // This request has inherited the last check of an attempt, but is not its callback.
        CallbackStream.CheckBeforeFirstByte(static () => true);
        if (pause > TimeSpan.Zero)
            await Task.Delay(pause, time);
        var askedAt = time.GetTimestamp();
        var reply = await _request.SendAsync(send, time);
        lock (_gate)
        {
            (_last, _repliedAt, _fetch) = (reply, time.GetTimestamp(), null);
            if (reply.Token is not null)
                (_granted, _askedAt) = (reply, askedAt);
        }

        return reply;
    }
}
