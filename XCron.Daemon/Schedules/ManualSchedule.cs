using XCron.Daemon.Text;

namespace XCron.Daemon.Schedules;

/// <summary>"@manual": no due times. The task runs only when somebody asks for a run.</summary>
internal sealed class ManualSchedule : ISchedule
{
    public long NextAfter(long afterUnixMs) => 0;

    public long LatestAtOrBefore(long atUnixMs, long notBeforeUnixMs) => 0;

    public long Count(long afterUnixMs, long upToUnixMs) => 0;

    public string Describe(Language language) =>
        language == Language.Chinese ? "仅手动执行" : "Only when it is run by hand.";
}
