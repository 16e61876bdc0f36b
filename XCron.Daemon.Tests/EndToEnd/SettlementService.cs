using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>
/// Three processes of the manual's Python worker, a load balancer without health checks before them, and a bank behind
/// them. The bank books each run id once, when the test lets it. Nothing here keeps the days in order.
/// </summary>
internal sealed class SettlementService : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(1) };
    private readonly Channel<Booking> _bookings = Channel.CreateBounded<Booking>(100);
    private readonly DaemonProcess[] _workers = [new("", Ports.Free()), new("", Ports.Free()), new("", Ports.Free())];
    private readonly Lock _gate = new();

    // Guarded by _gate. A run's name is its step and its day, such as "nightly 3".
    private readonly Dictionary<string, string> _names = [];
    private readonly HashSet<string> _booked = [];
    private readonly List<string> _events = [];
    private decimal? _firstSeconds;
    private int _requests;

    private SettlementService(WebApplication app) => _app = app;

    public string Url => _app.Urls.First();

    /// <summary>When each run id was first sent, and when it was booked.</summary>
    public IReadOnlyList<string> Events
    {
        get
        {
            lock (_gate)
                return [.. _events];
        }
    }

    public static async Task<SettlementService> StartAsync(IEnumerable<DaemonProcess> nodes)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var service = new SettlementService(builder.Build());
        service._app.Run(async context => context.Response.StatusCode = (int)await (context.Request.Path == "/bank"
            ? service.AskBankAsync(context.Request.Query).WaitAsync(context.RequestAborted)
            : service.ForwardAsync(context.Request)));
        await service._app.StartAsync();

        var addresses = string.Join(' ', nodes.Select(static node => node.HttpAddress));
        foreach (var (index, worker) in service._workers.Index())
        {
            var source = DocumentedCodeTests.Example("worker.py").Replace(" or 3)", " or 1)", StringComparison.Ordinal)
                .Replace("9003", $"{worker.Ports.Http}", StringComparison.Ordinal);
            var work = $"urlopen('{service.Url}/bank?worker={index}&run=' + run).close()";
            worker.Program = ["python3", "-c", Regex.Replace(source, @"print\(.*\s+time.sleep\(1\)", work)];
            worker.Environment["XCRON_NODES"] = addresses;
            worker.Environment["WEBHOOK_SECRET"] = DocumentedCodeTests.Secret;
        }

        await service.DeployAsync();
        return service;
    }

    /// <summary>Replaces all workers at once. The new ones know nothing of earlier runs.</summary>
    public async Task DeployAsync()
    {
        await Task.WhenAll(_workers.Select(static worker => worker.KillAsync()));
        foreach (var worker in _workers)
            worker.Start();
    }

    /// <summary>Books all that comes before this run. Its worker then waits for the bank.</summary>
    public async Task<Booking> BookUntilAsync(string name)
    {
        while (true)
        {
            Booking? booking = null;
            await Eventually.HoldsAsync(
                () => Task.FromResult(_bookings.Reader.TryRead(out booking)),
                () => $"{name} did not come after: {string.Join(", ", Events)}");
            if (booking!.Name == name)
                return booking;
            Book(booking);
        }
    }

    public void Book(Booking booking)
    {
        lock (_gate)
        {
            if (_booked.Add(booking.RunId))
                _events.Add($"booked {booking.Name}");
        }

        booking.Response.SetResult(HttpStatusCode.OK);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var worker in _workers)
            await worker.DisposeAsync();
        await _app.DisposeAsync();
        _http.Dispose();
    }

    private async Task<HttpStatusCode> AskBankAsync(IQueryCollection query)
    {
        var (runId, worker) = ($"{query["run"]}", int.Parse(query["worker"]!, CultureInfo.InvariantCulture));
        Booking booking;
        lock (_gate)
        {
            if (_booked.Contains(runId))
                return HttpStatusCode.OK;
            booking = new Booking(runId, _names[runId], _workers[worker]);
        }

        await _bookings.Writer.WriteAsync(booking);
        return await booking.Response.Task;
    }

    private async Task<HttpStatusCode> ForwardAsync(HttpRequest callback)
    {
        var seconds = decimal.Parse(callback.Headers["X-Xcron-Scheduled-Time"]!, CultureInfo.InvariantCulture);
        DaemonProcess worker;
        lock (_gate)
        {
            var name = $"{callback.Path.Value![1..]} {seconds - (_firstSeconds ??= seconds) + 1:0}";
            if (_names.TryAdd(callback.Headers["X-Xcron-Run-Id"]!, name))
                _events.Add($"sent {name}");
            worker = _workers[_requests++ % _workers.Length];
        }

        using var request = new HttpRequestMessage(HttpMethod.Post, $"{worker.HttpAddress}{callback.Path}");
        request.Content = new StringContent("{}");
        foreach (var (header, value) in callback.Headers)
            request.Headers.TryAddWithoutValidation(header, $"{value}");
        try
        {
            using var response = await _http.SendAsync(request);
            return response.StatusCode;
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or TaskCanceledException)
        {
            return HttpStatusCode.BadGateway;
        }
    }

    /// <summary>A request of a worker that the bank has yet to answer.</summary>
    internal sealed record Booking(string RunId, string Name, DaemonProcess Worker)
    {
        public TaskCompletionSource<HttpStatusCode> Response { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Refuse() => Response.SetResult(HttpStatusCode.ServiceUnavailable);
    }
}
