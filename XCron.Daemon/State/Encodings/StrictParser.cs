using Google.Protobuf;

namespace XCron.Daemon.State.Encodings;

/// <summary>
/// Parses messages strictly. Protobuf normally skips unknown fields. But if a node skipped fields of a newer version in
/// the log, its state would silently differ from that of the others. So unknown fields are an error here.
/// </summary>
internal sealed class StrictParser<T>(MessageParser<T> parser)
    where T : class, IMessage<T>
{
    private readonly MessageParser<T> _parser = parser.WithDiscardUnknownFields(true);

    /// <exception cref="InvalidDataException">The bytes are damaged, contain unknown fields, or are not encoded as this
    /// version does it.</exception>
    public T Parse(ReadOnlySpan<byte> bytes)
    {
        T message;
        try
        {
            message = _parser.ParseFrom(bytes);
        }
        catch (InvalidProtocolBufferException exception)
        {
            throw new InvalidDataException($"No {typeof(T).Name}: {exception.Message}", exception);
        }

        // Skipped fields are missing in the size. Comparing sizes is cheaper than searching every nested message for
        // unknown fields.
        var understoodBytes = message.CalculateSize();
        if (understoodBytes != bytes.Length)
        {
            throw new InvalidDataException($"This version understands {understoodBytes} of the {bytes.Length} bytes "
                + $"of a {typeof(T).Name}; a newer version wrote it, or it is damaged.");
        }

        return message;
    }
}
