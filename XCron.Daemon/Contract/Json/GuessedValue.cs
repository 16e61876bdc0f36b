using System.Globalization;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;

namespace XCron.Daemon.Contract.Json;

/// <summary>
/// The value of an unknown field, and its conversions for the right field. Each returns JSON, or null if the meaning is
/// not certain or the value may be a secret.
/// </summary>
/// <param name="Text">A string without its quotes, a number, true or false. Null for anything else.</param>
/// <param name="Unit">The unit that the field's name ends with, such as "ms" for timeout_ms, or empty.</param>
internal sealed record GuessedValue(string? Text, string Unit = "")
{
    private const int MaxChars = 200;

    public static GuessedValue None { get; } = new(Text: null);

    private long? Count => long.TryParse(Text, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
        && count <= int.MaxValue ? count : null;

    private bool? Flag => Text?.ToLowerInvariant() switch { "true" => true, "false" => false, _ => null };

    /// <summary>A bare number has none, because some schedulers count seconds and others milliseconds.</summary>
    private string? Duration
    {
        get
        {
            var text = (Text + Unit).TrimStart('+');
            return text is [>= '0' and <= '9', ..] && DurationParser.TryParse(Encoding.UTF8.GetBytes(text), out _)
                ? text
                : null;
        }
    }

    public static GuessedValue Of(string text) =>
        text.Length is > 0 and <= MaxChars && !text.Any(char.IsControl) ? new(text) : None;

    public static string? Hidden(GuessedValue value, Field target) => null;

    /// <summary>The same value, if the target takes it.</summary>
    public static string? Same(GuessedValue value, Field target) => target switch
    {
        _ when value.Text is null => null,
        { Choices: { } choices } =>
            Quote(choices.FirstOrDefault(choice => choice.Equals(value.Text, StringComparison.OrdinalIgnoreCase))),
        { TakesDuration: true } => value.Unit == "" && value.Count is { } seconds
            ? InRange(seconds, target)
            : AsDuration(value, target),
        { Type: FieldType.Integer or FieldType.Number } => InRange(value.Count, target),
        { Type: FieldType.Boolean } => Write(value.Flag),
        { Name: "url" } => IsPlainUrl(value.Text) ? Quote(value.Text) : null,
        { Name: "timezone" } => ZoneCatalog.TryFind(value.Text, out var zone) ? Quote(zone.Timezone) : null,
        { Name: "task_id" } => value.Text.All(char.IsAsciiDigit) ? Quote(value.Text) : null,
        { Name: "run_id" } => IsRunId(value.Text) ? Quote(value.Text) : null,
        { Name: "name" or "queue" or "calendar" or "set" } =>
            Names.IsName(Encoding.UTF8.GetBytes(value.Text)) ? Quote(value.Text) : null,
        { Name: "text" or "token" or "log" } => null,
        { Holds: TextKind.Time } => AsTime(value, target),
        { Type: FieldType.Text } => Quote(value.Text),
        _ => null,
    };

    public static string? Opposite(GuessedValue value, Field target) => Write(!value.Flag);

    public static string? OneMore(GuessedValue value, Field target) => InRange(value.Count + 1, target);

    public static string? AsDuration(GuessedValue value, Field target)
    {
        if (value.Duration is not { } text || target.Range is not var (least, most))
            return null;
        _ = DurationParser.TryParse(Encoding.UTF8.GetBytes(text), out var milliseconds);
        var seconds = (double)milliseconds / 1000;
        return seconds >= least && seconds <= most ? Quote(text) : null;
    }

    public static string? AsDelay(GuessedValue value, Field target) =>
        value.Duration is { } delay ? Quote($"+{delay}") : null;

    public static string? AsInterval(GuessedValue value, Field target) =>
        value.Duration is { } interval ? Quote($"@every {interval}") : null;

    /// <summary>A bare "30m" could be a delay or an interval, so it is not passed on.</summary>
    public static string? AsSchedule(GuessedValue value, Field target)
    {
        if (value.Text is not { } text)
            return null;
        var isExpression = text.StartsWith('@') || text.Count(static letter => letter == ' ') >= 4;
        return Quote(FormatSuggestions.Meant(text)) ?? (isExpression ? Quote(text) : AsTime(value, target));
    }

    public static string? AsTime(GuessedValue value, Field target)
    {
        const long FirstTimestampMs = 1_000_000_000_000;
        var time = TimeParser.Parse(Encoding.UTF8.GetBytes(value.Text ?? ""), nowMs: 0);
        var isTime = time.Form switch
        {
            TimeForm.Unix => time.UnixMs >= FirstTimestampMs,
            TimeForm.Delay => value.Text is ['+' or '-', ..],
            _ => time.Form != TimeForm.None,
        };
        return isTime ? Quote(value.Text) : null;
    }

    public static string? AsPredecessor(GuessedValue value, Field target) =>
        value is { Text: { } name, Count: null } && Names.IsName(Encoding.UTF8.GetBytes(name))
            ? Quote($"@after {name}")
            : null;

    /// <summary>Translates the words that other schedulers have for the choices of overlap and misfire.</summary>
    public static string? AsChoice(GuessedValue value, Field target)
    {
        var word = FieldSuggestions.Plain(value.Text ?? "");
        var choice = word switch
        {
            "forbid" or "discardlater" or "donothing" or "ignorable" => "skip",
            "serialexecution" => "queue",
            "fireoncenow" or "fireandproceed" or "relaxed" => "fire_once",
            "strict" => "fire_all",
            _ => value.Text,
        };
        return Same(new(choice), target);
    }

    private static bool IsRunId(string text) =>
        text.Split('-') is [_, _] parts && parts.All(static part => part != "" && part.All(char.IsAsciiDigit));

    private static bool IsPlainUrl(string text) =>
        text.StartsWith("http", StringComparison.Ordinal) && UrlSecrets.Hide(text) == text;

    private static string? InRange(long? number, Field target) =>
        target.Range is var (least, most) && (number < least || number > most)
            ? null
            : number?.ToString(CultureInfo.InvariantCulture);

    private static string? Write(bool? flag) => flag switch { true => "true", false => "false", null => null };

    private static string? Quote(string? text) =>
        text is null ? null : $"\"{JsonEncodedText.Encode(text, ResponseJson.WriterOptions.Encoder)}\"";
}
