namespace XCron.Daemon.BackupStores;

/// <summary>Cuts what is written into parts of one size, and adds them to an upload.</summary>
internal sealed class PartStream(IBackupUpload upload, byte[] part, BackupDeadline deadline) : Stream
{
    private int _count;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!buffer.IsEmpty)
        {
            if (_count == part.Length)
                await AddPartAsync();
            var taken = Math.Min(buffer.Length, part.Length - _count);
            buffer[..taken].CopyTo(part.AsMemory(_count));
            _count += taken;
            buffer = buffer[taken..];
        }

        deadline.NoteProgress();
    }

    /// <summary>Adds the last part, and completes the upload.</summary>
    public async Task CompleteAsync()
    {
        await AddPartAsync();
        await upload.CompleteAsync(deadline.Token);
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private async Task AddPartAsync()
    {
        // Emptied first, so that a writer which is disposed after a failure does not send the part again.
        var filled = new ArraySegment<byte>(part, 0, _count);
        _count = 0;
        deadline.Token.ThrowIfCancellationRequested();
        await upload.AddAsync(filled, deadline);
        deadline.NoteProgress();
    }
}
