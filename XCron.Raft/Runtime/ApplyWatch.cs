namespace XCron.Raft.Runtime;

/// <summary>Detects a state machine that hangs, which the applier cannot report itself. Owned by the loop.</summary>
/// <param name="patienceMs">How long committed entries can wait without any of them being applied. This is longer
/// after a slow batch, because the same commands are probably slow on every node.</param>
internal sealed class ApplyWatch(long patienceMs)
{
    private const long MaxPatienceMs = 30_000;

    private LogIndex _applied;
    private long? _waitingSinceMs;
    private long _usualMs;

    /// <summary>Call this in every turn of the loop.</summary>
    public bool IsStalled(LogIndex commit, LogIndex applied, long nowMs)
    {
        if (applied != _applied)
        {
            _usualMs = Math.Max(nowMs - (_waitingSinceMs ?? nowMs), _usualMs / 2);
            (_applied, _waitingSinceMs) = (applied, null);
        }

        if (applied >= commit)
            return false;

        _waitingSinceMs ??= nowMs;
        return nowMs - _waitingSinceMs >= Math.Max(patienceMs, Math.Min(3 * _usualMs, MaxPatienceMs));
    }
}
