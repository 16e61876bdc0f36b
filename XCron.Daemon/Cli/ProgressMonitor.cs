using System.Net.Sockets;
using System.Text.Json;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli;

/// <summary>Asks a node each second how far a long call has come, and shows that until it is disposed.</summary>
internal sealed class ProgressMonitor : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _end = new();
    private readonly string _id = Guid.NewGuid().ToString("N");
    private readonly Task _watching;

    /// <param name="message">The call, which is not sent yet.</param>
    /// <param name="watch">Does not give up the node while the call moves on.</param>
    public ProgressMonitor(
        HttpClient client, HttpRequestMessage message, ApiRequest request, NodeMonitor watch, Terminal terminal,
        TimeProvider time)
    {
        message.Headers.Add(ProgressResponse.Header, _id);
        _watching = WatchAsync();

        async Task WatchAsync()
        {
            var shown = 0L;
            var url = new Uri(message.RequestUri!, $"queryProgress?id={_id}");
            var nextTurn = Task.Delay(Interval, time, _end.Token);
            while (!_end.IsCancellationRequested)
            {
                await nextTurn.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                nextTurn = Task.Delay(Interval, time, _end.Token);
                if (await TryAskAsync(client, url) is not { } tasks || tasks == shown)
                    continue;
                shown = tasks;
                watch.NoteProgress();
                terminal.ShowProgress(
                    request.Tasks > 0 ? (double)tasks / request.Tasks : null,
                    $"{(request.IsDryRun ? "Checked" : "Went through")} {Words.Count(tasks, "task")}");
            }

            terminal.HideProgress();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _watching;
        _end.Dispose();
    }

    /// <summary>Null without a figure. The call itself reports a node that has failed.</summary>
    private async Task<long?> TryAskAsync(HttpClient client, Uri url)
    {
        try
        {
            var bytes = await client.GetByteArrayAsync(url, _end.Token);
            var envelope = JsonSerializer.Deserialize(bytes, ResponseJson.TypeOf<Envelope>());
            return envelope?.DataAs<ProgressResponse>()?.Tasks;
        }
        catch (Exception error) when (error is HttpRequestException or IOException or JsonException
            or SocketException or OperationCanceledException)
        {
            return null;
        }
    }
}
