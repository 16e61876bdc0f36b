using System.Collections.Concurrent;
using System.Text;

namespace bench.Harness;

/// <summary>
/// Creates tasks at a constant rate. It sends each request at its time, even if the previous one has no response yet.
/// </summary>
internal sealed class LatencyProbe : IAsyncDisposable
{
    private const int MaxUnderWay = 10_000;

    private readonly HttpClient _client;
    private readonly int _perSecond;
    private readonly string _task;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<Sample> _samples = new();
    private readonly Task _running;
    private int _underWay;

    private LatencyProbe(HttpClient client, int perSecond, string task)
    {
        _client = client;
        _perSecond = perSecond;
        _task = task;
        _running = RunAsync();
    }

    /// <summary>The measurements so far.</summary>
    public IEnumerable<Sample> Samples => _samples;

    /// <summary>The responses and errors of failed requests.</summary>
    public ConcurrentQueue<string> Failures { get; } = new();

    public static LatencyProbe Start(
        HttpClient client, int perSecond, string delay = "+30d", string url = "http://127.0.0.1:9/probe") =>
        new(client, perSecond, $$$"""{"type":2,"format":"{{{delay}}}","callback":{"url":"{{{url}}}"}}""");

    /// <exception cref="IOException">A create was not acknowledged.</exception>
    public void RequireSuccess()
    {
        if (Failures.TryPeek(out var first))
            throw new IOException($"{Failures.Count} creates failed, the first with {first}");
    }

    /// <summary>Stops, and waits for the last response.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        var time = TimeProvider.System;
        var start = time.GetTimestamp();
        var requests = new List<Task>();
        for (var sent = 0; !_stop.IsCancellationRequested; sent++)
        {
            var due = TimeSpan.FromSeconds((double)sent / _perSecond);
            var wait = due - time.GetElapsedTime(start);
            if (wait > TimeSpan.Zero)
                await Task.Delay(wait, time, CancellationToken.None);
            if (Volatile.Read(ref _underWay) >= MaxUnderWay)
                continue;

            requests.RemoveAll(static request => request.IsCompletedSuccessfully);
            requests.Add(CreateAsync(start + (long)(due.TotalSeconds * time.TimestampFrequency)));
        }

        await Task.WhenAll(requests);
    }

    private async Task CreateAsync(long dueTimestamp)
    {
        Interlocked.Increment(ref _underWay);
        using var content = new StringContent(_task, Encoding.UTF8, "application/json");
        using var answer = await _client.PostAsync(new Uri("/xcron/createTask", UriKind.Relative), content);
        var text = await answer.Content.ReadAsStringAsync();
        if (!answer.IsSuccessStatusCode)
            Failures.Enqueue(text);
        _samples.Enqueue(new Sample(
            dueTimestamp, TimeProvider.System.GetElapsedTime(dueTimestamp).TotalMilliseconds));
        Interlocked.Decrement(ref _underWay);
    }

    /// <param name="Timestamp">When the request should be sent.</param>
    /// <param name="Milliseconds">The time from then to the response.</param>
    internal readonly record struct Sample(long Timestamp, double Milliseconds);
}
