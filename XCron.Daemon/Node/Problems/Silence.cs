namespace XCron.Daemon.Node.Problems;

/// <summary>When one member was silent during the last minute. All times count from one origin.</summary>
internal sealed class Silence
{
    public static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    /// <summary>Less silence than this is a start or a restart, and no reason to expect more.</summary>
    private static readonly TimeSpan Harmless = TimeSpan.FromSeconds(10);

    // Oldest first. Each check adds at most one, and those that ended before the window are dropped.
    private readonly List<(TimeSpan From, TimeSpan To)> _pieces = [];
    private bool _isSilent;

    /// <summary>Whether the member had already been silent for a while in the minute before its last silence.</summary>
    public bool IsRepeated { get; private set; }

    /// <summary>How long this node has seen the last silence go on without a break.</summary>
    public TimeSpan LastPiece => _pieces is [.., var (from, to)] ? to - from : TimeSpan.Zero;

    /// <param name="since">When the member was last heard.</param>
    /// <param name="watchedSince">Since when this node has followed the log. It could not hear anybody before.</param>
    /// <param name="now">The time of this check.</param>
    public void NoteSilent(TimeSpan since, TimeSpan watchedSince, TimeSpan now)
    {
        // The last piece grows if the silence goes on and this node has watched all of it. Otherwise a new one begins.
        if (_isSilent && _pieces[^1].To >= watchedSince)
        {
            _pieces[^1] = (_pieces[^1].From, now);
        }
        else
        {
            var from = new[] { since, watchedSince, _pieces.LastOrDefault().To }.Max();
            if (!_isSilent)
                IsRepeated = InWindow(from) >= Harmless;
            _pieces.Add((from, now));
        }

        _isSilent = true;
        _pieces.RemoveAll(piece => piece.To < now - Window);
    }

    public void NoteHeard() => _isSilent = false;

    /// <summary>How much of the minute before this time the member was silent.</summary>
    public TimeSpan InWindow(TimeSpan now) => TimeSpan.FromTicks(
        _pieces.Sum(piece => Math.Max(0, piece.To.Ticks - Math.Max(piece.From.Ticks, (now - Window).Ticks))));
}
