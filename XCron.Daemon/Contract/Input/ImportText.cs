using System.Buffers;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;
using XCron.Daemon.Text;

namespace XCron.Daemon.Contract.Input;

/// <summary>Reads a file as UTF-8, also if it was compressed with gzip, or saved as UTF-16 by PowerShell.</summary>
internal static class ImportText
{
    /// <summary>How much to read from a stream at once. The default of a pipe is 4 KiB.</summary>
    public const int ReadBytes = 64 * 1024;

    /// <summary>
    /// Reading throws <see cref="InvalidDataException"/> for gzip that is damaged or cut off, and
    /// <see cref="DecoderFallbackException"/> for invalid UTF-16. Invalid UTF-8 is left to the reader of each line.
    /// </summary>
    public static async Task<Stream> OpenAsync(PipeReader file, bool isGzip, CancellationToken cancellationToken)
    {
        if (isGzip)
        {
            var unpacked = new GZipStream(file.AsStream(leaveOpen: true), CompressionMode.Decompress);
            file = PipeReader.Create(unpacked, new StreamPipeReaderOptions(bufferSize: ReadBytes));
        }

        var start = (await file.ReadAtLeastAsync(TextEncodings.MaxMarkBytes, cancellationToken)).Buffer;
        var marked = TextEncodings.OfMark(start.Slice(0, Math.Min(TextEncodings.MaxMarkBytes, start.Length)).ToArray());
        file.AdvanceTo(start.Start);

        var bytes = file.AsStream(leaveOpen: !isGzip);
        return marked is null or UTF8Encoding ? bytes : Encoding.CreateTranscodingStream(bytes, marked, Encoding.UTF8);
    }
}
