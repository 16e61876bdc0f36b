namespace XCron.Daemon.Hosting;

/// <summary>
/// Decides when a node without keys serves only its loopback: while a live member has keys. A node that has seen its
/// cluster work without keys gets some time first, so that keys can be switched on node by node. Nothing is stored, so
/// a restart ends that time. One thread at a time may use this.
/// </summary>
internal sealed class MissingKeys(TimeProvider time)
{
    public static readonly TimeSpan Grace = TimeSpan.FromMinutes(5);

    // When this process last knew of no member with keys. Null if it never has.
    private long? _keylessAt;

    /// <summary>Call this after each poll of the other members.</summary>
    /// <param name="others">One item for each other member.</param>
    public bool MustShut(IReadOnlyList<MemberKeys> others)
    {
        // A member with keys that is down still counts here. Otherwise each of its restarts would give new time.
        var isKnown = others.Count == 0 || others.Contains(MemberKeys.None);
        if (isKnown && !others.Contains(MemberKeys.Live) && !others.Contains(MemberKeys.Down))
            _keylessAt = time.GetTimestamp();

        var hasTime = _keylessAt is { } since && time.GetElapsedTime(since) < Grace;
        return others.Contains(MemberKeys.Live) && !hasTime;
    }
}

/// <summary>What another member has said last about its API keys and its sign-in.</summary>
internal enum MemberKeys
{
    /// <summary>It has not answered this process.</summary>
    Unknown,

    /// <summary>It has neither.</summary>
    None,

    /// <summary>It has one of them, and still answers.</summary>
    Live,

    /// <summary>It had one of them, and no longer answers.</summary>
    Down,
}
