using System.Net;
using System.Net.Sockets;
using XCron.Raft.Grpc;

namespace XCron.Raft.Tests.Grpc;

/// <summary>A name server that does not answer must hold up nothing but the connection to that peer.</summary>
internal sealed class PeerDialerTests
{
    [Test]
    public async Task A_lookup_that_blocks_has_a_thread_of_its_own_and_is_left_to_the_next_attempt()
    {
        using var answers = new ManualResetEventSlim();
        var lookups = 0;
        var tookPoolThread = false;
        var dialer = new PeerDialer(new GrpcTransportOptions
        {
            LookUp = _ =>
            {
                Interlocked.Increment(ref lookups);
                tookPoolThread = Thread.CurrentThread.IsThreadPoolThread;
                answers.Wait();
                return [IPAddress.Loopback];
            },
        });
        using var gaveUp = new CancellationTokenSource();

        var first = dialer.FindAsync("node1", gaveUp.Token);
        await gaveUp.CancelAsync();
        Assert.That(async () => await first, Throws.InstanceOf<OperationCanceledException>());
        Assert.That(dialer.NameProblem, Is.EqualTo("DNS has not answered for node1"));
        var second = dialer.FindAsync("node1", CancellationToken.None);
        answers.Set();

        Assert.That(await second, Is.EqualTo(new[] { IPAddress.Loopback }));
        using (Assert.EnterMultipleScope())
        {
            Assert.That(lookups, Is.EqualTo(1));
            Assert.That(tookPoolThread, Is.False);
            Assert.That(dialer.NameProblem, Is.Null);
        }
    }

    [Test]
    public void A_failed_lookup_is_named_as_the_reason()
    {
        var dialer = new PeerDialer(new GrpcTransportOptions { LookUp = _ => throw new SocketException(1, "no") });

        Assert.That(() => dialer.FindAsync("node1", CancellationToken.None), Throws.InstanceOf<SocketException>());
        Assert.That(dialer.NameProblem, Is.EqualTo("the DNS lookup of node1 failed: no"));
    }

    [Test]
    public async Task While_DNS_fails_or_hangs_the_last_known_addresses_are_used([Values] bool hangs)
    {
        var end = new ManualResetEventSlim(); // not disposed, because the lookup may outlive the test
        var lookups = 0;
        var dialer = new PeerDialer(new GrpcTransportOptions
        {
            ConnectTimeout = TimeSpan.FromMilliseconds(hangs ? 40 : 60_000),
            LookUp = _ =>
            {
                if (++lookups == 1)
                    return [IPAddress.Loopback];
                if (hangs)
                    end.Wait();
                throw new SocketException((int)SocketError.TryAgain);
            },
        });

        await dialer.FindAsync("node1", CancellationToken.None);
        var known = await dialer.FindAsync("node1", CancellationToken.None);
        end.Set();

        Assert.That(known, Is.EqualTo(new[] { IPAddress.Loopback }));
    }

    [Test]
    public async Task The_old_address_of_a_name_that_is_gone_is_not_used()
    {
        var lookups = 0;
        var dialer = new PeerDialer(new GrpcTransportOptions
        {
            ConnectTimeout = TimeSpan.FromMinutes(1),
            LookUp = _ =>
                ++lookups == 1 ? [IPAddress.Loopback] : throw new SocketException((int)SocketError.HostNotFound),
        });

        await dialer.FindAsync("node1", CancellationToken.None);

        Assert.That(() => dialer.FindAsync("node1", CancellationToken.None), Throws.InstanceOf<SocketException>());
    }

    [Test]
    public async Task A_name_is_looked_up_anew_for_each_connection()
    {
        byte next = 0;
        var options = new GrpcTransportOptions
        {
            ConnectTimeout = TimeSpan.FromMinutes(1),
            LookUp = _ => [new IPAddress([127, 0, 0, ++next])],
        };
        var dialer = new PeerDialer(options);

        await dialer.FindAsync("node1", CancellationToken.None);
        var moved = await dialer.FindAsync("node1", CancellationToken.None);

        Assert.That(moved, Is.EqualTo(new[] { new IPAddress([127, 0, 0, 2]) }));
    }
}
