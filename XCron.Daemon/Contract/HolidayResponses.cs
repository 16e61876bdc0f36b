using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>The data of readHolidays.</summary>
internal sealed record HolidaysResponse : ResponseWithWarnings
{
    [Description("What each file has, in the order of the request.")]
    public required IReadOnlyList<HolidayFileResponse> Files { get; init; }

    [Description("What is wrong in the files, each with its file and line.")]
    public required IReadOnlyList<string> Errors { get; init; }

    [Description("The calendar with the days of the files. Left out while there are errors or undecided groups.")]
    public LoadedCalendar? Calendar { get; init; }
}

internal sealed record HolidayFileResponse
{
    [Description("Whether a person should see what its groups become.")]
    public required bool NeedsReview { get; init; }

    [Description("The days that have the same text, kind and mark.")]
    public required IReadOnlyList<HolidayGroup> Groups { get; init; }
}

internal sealed record HolidayGroup
{
    [Description("Its kinds, such as type=optional. Empty if the file has none.")]
    public required string Kinds { get; init; }

    [Description("The other words of its rows.")]
    public required string Text { get; init; }

    [Description("What its days become: off, on, skip or undecided.")]
    [OneOf(ValueSet.DayMeaning)]
    public required string Meaning { get; init; }

    [Description("The number of its days.")]
    public required int Days { get; init; }

    [Description("The first three of them.")]
    public required IEnumerable<string> Dates { get; init; }
}

internal sealed record LoadedCalendar
{
    [Description("The days off, in order.")]
    public required IEnumerable<string> Off { get; init; }

    [Description("The extra working days, in order.")]
    public required IEnumerable<string> On { get; init; }

    [Description("The date after which only weekdays count; null for none.")]
    public required string? Through { get; init; }
}
