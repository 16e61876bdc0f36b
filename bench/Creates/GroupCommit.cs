using System.Threading.Channels;

namespace bench.Creates;

/// <summary>The least that a durable server must do: one write and one fsync for all the requests that wait.</summary>
internal sealed class GroupCommit
{
    private const int FileBytes = 64 << 20;
    private const int MaxWaiting = 10_000;

    private readonly Channel<(byte[] Bytes, TaskCompletionSource Done)> _waiting =
        Channel.CreateBounded<(byte[], TaskCompletionSource)>(MaxWaiting);

    public async Task AppendAsync(byte[] bytes)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await _waiting.Writer.WriteAsync((bytes, done));
        await done.Task;
    }

    /// <summary>The file is written once beforehand and then overwritten, so an fsync changes no size.</summary>
    public async Task RunAsync(string path)
    {
        await using var file = new FileStream(path, FileMode.CreateNew, FileAccess.Write, FileShare.None, 1 << 20);
        await file.WriteAsync(new byte[FileBytes]);
        Sync(file);
        List<TaskCompletionSource> batch = [];
        while (await _waiting.Reader.WaitToReadAsync())
        {
            if (file.Position >= FileBytes)
                file.Position = 0;
            while (_waiting.Reader.TryRead(out var one))
            {
                await file.WriteAsync(one.Bytes);
                batch.Add(one.Done);
            }

            Sync(file);
            batch.ForEach(static done => done.SetResult());
            batch.Clear();
        }
    }

    private static void Sync(FileStream file) => file.Flush(flushToDisk: true);
}
