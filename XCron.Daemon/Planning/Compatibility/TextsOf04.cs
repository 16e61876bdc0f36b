using XCron.Daemon.Schedules;

namespace XCron.Daemon.Planning.Compatibility;

/// <summary>
/// The texts of a task that xcron 0.3 and 0.4 cannot read. Each function gets a text that is valid today.
/// </summary>
internal static class TextsOf04
{
    public static bool IsNewFormat(string format) =>
        format.Contains(ExpressionList.Separator) || ScheduleParser.IsManual(format);

    /// <summary>These releases expect only JSON objects.</summary>
    public static bool IsNewExpect(string expect) => expect is ['"', ..];
}
