using System.Buffers;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using XCron.Daemon.Api.Http;

namespace XCron.Daemon.Hosting;

/// <summary>
/// The first message of a call on peer_port contains the shared secret. Until it has arrived, the caller is a stranger
/// and gets little memory and time. gRPC alone would wait forever, and for a message of up to 16 MiB.
/// </summary>
internal static class FirstPeerMessage
{
    /// <summary>The highest number of calls on one connection. Further ones wait at the caller.</summary>
    public const int MaxCalls = 8;

    private const int MaxBytes = 4096;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    public static async Task AwaitAsync(HttpContext context, RequestDelegate next)
    {
        // Streams between nodes can be quiet for a long time. The limit must be off before the first read.
        context.Features.GetRequiredFeature<IHttpMinRequestBodyDataRateFeature>().MinDataRate = null;
        var connection = context.Features.Get<IClientConnection>();
        connection?.BeginWait();
        var hasArrived = await HasArrivedAsync(context.Request);
        connection?.EndWait();
        if (hasArrived)
            await next(context);
        else
            context.Abort();
    }

    /// <summary>Leaves the message in the body.</summary>
    private static async Task<bool> HasArrivedAsync(HttpRequest request)
    {
        using var limit = new CancellationTokenSource(Patience);
        try
        {
            while (true)
            {
                var read = await request.BodyReader.ReadAsync(limit.Token);
                var wanted = LengthOf(read.Buffer);
                var arrived = read.Buffer.Length;

                // Consume nothing. While bytes are missing, mark all as examined, so that the next read waits.
                request.BodyReader.AdvanceTo(read.Buffer.Start, arrived < wanted ? read.Buffer.End : read.Buffer.Start);
                if (wanted > MaxBytes || arrived >= wanted || read.IsCompleted)
                    return wanted <= Math.Min(MaxBytes, arrived);
            }
        }
        catch (Exception gone) when (gone is OperationCanceledException or IOException)
        {
            return false;
        }
    }

    /// <summary>gRPC writes a flag and the length, as four big-endian bytes, before each message.</summary>
    private static long LengthOf(ReadOnlySequence<byte> body)
    {
        const int PrefixBytes = 5;
        var prefix = new SequenceReader<byte>(body);
        return PrefixBytes + (prefix.TryRead(out _) && prefix.TryReadBigEndian(out int length) ? (uint)length : 0L);
    }
}
