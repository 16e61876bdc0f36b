using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace XCron.Daemon.Contract.Json;

/// <summary>Writes the lines of an export or a backup, as fast as the client reads them.</summary>
internal sealed class LineWriter : IDisposable
{
    private const int FlushBytes = 64 * 1024;

    private readonly ArrayBufferWriter<byte> _line = new();

    // The lines since the last flush. Each write to a response takes a lock, so it gets many lines at once.
    private readonly ArrayBufferWriter<byte> _lines = new();
    private readonly PipeWriter _destination;

    public LineWriter(PipeWriter destination, bool isBackup)
    {
        _destination = destination;
        IsBackup = isBackup;
        Json = new(_line, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
    }

    /// <summary>Takes the value of the current line.</summary>
    public Utf8JsonWriter Json { get; }

    public bool IsBackup { get; }

    /// <returns>False if the client has left.</returns>
    public ValueTask<bool> EndLineAsync(CancellationToken cancellationToken)
    {
        Json.Flush();
        Json.Reset();

        // The JSON of a user can have line breaks between its tokens.
        var line = MemoryMarshal.AsMemory(_line.WrittenMemory).Span;
        line.Replace((byte)'\n', (byte)' ');
        line.Replace((byte)'\r', (byte)' ');
        if (IsBackup && !Ascii.IsValid(line))
            WriteAsAscii(line);
        else
            _lines.Write(line);
        _lines.Write("\n"u8);
        _line.ResetWrittenCount();
        return _lines.WrittenCount < FlushBytes ? new(true) : FlushAsync(cancellationToken);
    }

    /// <summary>Call this after the last line. Returns false if the client has left.</summary>
    public async ValueTask<bool> FlushAsync(CancellationToken cancellationToken)
    {
        var result = await _destination.WriteAsync(_lines.WrittenMemory, cancellationToken);
        _lines.ResetWrittenCount();
        return result is { IsCanceled: false, IsCompleted: false };
    }

    public void Dispose() => Json.Dispose();

    /// <summary>Windows PowerShell reads the output of curl in a local code page, which only ASCII survives.</summary>
    private void WriteAsAscii(ReadOnlySpan<byte> line)
    {
        var text = new StringBuilder(line.Length);
        foreach (var character in Encoding.UTF8.GetString(line))
        {
            if (char.IsAscii(character))
                text.Append(character);
            else
                text.Append(CultureInfo.InvariantCulture, $"\\u{(int)character:X4}");
        }

        Encoding.ASCII.GetBytes(text.ToString(), _lines);
    }
}
