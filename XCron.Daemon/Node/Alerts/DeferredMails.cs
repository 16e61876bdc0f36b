using System.Collections.Concurrent;
using XCron.Daemon.Node.Callbacks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Sends a mail again to the recipients whom the server has put off, for example because of a full mailbox. The others
/// have the alert, so it counts as delivered, and these mails are kept only in memory. Thread-safe.
/// </summary>
internal sealed class DeferredMails(Func<Notice, CancellationToken, Task<CallbackAnswer>> send, TimeProvider time)
{
    private const int MaxMails = 20;
    private const int MaxRetries = 12;

    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(5);

    private readonly ConcurrentQueue<(Notice Notice, int Retries, long Since)> _waiting = [];

    /// <summary>The first attempt of any notice.</summary>
    public Task<CallbackAnswer> SendAsync(Notice notice, CancellationToken stopping) => SendAsync(notice, 0, stopping);

    /// <summary>Sends at most one mail. It drops a mail whose address is no longer listed.</summary>
    public async Task RunOnceAsync(IEnumerable<Uri> listed, CancellationToken stopping)
    {
        // Take the oldest mail when its pause is over, and send it. If that fails, it waits again.
        if (_waiting.TryPeek(out var next) && time.GetElapsedTime(next.Since) >= Pause && _waiting.TryDequeue(out next)
            && listed.Contains(next.Notice.Url) && !(await SendAsync(next.Notice, next.Retries + 1, stopping)).IsOk)
            Keep(next.Notice, next.Retries + 1);
    }

    private Task<CallbackAnswer> SendAsync(Notice notice, int retries, CancellationToken stopping)
    {
        return send(notice.Mail is { } mail ? notice with { Mail = mail with { Deferred = Defer } } : notice, stopping);

        void Defer(IReadOnlyList<string> rest) =>
            Keep(notice with { Mail = notice.Mail! with { Recipients = rest } }, retries);
    }

    private void Keep(Notice notice, int retries)
    {
        if (retries < MaxRetries)
            _waiting.Enqueue((notice, retries, time.GetTimestamp()));
        if (_waiting.Count > MaxMails)
            _waiting.TryDequeue(out _);
    }
}
