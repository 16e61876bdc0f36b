using System.Buffers.Text;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Json;

/// <summary>
/// Reads the JSON of a request field by field. Invalid JSON, unknown fields, duplicates and wrong types are errors. The
/// first one is stored in <see cref="Error"/> and ends the reading. No input makes a method throw. A value of
/// another type is accepted if it has only one meaning, such as "30" for 30.
/// </summary>
internal ref struct StrictJson
{
    /// <summary>Returned by <see cref="NextField"/> after the last field or an error.</summary>
    public const int End = -1;

    /// <summary>
    /// How many levels an object of the user can have, including itself, independent of its position in the document.
    /// The reader's own limit also includes the surrounding levels.
    /// </summary>
    public const int MaxObjectDepth = 62;

    private const int MaxShownBytes = 64;

    private const decimal MsPerSecond = 1000;
    private const decimal SecondsPerMs = 0.001m;

    /// <summary><see cref="NextField"/> remembers each field in one bit of a ulong.</summary>
    private const int MaxFields = 64;

    private readonly ReadOnlyMemory<byte> _json;
    private Utf8JsonReader _reader;

    public StrictJson(ReadOnlyMemory<byte> json)
    {
        _json = json;
        _reader = new Utf8JsonReader(json.Span, new JsonReaderOptions { MaxDepth = int.MaxValue });
    }

    /// <summary>The first error, or null.</summary>
    public ApiError? Error { get; private set; }

    public readonly bool IsNull => _reader.TokenType == JsonTokenType.Null;

    public readonly bool IsString => _reader.TokenType == JsonTokenType.String;

    /// <summary>Starts reading the document, which must be one object.</summary>
    public bool OpenDocument()
    {
        if (_json.IsEmpty)
            return Fail(ApiError.BadRequest(RequestRefusals.EmptyBody));
        if (!Utf8.IsValid(_json.Span))
            return Fail(ApiError.BadRequest(RequestRefusals.NotUtf8(FirstInvalid(_json.Span) + 1)));
        return Advance() && (_reader.TokenType == JsonTokenType.StartObject ||
            Fail(ApiError.BadRequest(RequestRefusals.NoObject(ShownValue()))));
    }

    /// <summary>Checks that nothing follows the document.</summary>
    public bool CloseDocument() => Advance();

    /// <summary>
    /// Moves to the value of the next field, and returns the number of the field in the table. Skips fields with null,
    /// unless null has a meaning for them.
    /// </summary>
    /// <param name="table">The fields of this object.</param>
    /// <param name="seen">One bit for each field that was read. Starts with 0.</param>
    public int NextField(FieldTable table, ref ulong seen)
    {
        while (NextName(out var name))
        {
            var field = table.Find(name, likely: BitOperations.Log2(seen));
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(field, MaxFields);
            if (field < 0 || (seen & (1UL << field)) != 0)
                Fail(field < 0 ? table.Unknown(name) : table.Duplicate(field));

            // After Fail, Advance returns false, so an unknown or duplicate field ends the loop here.
            if (!Advance())
                break;
            if (IsNull && table.Fields[field] is { IsNullable: false, RefusesNull: false })
                continue;
            seen |= 1UL << field;
            return field;
        }

        return End;
    }

    /// <summary>Moves to the next entry of an object with arbitrary names, and skips those with null.</summary>
    public bool NextEntry(out ReadOnlySpan<byte> name)
    {
        while (NextName(out name) && Advance())
        {
            if (!IsNull)
                return true;
        }

        return false;
    }

    /// <summary>Like <see cref="NextEntry"/>, but also stops at an entry with null.</summary>
    public bool NextEntryOrNull(out ReadOnlySpan<byte> name) => NextName(out name) && Advance();

    /// <summary>Moves to the next element of an array. False at the end.</summary>
    public bool NextElement() => Advance() && _reader.TokenType != JsonTokenType.EndArray;

    public bool Object(FieldTable table, int field) =>
        _reader.TokenType == JsonTokenType.StartObject || Refuse(table, field);

    public bool Array(FieldTable table, int field) =>
        _reader.TokenType == JsonTokenType.StartArray || Refuse(table, field);

    /// <summary>A string without its escapes, or a number, true or false as it is written.</summary>
    public bool Scalar(out ReadOnlyMemory<byte> utf8)
    {
        utf8 = default;
        if (Error is not null || _reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray)
            return false;
        var start = (int)_reader.TokenStartIndex;
        utf8 = _reader.TokenType switch
        {
            JsonTokenType.String when _reader.ValueIsEscaped => Unescaped(),
            JsonTokenType.String => _json.Slice(start + 1, _reader.ValueSpan.Length),
            _ => _json.Slice(start, _reader.ValueSpan.Length),
        };
        return Error is null;
    }

    /// <summary>The text in UTF-8 without escapes. Refers to the document if there are no escapes.</summary>
    public bool Text(FieldTable table, int field, out ReadOnlySpan<byte> utf8)
    {
        var isText = TextMemory(table, field, out var memory);
        utf8 = memory.Span;
        return isText;
    }

    /// <summary>Like <see cref="Text"/>, for a text that is kept while the document is.</summary>
    public bool TextMemory(FieldTable table, int field, out ReadOnlyMemory<byte> utf8)
    {
        utf8 = default;
        var isText = _reader.TokenType == JsonTokenType.String
            || (_reader.TokenType == JsonTokenType.Number && table.Fields[field].TakesNumber);
        return isText ? Scalar(out utf8) : Refuse(table, field);
    }

    /// <inheritdoc cref="Text"/>
    public bool String(FieldTable table, int field, out string text)
    {
        var isText = Text(table, field, out var utf8);
        text = Encoding.UTF8.GetString(utf8);
        return isText;
    }

    /// <summary>Whether the value is a number, or a string with one. Reports no error.</summary>
    public bool IsNumber(out decimal value)
    {
        value = 0;
        if (!Scalar(out var text))
            return false;

        // Most numbers are whole, and skip the slow parser of decimals.
        if (!Utf8Parser.TryParse(text.Span, out long whole, out var read) || read != text.Length)
            return Utf8Parser.TryParse(text.Span, out value, out read) && read == text.Length;
        value = whole;
        return true;
    }

    public bool Integer(FieldTable table, int field, int least, int most, out int value)
    {
        var isRead = Whole(table, field, least, most, out var whole);
        value = (int)whole;
        return isRead;
    }

    /// <summary>Reads a whole number from 0 to 2^53. A larger one could overflow when it is increased.</summary>
    public bool Count(FieldTable table, int field, out long value) => Whole(table, field, 0, 1L << 53, out value);

    public bool Number(FieldTable table, int field, double least, double most, out double value)
    {
        value = 0;
        var isNumber = Scalar(out var text)
            && double.TryParse(text.Span, NumberStyles.Float, CultureInfo.InvariantCulture, out value);
        return (isNumber && value >= least && value <= most) || Refuse(table, field);
    }

    public bool Boolean(FieldTable table, int field, out bool value)
    {
        value = Scalar(out var text) && Ascii.EqualsIgnoreCase(text.Span, "true"u8);
        return value || Ascii.EqualsIgnoreCase(text.Span, "false"u8) || Refuse(table, field);
    }

    /// <summary>Reads a number of seconds, or a duration such as "1h30m", and rounds it to milliseconds.</summary>
    public bool Seconds(FieldTable table, int field, long leastMs, long mostMs, out long milliseconds)
    {
        milliseconds = 0;
        if (!IsNumber(out var seconds))
        {
            if (!Scalar(out var text) || !DurationParser.TryParse(text.Span, out var durationMs))
                return Refuse(table, field);
            seconds = durationMs / MsPerSecond;
        }

        if (seconds < leastMs * SecondsPerMs || seconds > mostMs * SecondsPerMs)
            return Refuse(table, field);
        milliseconds = (long)decimal.Round(seconds * MsPerSecond);
        return true;
    }

    /// <summary>Reads a time in a request. A delay counts from <paramref name="nowMs"/>.</summary>
    public bool Time(FieldTable table, int field, long nowMs, out long unixMs)
    {
        unixMs = 0;
        return Text(table, field, out var text)
            && (TimeParser.Read(table.Path(field), text, nowMs, null, out unixMs) is not { } error || Fail(error));
    }

    /// <summary>
    /// Reads a time that xcron stored. It cannot be 0 or a delay. Its Unix seconds can have 11 digits, one more than in
    /// a request, because a schedule can have such late due times.
    /// </summary>
    public bool Time(FieldTable table, int field, out long unixMs)
    {
        var time = Scalar(out var text) ? TimeParser.Parse(text.Span, nowMs: 0).InZone(null) : default;
        unixMs = time.UnixMs;
        return time is { Form: TimeForm.Unix or TimeForm.Date, UnixMs: > 0 and <= UnixTime.LastDueMs }
            || Fail(time.Refusal(table.Path(field), ShownValue(), table.Expected(field), ApiCode.BadRequest));
    }

    /// <summary>Returns the bytes of an object or array in the document.</summary>
    public bool RawValue(FieldTable table, int field, out ReadOnlyMemory<byte> raw)
    {
        raw = default;
        if (_reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
            return Refuse(table, field);
        var start = (int)_reader.TokenStartIndex;
        if (!PassValue())
        {
            return Fail(ApiError.BadRequest(
                FieldRefusals.TooDeep(table.Path(field), MaxObjectDepth, table.Expected(field))));
        }

        raw = _json[start..(int)_reader.BytesConsumed];
        return true;
    }

    /// <summary>Skips the current value, and returns its bytes in the document.</summary>
    public ReadOnlyMemory<byte> SkipValue()
    {
        var start = (int)_reader.TokenStartIndex;
        var depth = _reader.CurrentDepth;
        var isInside = _reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray;
        while (isInside)
            isInside = Advance() && _reader.CurrentDepth > depth;
        return Error is null ? _json[start..(int)_reader.BytesConsumed] : default;
    }

    /// <summary>Rejects the current value. The error names the field, the value and what is allowed.</summary>
    public bool Refuse(FieldTable table, int field)
    {
        var declared = table.Fields[field];
        var shown = ShownValue(declared);
        var error = ApiError.BadRequest(FieldRefusals.Wrong(table.Path(field), shown, table.Expected(field)));
        return Fail(error with { IsAboutShape = declared is { Type: FieldType.Object, Fields: not null } });
    }

    /// <summary>Rejects an entry of an object with arbitrary names.</summary>
    public bool RefuseEntry(FieldTable table, int field, ReadOnlySpan<byte> name, Wording why) =>
        Fail(ApiError.BadRequest(FieldRefusals.WrongEntry(table.Path(field), Shown(name), why)));

    /// <summary>The current value for an error message.</summary>
    public readonly Wording ShownValue() => _reader.TokenType switch
    {
        JsonTokenType.StartObject => FieldRefusals.AnObject,
        JsonTokenType.StartArray => FieldRefusals.AnArray,
        JsonTokenType.String =>
            Wording.Same($"\"{Shown(JsonEscapes.Readable(_reader.ValueSpan, MaxShownBytes + 1))}\""),
        _ => Wording.Same(Shown(_reader.ValueSpan)),
    };

    /// <summary>Like <see cref="ShownValue()"/>, but hides a string that may be a secret.</summary>
    public readonly Wording ShownValue(Field field) =>
        field.MayHaveSecrets && IsString ? FieldRefusals.AString : ShownValue();

    public bool Fail(ApiError error)
    {
        Error ??= error;
        return false;
    }

    public static ApiError NotJson(JsonException exception, ReadOnlySpan<byte> body)
    {
        var hasLostQuotes = body.TrimStart(" \t\r\n'"u8).StartsWith("{"u8) && body.Contains((byte)':')
            && !body.Contains((byte)'"');
        if (hasLostQuotes || body.StartsWith("'{"u8))
            return ApiError.BadRequest(RequestRefusals.LostQuotes);

        // The message of the reader ends with the position, which is already reported. Its advice is for programmers.
        var message = exception.Message.Replace(
            " which is not supported in this mode. Change the reader options", "", StringComparison.Ordinal);
        var cut = message.IndexOf(" LineNumber:", StringComparison.Ordinal);
        return ApiError.BadRequest(
            RequestRefusals.NotJson(
            exception.LineNumber + 1, exception.BytePositionInLine + 1, cut < 0 ? message : message[..cut]));
    }

    private static string Shown(ReadOnlySpan<byte> utf8) => utf8.Length <= MaxShownBytes
        ? Encoding.UTF8.GetString(utf8)
        : Encoding.UTF8.GetString(utf8[..MaxShownBytes]) + "…";

    private static int FirstInvalid(ReadOnlySpan<byte> utf8)
    {
        var position = 0;
        while (Rune.DecodeFromUtf8(utf8[position..], out _, out var consumed) == System.Buffers.OperationStatus.Done)
            position += consumed;
        return position;
    }

    private bool Whole(FieldTable table, int field, long least, long most, out long value)
    {
        var isWhole = IsNumber(out var number) && number >= least && number <= most && decimal.IsInteger(number);
        value = isWhole ? (long)number : 0;
        return isWhole || Refuse(table, field);
    }

    /// <summary>Moves to the next name in an object. False at its end.</summary>
    private bool NextName(out ReadOnlySpan<byte> name)
    {
        name = default;
        if (!Advance() || _reader.TokenType == JsonTokenType.EndObject)
            return false;
        name = _reader.ValueIsEscaped ? Unescaped().Span : _reader.ValueSpan;
        return Error is null;
    }

    /// <summary>Moves to the next token, if there is one. False after an error.</summary>
    private bool Advance()
    {
        if (Error is not null)
            return false;
        try
        {
            _reader.Read();
            return true;
        }
        catch (JsonException exception)
        {
            return Fail(NotJson(exception, _json.Span));
        }
    }

    /// <summary>Skips the current object or array. False if it has too many levels, or after an error.</summary>
    private bool PassValue()
    {
        var around = _reader.CurrentDepth;
        do
        {
            if (_reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray &&
                _reader.CurrentDepth - around == MaxObjectDepth)
                return false;
        }
        while (Advance() && _reader.CurrentDepth > around);
        return Error is null;
    }

    private ReadOnlyMemory<byte> Unescaped()
    {
        var text = new byte[_reader.ValueSpan.Length];
        try
        {
            return text.AsMemory(0, _reader.CopyString(text));
        }
        catch (InvalidOperationException)
        {
            // The reader throws this if an escaped surrogate pair is incomplete.
            Fail(ApiError.BadRequest(RequestRefusals.HalfPair(Shown(_reader.ValueSpan))));
            return default;
        }
    }
}
