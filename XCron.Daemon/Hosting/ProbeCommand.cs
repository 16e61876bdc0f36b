using System.Net;
using System.Net.Sockets;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Text;

namespace XCron.Daemon.Hosting;

/// <summary>Asks the node on this machine whether it is live or ready, for an image that has no curl.</summary>
internal static class ProbeCommand
{
    private const int MaxAnswerBytes = 64 * 1024;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(4);

    /// <summary>Where this machine reaches the monitor_port of its node.</summary>
    public static IPEndPoint AddressOf(IPAddress bind, int port) =>
        new(bind.Equals(IPAddress.Any) || bind.Equals(IPAddress.IPv6Any) ? IPAddress.Loopback : bind, port);

    /// <summary>Prints the answer, and returns the exit code. Docker knows only 0 and 1.</summary>
    public static async Task<int> RunAsync(ConfigurationOutcome.Probe probe, TextWriter output)
    {
        var url = new Uri($"http://{AddressOf(probe.Bind, probe.Port)}/{probe.Path}");
        using var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false };
        using var client = new HttpClient(handler) { Timeout = Limit, MaxResponseContentBufferSize = MaxAnswerBytes };
        try
        {
            using var answer = await client.GetAsync(url);
            await output.WriteAsync($"{PlainText.Of((await answer.Content.ReadAsStringAsync()).TrimEnd())}\n");
            return answer.IsSuccessStatusCode ? 0 : Daemon.Failed;
        }
        catch (Exception failure) when (
            failure is HttpRequestException or SocketException or OperationCanceledException)
        {
            await output.WriteAsync($"{url} does not answer: {failure.Message}\n");
            return Daemon.Failed;
        }
    }
}
