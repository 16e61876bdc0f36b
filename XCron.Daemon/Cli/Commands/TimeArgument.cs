using System.CommandLine;
using System.Globalization;
using System.Text;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Reads a time in every form of the API. Without a zone it is local, as the commands show it.</summary>
internal static class TimeArgument
{
    private static readonly Wording Expected = FieldRefusals.TimeOfOption;

    /// <summary>Null if the option was not given. A duration without a sign is in the past.</summary>
    public static Moment? GetTime(this Invocation cli, Option<string> option) =>
        cli.Get(option) is { } given ? Read(cli, option, given) : null;

    /// <summary>The same for the end of a range. A date includes its whole day.</summary>
    /// <param name="option">Such as --until.</param>
    /// <param name="isIncluded">Whether the result is the last moment of the range, or the first after it.</param>
    public static Moment? GetEnd(this Invocation cli, Option<string> option, bool isIncluded = false) =>
        DateOf(cli.Get(option), cli.Times) is { Year: < 9999 } date
            ? new Moment(Read(cli, option, $"{date.AddDays(1):O}").UnixMs - (isIncluded ? 1 : 0))
            : cli.GetTime(option);

    /// <summary>
    /// For an option that is read in a task's zone. Null unless it is a date and time without a zone. It warns if this
    /// machine's clock would give another time.
    /// </summary>
    public static DateTime? GetLocalTime(this Invocation cli, Option<string> option, string zone)
    {
        var time = TimeParser.Parse(Encoding.UTF8.GetBytes(cli.Get(option) ?? ""), cli.Times.Now.UnixMs);
        if (time is not { Form: TimeForm.LocalDate, UnixMs: >= 0 and <= UnixTime.LastMs })
            return null;

        // For a LocalDate, UnixMs is the written time as if it were UTC. InZone places it in the task's zone, and
        // Times.Find in the zone of this machine.
        if (time.InZone(zone) is var there && there.UnixMs != cli.Times.Find(time.UnixMs)?.UnixMs)
        {
            cli.Terminal.Warn(
                $"{option.Name} {cli.Get(option)} is read in the task's zone, {zone}"
                + (there.Form == TimeForm.None ? "" : $". Your time is {cli.Times.WithOffset(new(there.UnixMs))}"));
        }

        return DateTime.UnixEpoch.AddMilliseconds(time.UnixMs);
    }

    /// <summary>Null unless the text is a date without a time, or a word for one.</summary>
    /// <param name="text">As it was typed.</param>
    /// <param name="times">Has the zone in which "today" is meant.</param>
    public static DateOnly? DateOf(string? text, LocalTimes times) => text?.ToLowerInvariant() switch
    {
        "yesterday" => times.Today.AddDays(-1),
        "today" => times.Today,
        "tomorrow" => times.Today.AddDays(1),
        _ => DateOnly.TryParseExact(text, ["yyyy-M-d", "yyyy/M/d"], CultureInfo.InvariantCulture, default, out var date)
            ? date
            : null,
    };

    /// <summary>As the value of a parameter or field.</summary>
    public static string? ToApi(this Moment? moment) => moment is { } time ? UnixTime.Format(time.UnixMs) : null;

    private static Moment Read(Invocation cli, Option<string> option, string given)
    {
        var now = cli.Times.Now;

        // A date alone means its midnight, and a time of day alone means today.
        var text = given;
        if (DateOf(given, cli.Times) is { } date)
            text = $"{date:O} 00:00";
        else if (TimeOnly.TryParseExact(given, ["H:mm", "H:mm:ss"], CultureInfo.InvariantCulture, default, out var at))
            text = string.Create(CultureInfo.InvariantCulture, $"{cli.Times.Format(now, "yyyy-MM-dd")} {at:HH:mm:ss}");
        var time = TimeParser.Parse(Encoding.UTF8.GetBytes(text), now.UnixMs);

        // Nobody who types "30" means the first minute of 1970.
        var isTime = time is { Form: not TimeForm.None, UnixMs: >= 0 and <= UnixTime.LastMs }
            and not { Form: TimeForm.Unix, UnixMs: < 1_000_000_000_000 };
        if (!isTime)
            throw CommandException.Usage(time.Refusal(option.Name, $"\"{given}\"", Expected, default).Message);

        return new Moment(time.Form switch
        {
            // The parser has read "2h" as two hours from now. Here it means two hours ago.
            TimeForm.Delay when given[0] is not ('+' or '-') => now.UnixMs - (time.UnixMs - now.UnixMs),
            TimeForm.LocalDate => cli.Times.Find(time.UnixMs)?.UnixMs ?? throw CommandException.Usage(
                $"{option.Name} is a local time, but {cli.Times.Problem}. Correct TZ, or add a zone to the time"),
            _ => time.UnixMs,
        });
    }
}
