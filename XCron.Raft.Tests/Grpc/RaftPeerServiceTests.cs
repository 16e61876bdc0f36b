using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Raft.Grpc;
using XCron.Raft.Grpc.Wire;

namespace XCron.Raft.Tests.Grpc;

internal sealed class RaftPeerServiceTests
{
    // A peer whose stream has ended comes back at once. Any other exception would be an error in the server's log.
    [Test]
    public void A_stream_that_comes_while_the_node_stops_is_refused_as_unavailable()
    {
        var service = new RaftPeerService(
            () => null, new InboundStreams(), new PeerProcesses(static _ => { }), null!, new GrpcTransportOptions(),
            NullLogger.Instance, new CancellationToken(canceled: true));

        var refusal = Assert.ThrowsAsync<RpcException>(
            () => service.Control(new SilentPeer(), null!, new Call()));

        Assert.That(refusal!.StatusCode, Is.EqualTo(StatusCode.Unavailable));
    }

    private sealed class SilentPeer : IAsyncStreamReader<Envelope>
    {
        public Envelope Current => throw new InvalidOperationException("Nothing was read.");

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            await Task.Delay(Timeout.Infinite, cancellationToken);
            return false;
        }
    }

    private sealed class Call : ServerCallContext
    {
        protected override string MethodCore => "";

        protected override string HostCore => "";

        protected override string PeerCore => "";

        protected override DateTime DeadlineCore => DateTime.MaxValue;

        protected override Metadata RequestHeadersCore { get; } = [];

        protected override CancellationToken CancellationTokenCore => default;

        protected override Metadata ResponseTrailersCore { get; } = [];

        protected override Status StatusCore { get; set; }

        protected override WriteOptions? WriteOptionsCore { get; set; }

        protected override AuthContext AuthContextCore => throw new NotSupportedException();

        protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;

        protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
            throw new NotSupportedException();
    }
}
