namespace XCron.Raft.Storage;

/// <summary>
/// A stream that the application may use but cannot close. Readers and writers such as StreamWriter and GZipStream
/// dispose their stream by default, and the node still needs it afterwards. Not seekable.
/// </summary>
internal sealed class BorrowedStream(Stream owned) : Stream
{
    public override bool CanRead => owned.CanRead;

    public override bool CanSeek => false;

    public override bool CanWrite => owned.CanWrite;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => owned.Position;
        set => throw new NotSupportedException();
    }

    public override int Read(Span<byte> buffer) => owned.Read(buffer);

    public override int Read(byte[] buffer, int offset, int count) => owned.Read(buffer, offset, count);

    public override int ReadByte()
    {
        byte value = 0;
        return owned.Read(new Span<byte>(ref value)) == 0 ? -1 : value;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        owned.ReadAsync(buffer, cancellationToken);

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        owned.ReadAsync(buffer, offset, count, cancellationToken);

    public override void Write(ReadOnlySpan<byte> buffer) => owned.Write(buffer);

    public override void Write(byte[] buffer, int offset, int count) => owned.Write(buffer, offset, count);

    public override void WriteByte(byte value) => owned.Write(new ReadOnlySpan<byte>(in value));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        owned.WriteAsync(buffer, cancellationToken);

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        owned.WriteAsync(buffer, offset, count, cancellationToken);

    public override void Flush() => owned.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => owned.FlushAsync(cancellationToken);

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}
