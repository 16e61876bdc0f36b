using System.Text;
using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

internal sealed class EncodedDefinitionTests
{
    [Test]
    public void Damaged_bytes_are_no_definition()
    {
        Assert.That(() => EncodedDefinition.Decode([0x22, 0x05, 0x61]), Throws.TypeOf<InvalidDataException>());
    }

    [Test]
    public void Type_and_name_are_read_without_the_rest()
    {
        var encoded = Definition().ToByteArray();

        var isRead = new EncodedDefinition(encoded).TryRead(out var type, out var utf8, out _);
        var name = Encoding.UTF8.GetString(utf8);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(isRead, Is.True);
            Assert.That(type, Is.EqualTo(TaskType.Periodic));
            Assert.That(name, Is.EqualTo("settle/1"));
            Assert.That(new EncodedDefinition(encoded).Type, Is.EqualTo(type));
            Assert.That(new EncodedDefinition(encoded).Name, Is.EqualTo(name));
        }
    }

    [Test]
    public void A_name_that_is_no_UTF8_and_bytes_that_end_too_early_have_no_head()
    {
        using (Assert.EnterMultipleScope())
        {
            Assert.That(new EncodedDefinition([0x22, 0x01, 0xff]).TryRead(out _, out _, out _), Is.False);
            Assert.That(new EncodedDefinition([0x22, 0x05, 0x61]).TryRead(out _, out _, out _), Is.False);
        }
    }

    [Test]
    public void An_option_is_read_from_its_field_and_not_from_a_body_that_looks_like_it(
        [Values(0, 2000)] int padding, [Values(0, 7)] long retryForMs)
    {
        var lookalike = new TaskDefinition { RetryForMs = 99 }.ToByteArray();
        var body = ByteString.CopyFrom([.. lookalike, .. new byte[padding]]);

        EncodedDefinition definition = new TaskDefinition { Body = body, RetryForMs = retryForMs }.ToByteArray();

        Assert.That(definition.RetryForMs, Is.EqualTo(retryForMs));
    }

    private static TaskDefinition Definition() => new()
    {
        Type = TaskType.Periodic,
        Format = "0 1 * * *",
        Timezone = "Asia/Shanghai",
        Name = "settle/1",
        Url = "http://127.0.0.1/settle",
        TimeoutMs = 30_000,
        MaxAttempts = 5,
    };
}
