namespace XCron.Daemon.Platform.Timing;

/// <summary>
/// The machine's time, but a jump forward is accepted only after it has lasted for a while. Until then, time continues
/// as before the jump. Otherwise, if somebody set the clock one hour ahead by mistake and corrected it within seconds,
/// all runs of that hour would start. Jumps backward are accepted at once, and so is a correction of such a jump within
/// 10 s. Thread-safe.
/// </summary>
internal sealed class SteadyTime(TimeProvider machine) : TimeProvider
{
    /// <summary>Shorter jumps do little harm and are accepted at once.</summary>
    public static readonly TimeSpan MinStep = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a jump must last. Tasks that are due because of the new time start at most this much late.
    /// </summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    // The largest difference between the wall clock and the monotonic clock when nobody sets the wall clock.
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(100);

    // The last accepted reading. The expected time is this plus what the monotonic clock has counted since. Any thread
    // that notices a jump replaces it as a whole.
    private volatile Reading _believed = new(machine.GetUtcNow(), machine.GetTimestamp());

    // The times right before the last large jumps that were accepted. Written by any thread that notices such a jump.
    private volatile Reading? _beforeSetBack;
    private volatile Reading? _beforeSetAhead;

    // The first reading after the latest large jump forward. Written by any thread that notices it.
    private volatile Reading? _lastJump;

    /// <summary>What the machine's clock shows, whether that is accepted or not.</summary>
    public DateTimeOffset MachineNow => machine.GetUtcNow();

    /// <summary>Whether the clock has jumped forward and the new time is not accepted yet.</summary>
    public bool HasPendingJump => machine.GetUtcNow() - GetUtcNow() > Tolerance;

    public override long TimestampFrequency => machine.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => machine.LocalTimeZone;

    public override DateTimeOffset GetUtcNow()
    {
        var believed = _believed;
        var wall = machine.GetUtcNow();
        var now = machine.GetTimestamp();
        var expected = At(believed, now);
        var ahead = wall - expected;
        if (ahead >= MinStep && !IsCorrection(wall, now))
        {
            // The wait begins with a new jump. It begins again if the clock has jumped once more since then.
            if (believed.Pending is not { } pending || (wall - At(pending, now)).Duration() >= MinStep)
            {
                var jump = new Reading(wall, now);
                _lastJump = jump;
                _believed = believed with { Pending = jump };
                return expected;
            }

            if (machine.GetElapsedTime(pending.Timestamp, now) < Patience)
                return expected;
            _beforeSetAhead = new Reading(expected, now);
        }
        else if (ahead <= -MinStep)
        {
            // The clock was wrongly set from 12:00 to 13:00, and this jump sets it back. If it then jumps to 13:00
            // again, that must not pass as a correction, so this jump is not remembered.
            var isCorrection = _beforeSetAhead is { } before && (wall - At(before, now)).Duration() < MinStep;
            _beforeSetBack = isCorrection ? null : new Reading(expected, now);
        }

        if (believed.Pending is not null || ahead.Duration() > Tolerance)
            _believed = new Reading(wall, now);
        return wall;
    }

    /// <summary>The timestamp at which the latest large jump forward was noticed. Null if there was none.</summary>
    public long? ReadLastJump()
    {
        // Only a reading of the time notices a jump.
        GetUtcNow();
        return _lastJump?.Timestamp;
    }

    public override long GetTimestamp() => machine.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        machine.CreateTimer(callback, state, dueTime, period);

    private DateTimeOffset At(Reading reading, long timestamp) =>
        reading.Wall + machine.GetElapsedTime(reading.Timestamp, timestamp);

    /// <summary>Whether a jump forward only undoes a recent jump backward, as from 12:00 to 11:00 and back.</summary>
    private bool IsCorrection(DateTimeOffset wall, long now) => _beforeSetBack is { } before
        && machine.GetElapsedTime(before.Timestamp, now) < Patience && wall - At(before, now) < MinStep;

    /// <param name="Wall">The wall clock.</param>
    /// <param name="Timestamp">The monotonic clock at that moment.</param>
    /// <param name="Pending">The first reading after a jump that is not accepted yet.</param>
    private sealed record Reading(DateTimeOffset Wall, long Timestamp, Reading? Pending = null);
}
