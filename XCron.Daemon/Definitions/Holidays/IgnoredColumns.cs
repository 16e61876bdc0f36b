using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Text;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>Names the fields that somebody has added to the days of a yearly file of holiday-cn.</summary>
internal static class IgnoredColumns
{
    private const int MaxWarnings = 10;

    public static IEnumerable<string> WarningsOfYear(FileValue file)
    {
        var days = ((file as FileValue.Table)?["days"] as FileValue.Array)?.Items ?? [];
        return days.OfType<FileValue.Table>().SelectMany(static day => day.Fields.Keys)
            .Except(["name", "date", "isOffDay"]).Take(MaxWarnings)
            .Select(static field => $"has the field {Shown.Text(field)}, which xcron ignores; only isOffDay counts");
    }
}
