namespace XCron.Daemon.Cli.Backups;

/// <summary>Reads a file that this process may still be writing. It ends only after the writing has.</summary>
internal sealed class GrowingFile(string path, Task writing)
    : FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // This is asked before the read, because the last bytes can be written in between.
            var isWhole = writing.IsCompleted;
            var count = Read(buffer.Span);
            if (count > 0 || isWhole)
                return count;
            await writing.WaitAsync(PollInterval, TimeProvider.System, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
