using System.Buffers;
using XCron.Daemon.Api.Http;

namespace XCron.Daemon.Tests.Api;

internal sealed class ResponseBufferTests
{
    [Test]
    public void A_long_response_is_whole_and_is_not_copied_while_it_grows()
    {
        var bytes = new byte[4_000_000];
        new Random(1).NextBytes(bytes);
        using var buffer = new ResponseBuffer(mayRefuse: false);

        var before = GC.GetAllocatedBytesForCurrentThread();
        buffer.Write(bytes);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.That(buffer.ToParts().SelectMany(static part => part.ToArray()).SequenceEqual(bytes));
        Assert.That(allocated, Is.LessThan(1.2 * bytes.Length));
    }
}
