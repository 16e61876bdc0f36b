namespace XCron.Daemon.Tests.Schedules;

/// <summary>Random fields of cron expressions.</summary>
internal static class RandomFields
{
    public static readonly string[] WeekdayNames = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"];

    public static string Field(this Random random, int low, int high, bool mayWrap = false)
    {
        var first = random.Next(low, high + 1);
        var last = random.Next(mayWrap ? low : first, high + 1);
        return random.Next(7) switch
        {
            0 => "*",
            1 => $"{first}",
            2 => $"{first}-{last}",
            3 => $"{first}-{last}/{random.Next(1, 7)}",
            4 => $"*/{random.Next(1, high - low + 1)}",
            5 => $"{first}/{random.Next(1, high - low + 1)}",
            _ => $"{first},{last},{random.Next(low, high + 1)}",
        };
    }

    /// <summary>Returns one sign of the day-of-month field, with numbers up to the given one.</summary>
    public static string MonthSign(this Random random, int highest) => random.Next(5) switch
    {
        0 => "L",
        1 => "LW",
        2 => $"L-{random.Next(1, highest)}",
        3 => $"L-{random.Next(1, highest)}W",
        _ => $"{random.Next(1, highest + 1)}W",
    };

    /// <summary>Returns one sign of the day-of-week field.</summary>
    public static string WeekSign(this Random random, int sunday)
    {
        var day = random.Next(2) == 0 ? $"{sunday + random.Next(7)}" : WeekdayNames[random.Next(7)];
        return random.Next(2) == 0 ? $"{day}L" : $"{day}#{random.Next(1, 6)}";
    }
}
