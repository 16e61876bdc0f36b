using System.Buffers;

namespace XCron.Daemon.Contract.Input;

/// <summary>
/// Splits UTF-8 text into JSON values, and keeps at most one in memory. Usually a value is a line. But jq spreads a
/// value over several lines, and curl --data removes all line breaks. A damaged line does not affect the next one.
/// </summary>
internal sealed class LineReader(Stream text, int maxLineBytes) : IDisposable
{
    private const int InitialBytes = 16 * 1024;

    // Invariant: the bytes from _start to _end were read and not returned yet.
    private byte[] _buffer = new byte[InitialBytes];
    private int _start;
    private int _end;
    private bool _isAtEnd;
    private long _lineBreaks;
    private long _heldBytes;

    private static ReadOnlySpan<byte> ByteOrderMark => [0xEF, 0xBB, 0xBF];

    private ReadOnlySpan<byte> Unread => _buffer.AsSpan(_start, _end - _start);

    /// <summary>Reads the next value, or null at the end. Its bytes are valid until the next call.</summary>
    /// <exception cref="InsufficientMemoryException">Clients use all their memory.</exception>
    public async ValueTask<Line?> NextAsync(CancellationToken cancellationToken)
    {
        // Fewer than three bytes may be the beginning of a byte order mark, so read on until that is clear.
        SkipBlanks();
        while (Unread.Length < ByteOrderMark.Length && !_isAtEnd)
        {
            await FillAsync(cancellationToken);
            SkipBlanks();
        }

        if (Unread.IsEmpty)
            return null;

        var search = new EndSearch();
        var length = 0;
        var isTooLong = false;
        var hasEnded = search.Advance(Unread, ref length);
        while (!hasEnded && !_isAtEnd)
        {
            // The bytes of a value that is too long are dropped, and the search for its end goes on.
            isTooLong |= length > maxLineBytes;
            if (isTooLong)
            {
                _start = _end;
                length = 0;
            }

            await FillAsync(cancellationToken);
            hasEnded = search.Advance(Unread, ref length);
        }

        var line = new Line(_lineBreaks + 1, _buffer.AsMemory(_start, length))
        {
            IsTooLong = isTooLong || length > maxLineBytes,
            IsCutOff = !hasEnded && search.IsOpen,
        };
        _start += length;
        _lineBreaks += search.LineBreaks;
        return line;
    }

    public void Dispose() => ClientMemory.Release(_heldBytes);

    /// <summary>Files that were joined can have a byte order mark before any line.</summary>
    private void SkipBlanks()
    {
        while (true)
        {
            var blanks = Unread.Length - Unread.TrimStart(" \t\r\n"u8).Length;
            _lineBreaks += Unread[..blanks].Count((byte)'\n');
            _start += blanks;
            if (!Unread.StartsWith(ByteOrderMark))
                return;
            _start += ByteOrderMark.Length;
        }
    }

    private async ValueTask FillAsync(CancellationToken cancellationToken)
    {
        if (_start > 0)
        {
            Unread.CopyTo(_buffer);
            _end -= _start;
            _start = 0;
        }

        if (_end == _buffer.Length)
            Grow((int)Math.Min(2L * _end, maxLineBytes + 1L));
        var read = await text.ReadAsync(_buffer.AsMemory(_end), cancellationToken);
        _end += read;
        _isAtEnd = read == 0;
    }

    /// <summary>
    /// Enlarges the buffer. It reserves three times the size, because a line is in memory as text, as a task, and as a
    /// command. If that is more than all clients may use, it reserves all of that, but at least the size itself.
    /// </summary>
    private void Grow(int size)
    {
        var bytes = Math.Max(size, Math.Min(3L * size, ClientMemory.MaxBytes));
        if (!ClientMemory.TryHold(bytes - _heldBytes))
            throw new InsufficientMemoryException(ClientMemory.Refusal.Message);
        _heldBytes = bytes;
        Array.Resize(ref _buffer, size);
    }

    /// <param name="Number">The line in which the value begins, starting at 1.</param>
    /// <param name="Bytes">The value.</param>
    internal readonly record struct Line(long Number, ReadOnlyMemory<byte> Bytes)
    {
        /// <summary>Whether the value was skipped. The bytes are then only its end.</summary>
        public bool IsTooLong { get; init; }

        /// <summary>Whether the text ends inside the value.</summary>
        public bool IsCutOff { get; init; }
    }

    /// <summary>Finds the end of a value by its brackets. A JSON reader could not go on after a damaged one.</summary>
    private sealed class EndSearch
    {
        /// <summary>Inside a value, only these bytes and quotes change the state of the search.</summary>
        private static readonly SearchValues<byte> Marks = SearchValues.Create("{}[]\\\n"u8);

        private long _depth;

        // The depth around the field "expect" while its value is read, or 0. Version 0.4 wrote that value with the
        // user's line breaks, so a brace that begins a line there does not begin a new value.
        private long _expectDepth;
        private bool _isInString;
        private bool _isEscaped;
        private byte _previous;

        public long LineBreaks { get; private set; }

        public bool IsOpen => _depth > 0;

        /// <summary>Moves the position to the end of the value and returns true, or to the end of the bytes.</summary>
        public bool Advance(ReadOnlySpan<byte> bytes, ref int position)
        {
            for (; position < bytes.Length; position++)
            {
                position += SkipToMark(bytes[position..^1]);
                var next = bytes[position];
                if (_depth <= _expectDepth)
                    _expectDepth = 0;
                if (EndsBefore(next))
                    return true;
                if (next == '{' && _expectDepth == 0 && !_isInString && bytes[..position].EndsWith("\"expect\":"u8))
                    _expectDepth = _depth;
                if (_isInString)
                {
                    // A quote ends the string unless it is escaped. A backslash escapes the byte after it.
                    _isInString = _isEscaped || next != '"';
                    _isEscaped = !_isEscaped && next == '\\';
                }
                else
                    Pass(next);
            }

            return false;
        }

        /// <summary>Passes all bytes before the next of the <see cref="Marks"/>, and returns how many.</summary>
        private int SkipToMark(ReadOnlySpan<byte> bytes)
        {
            if (_depth <= 0 || _isEscaped)
                return 0;
            var length = bytes.IndexOfAny(Marks) is >= 0 and var mark ? mark : bytes.Length;
            if (length == 0)
                return 0;

            // No backslash is among them, so each quote begins or ends a string.
            _isInString ^= int.IsOddInteger(bytes[..length].Count((byte)'"'));
            _previous = bytes[length - 1];
            return length;
        }

        /// <summary>
        /// A value ends at a line break outside its brackets, or inside a string, where JSON allows none. It also ends
        /// before a brace that begins a line, because nested objects are indented, and between "}{" at the top level.
        /// </summary>
        private bool EndsBefore(byte next)
        {
            if (next == '\n')
                return _isInString || _depth <= 0;
            if (next != '{' || _isInString || _expectDepth != 0)
                return false;
            return _previous == '\n' || (_previous == '}' && _depth == 0);
        }

        /// <summary>Takes note of a byte outside a string.</summary>
        private void Pass(byte next)
        {
            _isInString = next == '"';
            _depth += (char)next switch { '{' or '[' => 1, '}' or ']' => -1, _ => 0 };
            LineBreaks += next == '\n' ? 1 : 0;

            // Blanks between values are not remembered, so that "} {" counts as "}{".
            if (_depth > 0 || next is not ((byte)' ' or (byte)'\t' or (byte)'\r'))
                _previous = next;
        }
    }
}
