using XCron.Daemon.Text;

namespace XCron.Daemon.Schedules;

/// <summary>
/// The due times of a periodic task. Immutable and thread-safe. The results depend only on the arguments and the time
/// zone data.
/// </summary>
internal interface ISchedule
{
    /// <summary>
    /// Returns the first due time after the given time (and after 1970), in Unix milliseconds; 0 if there is none
    /// within 400 years.
    /// </summary>
    long NextAfter(long afterUnixMs);

    /// <summary>
    /// Returns the last due time at or before <paramref name="atUnixMs"/> and after <paramref name="notBeforeUnixMs"/>;
    /// 0 if there is none. This is fast even if there are many due times between them.
    /// </summary>
    long LatestAtOrBefore(long atUnixMs, long notBeforeUnixMs);

    /// <summary>
    /// Returns how many due times are after <paramref name="afterUnixMs"/> and not after <paramref name="upToUnixMs"/>.
    /// The cost depends on the number of years between them, and not on the number of due times.
    /// </summary>
    long Count(long afterUnixMs, long upToUnixMs);

    /// <summary>Returns a description such as "At 01:00, every day."</summary>
    string Describe(Language language);
}

/// <summary>A schedule that leaves out due times of another one, or moves them to other days.</summary>
internal interface IDerivedSchedule : ISchedule
{
    ISchedule Source { get; }
}
