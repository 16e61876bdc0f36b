using Microsoft.Extensions.Logging;
using XCron.Raft.Hosting;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests.Hosting;

internal sealed class PeerServerTests
{
    [TestCase("node.invalid:7000", "", false, ExpectedResult = true)]
    [TestCase("node.invalid:7000", "", true, ExpectedResult = true)]
    [TestCase("node.invalid:7000", "s3cret", false, ExpectedResult = false)]
    [TestCase("127.0.0.1:7000", "", false, ExpectedResult = false)]
    public async Task<bool> A_port_without_a_secret_gets_a_warning(string address, string secret, bool callsWithTls)
    {
        var options = new ClusterOptions
        {
            Directory = "unused", Address = address, SharedSecret = secret, PeerTls = callsWithTls ? _ => new() : null,
        };
        var events = new RecordedEvents();
        using var loggers = new LoggerFactory([new Provider(events)]);
        await using var node = new ClusterNode(options, loggers);

        await using var server = PeerServer.Build(options, node, loggers);

        return events.Warnings.Contains("PeersAreOpen");
    }

    private sealed class Provider(ILogger logger) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) => logger;

        public void Dispose()
        {
        }
    }
}
