namespace XCron.Daemon.Schedules;

/// <summary>The zones that common abbreviations can mean. None is accepted, because several are ambiguous.</summary>
internal static class ZoneAbbreviations
{
    public static string[] ZonesOf(string abbreviation) => abbreviation.ToUpperInvariant() switch
    {
        "CST" => ["Asia/Shanghai", "America/Chicago"],
        "CDT" or "CT" => ["America/Chicago"],
        "EDT" or "ET" => ["America/New_York"],
        "PST" or "PDT" or "PT" => ["America/Los_Angeles"],
        "IST" => ["Asia/Kolkata", "Asia/Jerusalem", "Europe/Dublin"],
        "BST" => ["Europe/London"],
        "CEST" => ["Europe/Berlin"],
        "JST" => ["Asia/Tokyo"],
        "KST" => ["Asia/Seoul"],
        "SGT" => ["Asia/Singapore"],
        "BEIJING" or "ASIA/BEIJING" => ["Asia/Shanghai"],
        _ => [],
    };
}
