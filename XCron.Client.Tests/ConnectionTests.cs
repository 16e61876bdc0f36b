using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace XCron.Client.Tests;

/// <summary>A call that must not be repeated, over real connections that fail.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ConnectionTests
{
    private int _requests;
    private bool _breaks;

    [Test]
    public async Task A_kept_connection_to_a_stopped_node_leads_to_the_next_server()
    {
        await using var first = await StartAsync();
        await using var second = await StartAsync();
        await using var provider = ServicesFor(first.Urls.Single(), second.Urls.Single());
        await RunAsync(provider);

        await first.StopAsync();
        await RunAsync(provider);

        Assert.That(_requests, Is.EqualTo(2));
    }

    [Test]
    public async Task A_failed_TLS_handshake_leads_to_the_next_server()
    {
        await using var node = await StartAsync();
        await using var provider = ServicesFor($"https://{new Uri(node.Urls.Single()).Authority}", node.Urls.Single());

        await RunAsync(provider);

        Assert.That(_requests, Is.EqualTo(1));
    }

    [Test]
    [Platform("Linux", Reason = "it drops the first packet of a connection if the backlog is full")]
    public async Task An_address_that_swallows_packets_leads_to_the_next_server()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start(backlog: 0);
        using var filler = new TcpClient();
        await filler.ConnectAsync((IPEndPoint)silent.LocalEndpoint);
        await using var node = await StartAsync();
        await using var provider = ServicesFor($"http://{silent.LocalEndpoint}", node.Urls.Single());

        await RunAsync(provider);

        Assert.That(_requests, Is.EqualTo(1));
    }

    [Test]
    public async Task A_call_whose_kept_connection_breaks_after_it_has_arrived_is_not_sent_again()
    {
        await using var node = await StartAsync();
        await using var provider = ServicesFor(node.Urls.Single());
        await RunAsync(provider);

        _breaks = true;

        await Assert.ThatAsync(() => RunAsync(provider), Throws.TypeOf<XCronException>());
        Assert.That(_requests, Is.EqualTo(2));
    }

    private static Task<XCronStarted> RunAsync(ServiceProvider provider) =>
        provider.GetRequiredService<IXCronClient>().RunAsync("a");

    private static ServiceProvider ServicesFor(params string[] servers) => new ServiceCollection()
        .AddSingleton<IConfiguration>(new ConfigurationBuilder().Build())
        .AddXCron(options => options.Servers = servers).Services.BuildServiceProvider();

    private async Task<WebApplication> StartAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        var node = builder.Build();
        node.Run(context =>
        {
            _requests++;
            if (_breaks)
                context.Abort();
            return context.Response.WriteAsync("""{"code":0,"data":{"run_id":"7-1"}}""");
        });
        await node.StartAsync();
        return node;
    }
}
