using System.Net;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>Gives each test its own node, a browser tab, and a service that responds with this status.</summary>
internal abstract class StoryFixture(HttpStatusCode status)
{
    protected DaemonGroup Daemons { get; private set; } = null!;

    protected DaemonProcess Server { get; private set; } = null!;

    protected CallbackReceiver Receiver { get; private set; } = null!;

    protected ConsolePage Tab { get; private set; } = null!;

    [SetUp]
    public async Task StartAsync()
    {
        Receiver = await CallbackReceiver.StartAsync();
        Receiver.Answer = _ => status;
        Daemons = new DaemonGroup();
        Server = await Daemons.StartOneAsync();
        Tab = await Browser.OpenAsync(Server.HttpAddress);
    }

    [TearDown]
    public async Task StopAsync()
    {
        try
        {
            if (Tab is not null)
                await Tab.DisposeAsync();
        }
        finally
        {
            await Daemons.DisposeAsync();
            await Receiver.DisposeAsync();
        }
    }
}
