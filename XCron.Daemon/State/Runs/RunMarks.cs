namespace XCron.Daemon.State.Runs;

/// <summary>
/// Facts that stay with a run until it succeeds: while it is open, in the history, and in the log of failures. The
/// numbers are stored.
/// </summary>
[Flags]
internal enum RunMarks
{
    None = 0,

    /// <summary>A person has said that its time needs no success. For skipped times: at least one of them.</summary>
    Dismissed = 1,

    /// <summary>A run of a watched task that pays no debt. The ledger does not say whether it is settled.</summary>
    Extra = 2,

    /// <summary>The run has used up its attempts, and gets more. It is still open, or was cancelled.</summary>
    HadFailed = 4,

    /// <summary>The run is no work of the schedule. See <see cref="OwnBodies"/>. A success keeps this mark.</summary>
    OwnBody = 8,

    /// <summary>A backfill has opened the run, and also opens the next steps. A success keeps this mark.</summary>
    Backfill = 16,

    /// <summary>The run repeats work that was done, so no other run of its time can make up for its failure.</summary>
    RepeatsSuccess = 32,

    /// <summary>Its time is none of the schedule, so it is not the run of its day. A success keeps this mark.</summary>
    OffSchedule = 64,

    /// <summary>
    /// It goes on with the repetition of a backfill that has ended, so the followers repeat the time too. A success
    /// keeps this mark.
    /// </summary>
    RepeatsSteps = 128,
}

internal static class StoredMarks
{
    /// <summary>Those that say what kind of run it is.</summary>
    public const RunMarks KeptBySuccess =
        RunMarks.OwnBody | RunMarks.Backfill | RunMarks.OffSchedule | RunMarks.RepeatsSteps;

    /// <exception cref="InvalidDataException">The number is of a newer version.</exception>
    public static RunMarks Read(long stored) =>
        stored is >= 0 and < 2 * (int)RunMarks.RepeatsSteps
            ? (RunMarks)stored
            : throw new InvalidDataException($"This version does not know the marks {stored} of a run.");
}
