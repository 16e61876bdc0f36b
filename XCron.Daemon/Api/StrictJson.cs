using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace XCron.Daemon.Api;

/// <summary>
/// Reads the JSON of a request field by field. Unknown fields, duplicates and wrong types are errors. They are stored
/// in <see cref="Error"/> and end the reading. Invalid JSON throws a JsonException.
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

    private static ReadOnlySpan<byte> ByteOrderMark => [0xEF, 0xBB, 0xBF];

    private readonly ReadOnlySpan<byte> _json;
    private Utf8JsonReader _reader;

    public StrictJson(ReadOnlySpan<byte> json)
    {
        _json = json;
        _reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = int.MaxValue });
    }

    /// <summary>The first error, or null.</summary>
    public ApiError? Error { get; private set; }

    public readonly bool IsText => _reader.TokenType == JsonTokenType.String;

    public readonly bool IsNull => _reader.TokenType == JsonTokenType.Null;

    public readonly bool IsNumber => _reader.TokenType == JsonTokenType.Number;

    public static ApiError NotJson(JsonException exception)
    {
        // The message of the reader ends with the position, which is already reported. Its advice is for programmers.
        var message = exception.Message.Replace(
            " which is not supported in this mode. Change the reader options", "", StringComparison.Ordinal);
        var cut = message.IndexOf(" LineNumber:", StringComparison.Ordinal);
        return ApiError.BadRequest(
            $"the body is not JSON at line {exception.LineNumber + 1}, byte {exception.BytePositionInLine + 1}: " +
            (cut < 0 ? message : message[..cut]));
    }

    /// <summary>Starts reading the document, which must be one object.</summary>
    public bool OpenDocument()
    {
        if (_json.IsEmpty)
            return Fail(ApiError.BadRequest("the body is empty; must be a JSON object"));
        if (!Utf8.IsValid(_json))
            return Fail(ApiError.BadRequest($"the body is not valid UTF-8 at byte {FirstInvalid(_json) + 1}"));
        if (_json.StartsWith(ByteOrderMark))
            return Fail(ApiError.BadRequest("the body begins with a byte order mark; must begin with the JSON object"));
        _reader.Read();
        return _reader.TokenType == JsonTokenType.StartObject ||
            Fail(ApiError.BadRequest($"the body is {ShownValue()}; must be a JSON object"));
    }

    /// <summary>Checks that nothing follows the document.</summary>
    public bool CloseDocument()
    {
        if (Error is null)
            _reader.Read();
        return Error is null;
    }

    /// <summary>Moves to the value of the next field, and returns the number of the field in the table.</summary>
    /// <param name="table">The fields of this object.</param>
    /// <param name="seen">One bit for each field that was read. Starts with 0.</param>
    public int NextField(FieldTable table, ref uint seen)
    {
        if (Error is not null)
            return End;
        _reader.Read();
        if (_reader.TokenType == JsonTokenType.EndObject)
            return End;
        var name = _reader.ValueIsEscaped ? Unescaped() : _reader.ValueSpan;
        if (Error is not null)
            return End;
        var field = table.Find(name);
        if (field < 0)
        {
            Fail(table.Unknown(name));
            return End;
        }

        if ((seen & (1u << field)) != 0)
        {
            Fail(table.Duplicate(field));
            return End;
        }

        seen |= 1u << field;
        _reader.Read();
        return field;
    }

    /// <summary>Moves to the next entry of an object with arbitrary names. False at the end.</summary>
    public bool NextEntry(out ReadOnlySpan<byte> name)
    {
        name = default;
        if (Error is not null)
            return false;
        _reader.Read();
        if (_reader.TokenType == JsonTokenType.EndObject)
            return false;
        name = _reader.ValueIsEscaped ? Unescaped() : _reader.ValueSpan;
        _reader.Read();
        return Error is null;
    }

    /// <summary>Moves to the next element of an array. False at the end.</summary>
    public bool NextElement()
    {
        _reader.Read();
        return _reader.TokenType != JsonTokenType.EndArray;
    }

    public bool Object(FieldTable table, int field) =>
        _reader.TokenType == JsonTokenType.StartObject || Refuse(table, field);

    public bool Array(FieldTable table, int field) =>
        _reader.TokenType == JsonTokenType.StartArray || Refuse(table, field);

    /// <summary>The text in UTF-8 without escapes. Refers to the document if there are no escapes.</summary>
    public bool Text(FieldTable table, int field, out ReadOnlySpan<byte> utf8)
    {
        utf8 = default;
        if (_reader.TokenType != JsonTokenType.String)
            return Refuse(table, field);
        utf8 = _reader.ValueIsEscaped ? Unescaped() : _reader.ValueSpan;
        return Error is null;
    }

    public bool Integer(FieldTable table, int field, int least, int most, out int value)
    {
        value = 0;
        return (IsNumber && _reader.TryGetInt32(out value) && value >= least && value <= most) || Refuse(table, field);
    }

    public bool Boolean(FieldTable table, int field, out bool value)
    {
        value = _reader.TokenType == JsonTokenType.True;
        return value || _reader.TokenType == JsonTokenType.False || Refuse(table, field);
    }

    /// <summary>Reads a whole number from 0 to 2^53. A larger one could overflow when it is increased.</summary>
    public bool Count(FieldTable table, int field, out long value)
    {
        value = 0;
        return (IsNumber && _reader.TryGetInt64(out value) && value is >= 0 and <= 1L << 53) || Refuse(table, field);
    }

    /// <summary>Reads a time: a string of Unix seconds, which must not be 0.</summary>
    public bool Time(FieldTable table, int field, out long unixMs)
    {
        unixMs = 0;
        if (!Text(table, field, out var text))
            return false;
        var isTime = UnixTime.TryParse(Encoding.UTF8.GetString(text), UnixTime.LastDueMs, out unixMs) && unixMs > 0;
        return isTime || Refuse(table, field);
    }

    public bool Number(FieldTable table, int field, double least, double most, out double value)
    {
        value = 0;
        return (IsNumber && _reader.TryGetDouble(out value) && value >= least && value <= most) || Refuse(table, field);
    }

    /// <summary>Reads a number of seconds and rounds it to milliseconds.</summary>
    public bool Seconds(FieldTable table, int field, long leastMs, long mostMs, out long milliseconds)
    {
        const decimal MsPerSecond = 1000;
        milliseconds = 0;
        if (!IsNumber || !_reader.TryGetDecimal(out var seconds))
            return Refuse(table, field);
        if (seconds < leastMs / MsPerSecond || seconds > mostMs / MsPerSecond)
            return Refuse(table, field);
        milliseconds = (long)decimal.Round(seconds * MsPerSecond);
        return true;
    }

    /// <summary>Returns the bytes of an object in the document.</summary>
    public bool RawObject(FieldTable table, int field, out ReadOnlySpan<byte> raw)
    {
        raw = default;
        if (!Object(table, field))
            return false;
        var start = (int)_reader.TokenStartIndex;
        if (!PassObject())
        {
            return Fail(ApiError.BadRequest(
                $"{table.Path(field)} is nested deeper than {MaxObjectDepth}; must be {table.Expected(field)}"));
        }

        raw = _json[start..(int)_reader.BytesConsumed];
        return true;
    }

    /// <summary>Skips the current object. False if it has too many levels.</summary>
    public bool PassObject()
    {
        var around = _reader.CurrentDepth;
        do
        {
            // The depth of the current token.
            if (_reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray &&
                _reader.CurrentDepth - around == MaxObjectDepth)
                return false;
            _reader.Read();
        }
        while (_reader.CurrentDepth > around);
        return true;
    }

    /// <summary>The current value.</summary>
    public readonly byte[] CopyOfValue()
    {
        var ahead = _reader;
        var start = (int)ahead.TokenStartIndex;
        ahead.Skip();
        return _json[start..(int)ahead.BytesConsumed].ToArray();
    }

    /// <summary>The current token in the document.</summary>
    public readonly ReadOnlySpan<byte> RawToken() => _reader.ValueSpan;

    /// <summary>Skips the current value.</summary>
    public void SkipValue() => _reader.Skip();

    /// <summary>Rejects the current value. The error names the field, the value and what is allowed.</summary>
    public bool Refuse(FieldTable table, int field) =>
        Fail(ApiError.BadRequest($"{table.Path(field)} is {ShownValue()}; must be {table.Expected(field)}"));

    /// <summary>Rejects an entry of an object with arbitrary names.</summary>
    public bool RefuseEntry(FieldTable table, int field, ReadOnlySpan<byte> name, string why) =>
        Fail(ApiError.BadRequest($"{table.Path(field)} has \"{Shown(name)}\": {why}"));

    /// <summary>The current value for an error message.</summary>
    public readonly string ShownValue() => _reader.TokenType switch
    {
        JsonTokenType.StartObject => "an object",
        JsonTokenType.StartArray => "an array",
        JsonTokenType.String => $"\"{Shown(_reader.ValueSpan)}\"",
        _ => Shown(_reader.ValueSpan),
    };

    public bool Fail(ApiError error)
    {
        Error ??= error;
        return false;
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

    private ReadOnlySpan<byte> Unescaped()
    {
        var text = new byte[_reader.ValueSpan.Length];
        try
        {
            return text.AsSpan(0, _reader.CopyString(text));
        }
        catch (InvalidOperationException)
        {
            // The reader throws this if an escaped surrogate pair is incomplete.
            Fail(ApiError.BadRequest(
                $"\"{Shown(_reader.ValueSpan)}\" has half of a surrogate pair, which is not text"));
            return default;
        }
    }
}
