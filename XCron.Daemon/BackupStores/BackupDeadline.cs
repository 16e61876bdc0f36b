namespace XCron.Daemon.BackupStores;

/// <summary>
/// Ends a backup that stalls or takes too long. While a backup runs, a task that changes is in memory twice: as the
/// backup must show it, and as it is now.
/// </summary>
internal sealed class BackupDeadline : IDisposable
{
    public static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(60);
    public static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(30);

    private readonly CancellationTokenSource _silence;
    private readonly CancellationTokenSource _duration;
    private readonly CancellationTokenSource _any;

    public BackupDeadline(TimeProvider time, CancellationToken stopping)
    {
        _silence = new(MaxSilence, time);
        _duration = new(MaxDuration, time);
        _any = CancellationTokenSource.CreateLinkedTokenSource(_silence.Token, _duration.Token, stopping);
        Token = _any.Token;
    }

    public CancellationToken Token { get; }

    /// <summary>Which limit was reached.</summary>
    public string Cause => _silence.IsCancellationRequested
        ? $"the store has made no progress for {MaxSilence.TotalSeconds} s"
        : $"the backup took more than {MaxDuration.TotalMinutes} minutes";

    public void NoteProgress()
    {
        if (!Token.IsCancellationRequested)
            _silence.CancelAfter(MaxSilence);
    }

    public void Dispose()
    {
        _any.Dispose();
        _silence.Dispose();
        _duration.Dispose();
    }
}
