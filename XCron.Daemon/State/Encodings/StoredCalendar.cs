using System.Buffers.Binary;
using Google.Protobuf;
using XCron.Daemon.Platform;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Encodings;

/// <summary>A named calendar of working days. Immutable: a change replaces it.</summary>
internal sealed class StoredCalendar
{
    private const uint EveryWeekday = 0b111_1111;

    /// <param name="message">Must have passed <see cref="IsValid"/>, and must not change afterwards.</param>
    public StoredCalendar(CalendarMessage message)
    {
        Message = message;
        Days = new WorkCalendar((byte)message.Weekdays, DatesOf(message.Off), DatesOf(message.On), Through);
        Hash = HashOf(message.ToByteArray());
    }

    public CalendarMessage Message { get; }

    public string Name => Message.Name;

    public WorkCalendar Days { get; }

    /// <summary>Identifies the content. A task whose plan has another hash must be planned again.</summary>
    public long Hash { get; }

    /// <summary>The last date that the lists off and on cover, or null. After it, only weekdays count.</summary>
    public DateOnly? Through => ThroughOf(Message);

    /// <summary>
    /// The last date that the calendar covers, or null if it has no end. A calendar without weekdays ends with its last
    /// listed working day, unless it has <see cref="Through"/>.
    /// </summary>
    public DateOnly? LastDate => Through ?? (Message.Weekdays == 0 ? DateOnly.FromDayNumber(Message.On.Max()) : null);

    /// <summary>A hash of 52 bits plus 1. So it is never 0, and a JSON number can hold it exactly.</summary>
    public static long HashOf(ReadOnlySpan<byte> bytes) =>
        1 + (long)(BinaryPrimitives.ReadUInt64LittleEndian(ManagedSha256.Of(bytes)) >> 12);

    /// <summary>About how much memory a calendar takes: each date is in its message and in a set.</summary>
    public static long BytesOf(CalendarMessage message) => 512 + (32L * (message.Off.Count + message.On.Count));

    public static bool IsValid(CalendarMessage message) =>
        message is { Name: not "", Weekdays: <= EveryWeekday, Through: >= 0 }
        && message.Through <= DateOnly.MaxValue.DayNumber
        && message.Off.Concat(message.On).All(static day =>
            day >= new DateOnly(WorkCalendar.FirstYear, 1, 1).DayNumber
            && day <= new DateOnly(WorkCalendar.LastYear, 12, 31).DayNumber)
        && Refusal(message) is null;

    /// <summary>Says why these dates make no calendar, or returns null.</summary>
    public static Wording? Refusal(CalendarMessage message) =>
        WorkCalendar.Check((byte)message.Weekdays, DatesOf(message.Off), DatesOf(message.On), ThroughOf(message));

    public static DateOnly[] DatesOf(IEnumerable<int> days) => [.. days.Select(DateOnly.FromDayNumber)];

    public static DateOnly? ThroughOf(CalendarMessage message) =>
        message.Through == 0 ? null : DateOnly.FromDayNumber(message.Through);
}
