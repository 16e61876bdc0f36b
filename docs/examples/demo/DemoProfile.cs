using System.Globalization;
using System.Runtime.InteropServices;

namespace Demo;

/// <summary>
/// Runs <see cref="DemoShop"/> on a server, so that the console has something to show. Ctrl+C stops it and deletes its
/// tasks.
/// </summary>
internal static class DemoProfile
{
    private const string Usage =
        "usage: demo [--api http://127.0.0.1:8000] [--port 9101]. Put an API key into XCRON_API_KEY.";

    public static async Task<int> Main(string[] arguments)
    {
        var (api, key, port) = ("http://127.0.0.1:8000", Environment.GetEnvironmentVariable("XCRON_API_KEY"), 9101);
        for (var i = 0; i < arguments.Length; i += 2)
        {
            switch (arguments[i], arguments.ElementAtOrDefault(i + 1))
            {
                case ("--api", { } value) when Uri.IsWellFormedUriString(value, UriKind.Absolute):
                    api = value;
                    break;
                case ("--key", { } value):
                    key = value;
                    break;
                case ("--port", { } value) when int.TryParse(value, CultureInfo.InvariantCulture, out port):
                    break;
                default:
                    await Console.Error.WriteLineAsync(Usage);
                    return 2;
            }
        }

        using var client = new HttpClient { BaseAddress = new Uri(api) };
        if (!string.IsNullOrEmpty(key))
            client.DefaultRequestHeaders.Add("X-Api-Key", key);
        using var stop = new CancellationTokenSource();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        await using var shop = await DemoShop.StartAsync(client, port);
        try
        {
            await RunAsync(shop, api, stop.Token);
        }
        catch (HttpRequestException failure)
        {
            await Console.Error.WriteLineAsync($"xcron does not answer at {api}: {failure.Message}");
            return 1;
        }

        return 0;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    private static async Task RunAsync(DemoShop shop, string api, CancellationToken stop)
    {
        // Delete what an earlier demo has left if it was killed.
        await shop.DeleteAsync();
        try
        {
            await shop.CreateAsync(stop);
            Console.WriteLine($"The tasks of an online shop run on {api}. Press Ctrl+C to stop and delete them.");
            await shop.RunAsync(stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            Console.WriteLine("Deleting the demo's tasks.");
        }

        await shop.DeleteAsync();
    }
}
