using System.Buffers;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;

namespace XCron.Daemon.Contract.Input;

/// <summary>Reads a file as UTF-8, also if it was compressed with gzip, or saved as UTF-16 by PowerShell.</summary>
internal static class ImportText
{
    /// <summary>The stream throws <see cref="InvalidDataException"/> if compressed data is damaged.</summary>
    public static async Task<Stream> OpenAsync(PipeReader file, CancellationToken cancellationToken)
    {
        var start = await PeekAsync(file, cancellationToken);
        var isCompressed = start is [0x1F, 0x8B];
        if (isCompressed)
        {
            file = PipeReader.Create(new GZipStream(file.AsStream(leaveOpen: true), CompressionMode.Decompress));
            start = await PeekAsync(file, cancellationToken);
        }

        // JSON begins with an ASCII character, so a zero shows UTF-16 even without a byte order mark.
        var bytes = file.AsStream(leaveOpen: !isCompressed);
        return start switch
        {
            [0xFF, 0xFE] or [not 0, 0] => Encoding.CreateTranscodingStream(bytes, Encoding.Unicode, Encoding.UTF8),
            [0xFE, 0xFF] or [0, not 0] =>
                Encoding.CreateTranscodingStream(bytes, Encoding.BigEndianUnicode, Encoding.UTF8),
            _ => bytes,
        };
    }

    private static async Task<byte[]> PeekAsync(PipeReader file, CancellationToken cancellationToken)
    {
        const int Bytes = 2;
        var read = (await file.ReadAtLeastAsync(Bytes, cancellationToken)).Buffer;
        var start = read.Slice(0, Math.Min(Bytes, read.Length)).ToArray();
        file.AdvanceTo(read.Start);
        return start;
    }
}
