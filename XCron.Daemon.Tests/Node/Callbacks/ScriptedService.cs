using System.IO.Compression;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Node.Callbacks;

/// <summary>A connection in memory that takes any request, responds with given bytes in pieces, and closes.</summary>
internal sealed class ScriptedService(byte[] response, int pieceBytes) : MemoryStream(response)
{
    /// <summary>Sends a callback through .NET's own reader of HTTP.</summary>
    public static async Task<CallbackAnswer> CallAsync(byte[] response, int pieceBytes, string expect)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectCallback = (_, _) => new(new CallbackStream(new ScriptedService(response, pieceBytes))),
        };
        using var sender = new CallbackSender(
            handler, new SenderOptions(), new ManualClock(1_800_000_000_000), NullLogger.Instance);
        var definition = Sample.OneShot("http://service.test/");
        definition.Expect = ByteString.CopyFromUtf8(expect);
        var record = TestRuns.TaskWith(TestRuns.Claimed(1, 1, 1));
        return await sender.SendAsync(record, definition, "00-1-2-01", new(static () => true), CancellationToken.None);
    }

    /// <param name="coding">As in Content-Encoding.</param>
    public static byte[] Pack(byte[] bytes, string coding)
    {
        using var packed = new MemoryStream();
        using (Stream stream = coding switch
        {
            "gzip" => new GZipStream(packed, CompressionMode.Compress),
            "deflate" => new ZLibStream(packed, CompressionMode.Compress),
            _ => new BrotliStream(packed, CompressionMode.Compress),
        })
        {
            stream.Write(bytes);
        }

        return packed.ToArray();
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        base.ReadAsync(buffer[..Math.Min(buffer.Length, pieceBytes)], cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        ValueTask.CompletedTask;
}
