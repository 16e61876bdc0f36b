using System.Text.RegularExpressions;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>What a column of a table of days is for. The fields of ICS events count as columns too.</summary>
internal enum ColumnRole
{
    /// <summary>A column that xcron does not know. It is shown.</summary>
    Words,

    /// <summary>The names of the days.</summary>
    Title,

    /// <summary>Its name says that it sorts the days into kinds.</summary>
    Kind,
    Region,

    /// <summary>It is shown only if its values turn out to be kinds, or are phrases.</summary>
    Detail,
    Date,

    /// <summary>Dates that are working days unless a flag says otherwise.</summary>
    TradingDate,
    End,
    EndTime,
    IsOpen,
    IsClosed,

    /// <summary>Unlike in <see cref="IsClosed"/>, "no" need not mean work: a Sunday is no holiday either.</summary>
    IsHoliday,
    Ignored,
}

/// <summary>A column of a table of days, known by the name in its header.</summary>
internal sealed partial record DayColumn(int Index, string Name, ColumnRole Role)
{
    public const int MaxCount = 100;

    private const int MaxNameChars = 40;

    public string ShortName => Name.Length > MaxNameChars ? Name[..MaxNameChars] : Name;

    public bool IsDate => Role is ColumnRole.Date or ColumnRole.TradingDate;

    public bool IsFlag => Role is ColumnRole.IsOpen or ColumnRole.IsClosed or ColumnRole.IsHoliday;

    public bool IsShown => Role is ColumnRole.Words or ColumnRole.Title or ColumnRole.Kind or ColumnRole.Region;

    public static DayColumn Unnamed(int index) => new(index, $"column {index + 1}", ColumnRole.Words);

    public static DayColumn[] Of(string[] header)
    {
        DayColumn[] columns =
            [.. header.Select(static (name, index) => name == "" ? Unnamed(index) : new(index, name, RoleOf(name)))];

        // pandas writes the numbers of the rows into a first column without a name.
        if (header[0] is "" or "#")
            columns[0] = columns[0] with { Role = ColumnRole.Ignored };

        // A column "day" or "holiday" has the dates only if no other column does.
        if (!columns.Any(static column => column.IsDate)
            && Array.Find(columns, static column => OtherDate().IsMatch(column.Name)) is { } date)
            columns[date.Index] = date with { Role = ColumnRole.Date };
        return columns;
    }

    public static bool? FlagOf(string cell) => cell.ToUpperInvariant() switch
    {
        "1" or "1.0" or "TRUE" or "T" or "YES" or "Y" or "是" or "✓" or "✔" or "√" => true,
        "0" or "0.0" or "FALSE" or "F" or "NO" or "N" or "否" or "✗" or "✘" or "×" => false,
        _ => null,
    };

    /// <summary>What a cell of this column of flags means. Null if the cell is not understood.</summary>
    public DayMeaning? MeaningOf(string cell, DaySpan days)
    {
        // The calendar of Taiwan's government has 0 and 2.
        var flag = cell == "2" && Name == "是否放假" ? true : FlagOf(cell);
        if (flag is null)
            return DayMarks.Of([cell], days);
        return flag == (Role == ColumnRole.IsOpen) ? DayMeaning.On : DayMeaning.Off;
    }

    private static ColumnRole RoleOf(string name)
    {
        var known = KnownNames().Match(string.Concat(name.Where(char.IsLetterOrDigit)));
        return Array.Find(Enum.GetValues<ColumnRole>(), role => known.Groups[role.ToString()].Success);
    }

    /// <summary>Each group has the name of a role.</summary>
    [GeneratedRegex(
        "^((?<Date>(cal|calendar|holiday|start|begin|from)?dates?|start|begin|from|ds|dt|datum|fecha|日付|.*休日月日"
        + "|(西元|公历|日历|放假|假期|节假日|休市|开始|起始)?日期|开始)"
        + "|(?<TradingDate>(trade|trading|business|work|working)dates?|交易日期)"
        + "|(?<End>(end|to|last)date|end|to|until|through|(结束|截止)(日期)?)|(?<EndTime>endtime|结束时间)"
        + "|(?<IsOpen>(is)?(open|work|working|trade|trading|business)(day)?(flag)?"
        + "|(是否)?(开市|开盘|交易日?|工作日|上班))"
        + "|(?<IsClosed>(is)?(closed?|off|offday|dayoff|rest|restday)|(是否)?(放假|休市|休息日?))"
        + "|(?<IsHoliday>(is)?(public|bank)?holiday(flag)?|(是否)?节?假日)"
        + "|(?<Title>(holiday)?name|title|subject|summary|.*名称|节日|假期)"
        + "|(?<Kind>(day|holiday)?type|kind|category|类型|类别)"
        + "|(?<Region>exchange|market|country(code)?|region|state|division|jurisdiction|交易所|地区)"
        + "|(?<Ignored>id|index|no|序号|unnamed0|year|month|年份?|月份?|week|weekday|dayofweek|dow|星期几?|周几"
        + "|(pre|prev|previous|next)trad(e|ing)(date|day)|[上下]一个?交易日|(more)?information|url|link|source"
        + "|(created|updated)(at)?))$",
        WrittenDates.AnyCase)]
    private static partial Regex KnownNames();

    [GeneratedRegex("^(days?|holidays?|节假日)$", WrittenDates.AnyCase)]
    private static partial Regex OtherDate();
}
