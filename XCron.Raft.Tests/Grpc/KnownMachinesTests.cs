using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using XCron.Raft.Grpc;
using XCron.Raft.Tests.Cluster;

namespace XCron.Raft.Tests.Grpc;

/// <summary>This machine is 192.0.2.1. It knows b.test, which is at 192.0.2.2, and 192.0.2.3 and 2001:db8::3.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[CancelAfter(10_000)]
internal sealed class KnownMachinesTests
{
    private readonly ManualTime _time = new();
    private readonly ConcurrentDictionary<string, string[]> _lists = new();
    private readonly KnownMachines _machines;
    private Func<string, IPAddress[]> _dns = static _ => [IPAddress.Parse("192.0.2.2")];
    private int _lookups;
    private int _questions;

    public KnownMachinesTests() => _machines = new KnownMachines(
        static () => ["b.test:1", "192.0.2.3:1", "[2001:db8::3]:1"],
        host =>
        {
            Interlocked.Increment(ref _questions);
            return Task.FromResult(_lists.GetValueOrDefault(host));
        },
        new GrpcTransportOptions
        {
            TimeProvider = _time,
            IsInContainer = false,
            FindOwnAddresses = static () => [IPAddress.Parse("192.0.2.1")],
            LookUp = name =>
            {
                Interlocked.Increment(ref _lookups);
                return _dns(name);
            },
        });

    [TestCase("127.0.0.1", ExpectedResult = true)]
    [TestCase("::1", ExpectedResult = true)]
    [TestCase("::ffff:127.8.9.1", ExpectedResult = true)]
    [TestCase("192.0.2.1", ExpectedResult = true)]
    [TestCase("192.0.2.2", ExpectedResult = true)]
    [TestCase("::ffff:192.0.2.3", ExpectedResult = true)]
    [TestCase("2001:db8::3", ExpectedResult = true)]
    [TestCase("192.0.2.4", ExpectedResult = false)]
    [TestCase("2001:db8::4", ExpectedResult = false)]
    public Task<bool> Only_this_machine_and_the_known_hosts_count(string address) => IncludesAsync(address);

    [TestCase("127.0.0.1", ExpectedResult = true)]
    [TestCase("192.0.2.1", ExpectedResult = false)]
    [TestCase("192.0.2.3", ExpectedResult = true)]
    public async Task<bool> A_container_does_not_trust_its_own_address_even_as_that_of_a_member(string address)
    {
        var machines = new KnownMachines(
            static () => ["192.0.2.1:1", "192.0.2.3:1"],
            static _ => Task.FromResult<string[]?>(null),
            new() { IsInContainer = true, FindOwnAddresses = static () => [IPAddress.Parse("192.0.2.1")] });

        return await machines.IncludeAsync(IPAddress.Parse(address));
    }

    [Test]
    public async Task A_name_is_looked_up_again_before_a_refusal_and_loses_its_old_address()
    {
        await IncludesAsync("192.0.2.2");

        _dns = static _ => [IPAddress.Parse("192.0.2.9")];
        _time.Advance(KnownMachines.MinInterval);

        Assert.That(await IncludesAsync("192.0.2.9"));
        Assert.That(await IncludesAsync("192.0.2.2"), Is.False);
    }

    [TestCase(SocketError.TryAgain, ExpectedResult = true)]
    [TestCase(SocketError.HostNotFound, ExpectedResult = false)]
    public async Task<bool> A_name_keeps_its_address_while_dns_is_down_and_not_when_it_is_gone(SocketError error)
    {
        await IncludesAsync("192.0.2.2");

        _dns = _ => throw new SocketException((int)error);
        _time.Advance(KnownMachines.MaxAge);

        return await IncludesAsync("192.0.2.2");
    }

    [Test]
    public async Task A_lookup_that_hangs_holds_up_only_the_first_callers(CancellationToken cancellationToken)
    {
        await IncludesAsync("192.0.2.2");
        using var answered = new ManualResetEventSlim();
        _dns = _ =>
        {
            answered.Wait(cancellationToken);
            return [];
        };
        _time.Advance(KnownMachines.MaxAge);

        var first = IncludesAsync("192.0.2.2");
        await _time.FireUntilAsync(first, Renewable<IPAddress>.Patience);
        _time.Advance(KnownMachines.MaxAge);
        var later = IncludesAsync("192.0.2.2");

        Assert.That(later.IsCompleted);
        Assert.That((await first, await later), Is.EqualTo((true, true)));
        answered.Set();
    }

    [Test]
    public async Task A_member_that_a_known_host_lists_counts_until_nobody_confirms_it()
    {
        _lists["b.test:1"] = ["b.test:1", "192.0.2.4:1"];
        _lists["192.0.2.4:1"] = ["192.0.2.5:1"];
        Assert.That(await IncludesAsync("192.0.2.4"));
        Assert.That(await IncludesAsync("192.0.2.5"), Is.False, "only known hosts are asked");

        _lists.Clear();
        _time.Advance(KnownMachines.MaxAge);

        Assert.That(await IncludesAsync("192.0.2.4"), Is.False);
    }

    [Test]
    public async Task Many_strangers_cause_one_lookup_and_one_question_for_each_host_in_a_second()
    {
        for (var second = 0; second < 3; second++)
        {
            await Task.WhenAll(Enumerable.Range(10, 200).Select(last => IncludesAsync($"192.0.2.{last}")));
            _time.Advance(KnownMachines.MinInterval);
        }

        Assert.That((_lookups, _questions), Is.EqualTo((3, 9)));
    }

    private async Task<bool> IncludesAsync(string address) => await _machines.IncludeAsync(IPAddress.Parse(address));
}
