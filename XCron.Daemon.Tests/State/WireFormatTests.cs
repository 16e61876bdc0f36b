using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Tests.State;

internal sealed class WireFormatTests
{
    [Test]
    public void A_number_of_any_length_is_read_wherever_it_stands([Values(0, 1, 7, 8, 20)] int bytesAfterIt)
    {
        for (var bits = 0; bits < 64; bits++)
        {
            foreach (var number in new[] { 1UL << bits, (1UL << bits) - 1, ulong.MaxValue >> (63 - bits) })
            {
                var message = new byte[WireWriter.SizeOfVarint(number) + bytesAfterIt];
                message.AsSpan().Fill(0xff);
                new WireWriter(message).WriteVarint(number);
                var reader = new WireReader(message);

                Assert.That(reader.ReadVarint(), Is.EqualTo(number));
                Assert.That(reader.Rest.Length, Is.EqualTo(bytesAfterIt));
                reader = new WireReader(message);
                reader.Skip(WireTag.Of(1, WireTag.Varint));
                Assert.That(reader.Rest.Length, Is.EqualTo(bytesAfterIt));
            }
        }
    }

    [Test]
    public void A_number_without_an_end_is_refused([Values(1, 8, 9, 10, 11, 20)] int bytes)
    {
        var message = new byte[bytes];
        message.AsSpan().Fill(0x80);

        Assert.That(() => new WireReader(message).ReadVarint(), Throws.TypeOf<InvalidDataException>());
        Assert.That(
            () => new WireReader(message).Skip(WireTag.Of(1, WireTag.Varint)), Throws.TypeOf<InvalidDataException>());
    }
}
