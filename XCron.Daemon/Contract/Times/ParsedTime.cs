using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Times;

/// <summary>A time that a request gave, or the reason why the text is not a time.</summary>
internal readonly record struct ParsedTime
{
    private const long MsPerSecond = 1000;

    public TimeForm Form { get; private init; }

    /// <summary>Rounded down. For a local date and time, as if its zone were UTC.</summary>
    public long UnixMs { get; private init; }

    /// <summary>Whether the text has a fraction of a millisecond.</summary>
    public bool IsRounded { get; private init; }

    /// <summary>The offset from UTC that the text has, or null.</summary>
    public TimeSpan? Offset { get; init; }

    /// <summary>What is wrong and what to do, as a text after "which". Null if there is no specific advice.</summary>
    public Wording? Problem { get; private init; }

    /// <summary>The error if a time zone is unknown, or null.</summary>
    public ApiError? ZoneError { get; private init; }

    public static ParsedTime Of(TimeForm form, long unixMs) => new() { Form = form, UnixMs = unixMs };

    public static ParsedTime Of(TimeForm form, decimal unixMs) =>
        new() { Form = form, UnixMs = (long)decimal.Floor(unixMs), IsRounded = !decimal.IsInteger(unixMs) };

    public static ParsedTime Wrong(Wording problem) => new() { Problem = problem };

    /// <summary>Turns a local date and time into a moment, and returns other forms as they are.</summary>
    public ParsedTime InZone(string? timezone)
    {
        if (Form != TimeForm.LocalDate)
            return this;
        if (timezone is null)
            return Wrong(FieldRefusals.NoOffset);
        if (!ZoneCatalog.TryFind(timezone, out var zone))
            return new() { ZoneError = new(ApiCode.UnknownTimezone, ScheduleParser.RefuseTimezone(timezone).Text) };

        // As in cron: a time that the clock skips is due when the gap ends, and one that it repeats the first time. A
        // time that is out of range stays so in every zone.
        var unixMs = UnixMs is < 0 or > UnixTime.LastMs
            ? UnixMs
            : (zone.FirstReached(UnixMs / MsPerSecond) * MsPerSecond) + (UnixMs % MsPerSecond);
        return this with { Form = TimeForm.Date, UnixMs = unixMs };
    }

    /// <summary>Whether the zone has the offset of the text at this time. Null if that is not known.</summary>
    public bool? HasOffsetOf(string timezone) =>
        Offset is { } offset && UnixMs is >= 0 and <= UnixTime.LastMs && ZoneCatalog.TryFind(timezone, out var zone)
            ? zone.ToLocal(UnixMs).Offset == offset
            : null;

    /// <summary>The error for a text that is no time.</summary>
    /// <param name="path">The name of the field.</param>
    /// <param name="shown">The value as a message shows it.</param>
    /// <param name="expected">The allowed values, as a text after "must be".</param>
    /// <param name="code">The code of the error.</param>
    public ApiError Refusal(string path, object shown, Wording expected, int code)
    {
        var value = FieldRefusals.WrongValue(path, shown);

        // A caller that asks for BadRequest gets that code for an unknown zone too, with the name of the field. Any
        // other caller, such as the check of a task's format, gets UnknownTimezone.
        if (ZoneError is { } error)
            return code == ApiCode.BadRequest ? ApiError.BadRequest(FieldRefusals.At(value, error.Text)) : error;
        return new ApiError(
            code, Problem is null ? FieldRefusals.MustBe(value, expected) : FieldRefusals.Which(value, Problem));
    }
}

/// <summary>How a time is written.</summary>
internal enum TimeForm
{
    /// <summary>The text is no time.</summary>
    None,

    Unix,

    /// <summary>A duration from now.</summary>
    Delay,

    /// <summary>A date and time with an offset or a zone.</summary>
    Date,

    /// <summary>A date and time that still needs a zone.</summary>
    LocalDate,
}
