using Grpc.Core;
using XCron.Daemon.Node.Cluster;
using XCron.Proto.Cluster;
using XCron.Proto.History;

namespace XCron.Daemon.Tests.Node.Cluster;

internal sealed class ClusterPeerServiceTests
{
    private static readonly ClusterPeerService Service =
        new(new() { Secrets = new("s3cret") }, static _ => default, new FixedReplies());

    [Test]
    public async Task It_says_how_it_is() =>
        Assert.That((await Service.Status(new() { SharedSecret = "s3cret" }, null!)).AppliedIndex, Is.EqualTo(7));

    [Test]
    public void A_wrong_secret_is_refused_everywhere()
    {
        var isRefusal = Throws.TypeOf<RpcException>().With.Property("StatusCode").EqualTo(StatusCode.PermissionDenied);

        Assert.That(() => Service.Status(new() { SharedSecret = "guess" }, null!), isRefusal);
        Assert.That(() => Service.ProbeService(new(), null!), Throws.TypeOf<RpcException>());
        Assert.That(() => Service.TestCallback(new(), null!), Throws.TypeOf<RpcException>());
    }

    [Test]
    public void An_address_that_is_not_trusted_is_refused_everywhere()
    {
        var refusal = new RpcException(new Status(StatusCode.FailedPrecondition, "not trusted"));
        var service = new ClusterPeerService(new(), _ => throw refusal, new FixedReplies());
        Func<Task>[] calls =
        [
            () => service.Status(new(), null!), () => service.ProbeService(new(), null!),
            () => service.TestCallback(new(), null!), () => service.CopyHistory(new(), null!),
        ];

        Assert.That(calls, Has.Length.EqualTo(ClusterPeer.Descriptor.Methods.Count));
        foreach (var call in calls)
            Assert.That(() => call(), Throws.Exception.SameAs(refusal));
    }

    private sealed class FixedReplies : IPeerRequests
    {
        public bool IsPortClosed => false;

        public StatusReply ReadStatus(StatusRequest request) => new() { AppliedIndex = 7 };

        public Task<ProbeReply> ProbeServiceAsync(ProbeRequest request, CancellationToken cancellationToken) =>
            Task.FromResult(new ProbeReply());

        public Task<TestReply> TestCallbackAsync(TestRequest request, CancellationToken cancellationToken) =>
            Task.FromResult(new TestReply());

        public Task<CopyReply> CopyHistoryAsync(CopyRequest request, CancellationToken cancellationToken) =>
            Task.FromResult(new CopyReply());
    }
}
