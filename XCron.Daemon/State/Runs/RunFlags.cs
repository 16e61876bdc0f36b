namespace XCron.Daemon.State.Runs;

/// <summary>
/// Facts that stay with a run: while it is open, in the history, and in the log of failures. A success clears all flags
/// except <see cref="StoredFlags.KeptBySuccess"/>. The numbers are stored.
/// </summary>
[Flags]
internal enum RunFlags
{
    None = 0,

    /// <summary>
    /// A person has said that the run's time needs no success. In a row of several skipped times, at least one of them
    /// is dismissed.
    /// </summary>
    Dismissed = 1,

    /// <summary>
    /// The task is watched, but the ledger has no debt for this run, for example because the run is older than the
    /// watch. So the lack of a debt does not mean that its time is settled.
    /// </summary>
    Extra = 2,

    /// <summary>The run has used up its attempts, and gets more. It is still open, or was cancelled.</summary>
    HadFailed = 4,

    /// <summary>The run sends its own body instead of the task's. See <see cref="OwnBodies"/>.</summary>
    OwnBody = 8,

    /// <summary>A backfill has opened the run. The backfill also opens the runs of the next steps.</summary>
    Backfill = 16,

    /// <summary>The run repeats work that was done, so no other run of its time can make up for its failure.</summary>
    RepeatsSuccess = 32,

    /// <summary>The schedule does not have this time, so the run does not count as the run of its day.</summary>
    OffSchedule = 64,

    /// <summary>
    /// A backfill was repeating this time and has ended, and this run continues its work. For example, the backfill is
    /// cancelled, and a person retries its failed import. After that success, the followers repeat the time too.
    /// </summary>
    RepeatsSteps = 128,
}

internal static class StoredFlags
{
    /// <summary>The flags that say what kind of run it is.</summary>
    public const RunFlags KeptBySuccess =
        RunFlags.OwnBody | RunFlags.Backfill | RunFlags.OffSchedule | RunFlags.RepeatsSteps;

    // Each flag is one bit, so all combinations of flags are less than twice the highest flag.
    private const int HighestFlag = (int)RunFlags.RepeatsSteps;

    /// <exception cref="InvalidDataException">The number is of a newer version.</exception>
    public static RunFlags Read(long stored) =>
        stored is >= 0 and < 2 * HighestFlag
            ? (RunFlags)stored
            : throw new InvalidDataException($"This version does not know the marks {stored} of a run.");
}
