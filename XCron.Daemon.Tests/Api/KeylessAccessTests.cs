using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Cluster;

namespace XCron.Daemon.Tests.Api;

/// <summary>The cluster has the machine 10.0.0.2, and trusted_networks has 10.9.0.0/16.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class KeylessAccessTests
{
    private const string Callback = "X-Xcron-Run-Id: 1.1";

    private readonly ApiHost _host = new();
    private readonly AddressTrust _trust;
    private string _member = "10.0.0.2";

    public KeylessAccessTests() => _trust = new AddressTrust([IPNetwork.Parse("10.9.0.0/16")], _host.Time);

    [TestCase("127.0.0.1", ExpectedResult = 0)]
    [TestCase("::1", ExpectedResult = 0)]
    [TestCase("::ffff:10.0.0.2", ExpectedResult = 0)]
    [TestCase("::ffff:10.9.1.1", ExpectedResult = 0)]
    [TestCase("10.0.0.3", ExpectedResult = ApiCode.NotAllowed)]
    [TestCase("192.168.1.9", ExpectedResult = ApiCode.NotAllowed)]
    [TestCase("fd00::1", ExpectedResult = ApiCode.NotAllowed)]
    [TestCase("203.0.113.7", ExpectedResult = ApiCode.NotAllowed)]
    public async Task<int> Only_this_machine_the_cluster_and_trusted_networks_are_served(string address)
    {
        Assert.That((await SendAsync(Access(isOpenToAll: true), From(address))).Code, Is.Zero, "with open = true");
        return (await SendAsync(Access(), From(address))).Code;
    }

    [Test]
    public async Task The_refusal_names_the_address_and_both_ways_in() => Assert.That(
        (await SendAsync(Access(), From("::ffff:10.0.0.3"))).Message,
        Does.Contain("from 10.0.0.3,").And.Contain("api_keys").And.Contain("trusted_networks"));

    [Test]
    public async Task A_stranger_and_a_callback_can_make_exactly_the_calls_that_need_no_role()
    {
        using var _ = Assert.EnterMultipleScope();
        foreach (var call in ApiCalls.All)
        {
            foreach (var context in (DefaultHttpContext[])[From("10.0.0.3"), From("127.0.0.1", Callback)])
            {
                context.Request.Method = call.Method;
                context.Request.Path = call.Path;
                await new ApiEndpoints(_host.Parts with { Keyless = Access() }).HandleAsync(context);
                Assert.That(context.Response.StatusCode == 403, Is.EqualTo(call.Role != ApiRole.None), call.Path);
            }
        }
    }

    [TestCase("X-Forwarded-For: 10.9.1.1, 10.0.0.2:4711,127.0.0.1", ExpectedResult = true)]
    [TestCase("X-Forwarded-For: 10.9.1.1|X-Forwarded-Proto: https|Via: 1.1 proxy", ExpectedResult = true)]
    [TestCase("Forwarded: For=\"[::1]:80\";proto=https;by=203.0.113.1, for=10.9.1.1", ExpectedResult = true)]
    [TestCase("X-Real-IP: ::ffff:10.9.1.1", ExpectedResult = true)]
    [TestCase("X-Forwarded-For: 203.0.113.7", ExpectedResult = false)]
    [TestCase("X-Forwarded-For: 127.0.0.1, 203.0.113.7", ExpectedResult = false)]
    [TestCase("X-Forwarded-For: 203.0.113.7, 127.0.0.1", ExpectedResult = false)]
    [TestCase("X-Forwarded-For: 127.0.0.1|x-forwarded-for: 203.0.113.7", ExpectedResult = false)]
    [TestCase("X-Forwarded-For: 127.0.0.1|X-Real-IP: 203.0.113.7", ExpectedResult = false)]
    [TestCase("X-Forwarded-For: 127.0.0.1, unknown", ExpectedResult = false)]
    [TestCase("X-Forwarded-For: 127.0.0.1|Forwarded: for=_hidden", ExpectedResult = false)]
    [TestCase("Forwarded: for=127.0.0.1;host=\", for=203.0.113.7", ExpectedResult = false)]
    [TestCase("CF-Connecting-IP: 203.0.113.7", ExpectedResult = false)]
    [TestCase("X-Forwarded-For: ,", ExpectedResult = false)]
    [TestCase("X-Forwarded-Prefix: /cron", ExpectedResult = false)]
    [TestCase("Forwarded: proto=https", ExpectedResult = false)]
    [TestCase("Via: 1.1 proxy", ExpectedResult = false)]
    public async Task<bool> A_forwarded_call_counts_with_every_address_that_it_names(string headers)
    {
        Assert.That((await SendAsync(Access(), From("10.0.0.3", headers))).Code, Is.EqualTo(ApiCode.NotAllowed));
        return (await SendAsync(Access(), From("127.0.0.1", headers))).Code == 0;
    }

    [TestCase("HTTP/1.0", "Connection: close", ExpectedResult = ApiCode.NotAllowed)]
    [TestCase("HTTP/1.0", "Connection: close|X-Forwarded-For: 10.9.1.1", ExpectedResult = 0)]
    [TestCase("HTTP/1.0", "", ExpectedResult = 0)]
    [TestCase("HTTP/1.0", "Connection: Keep-Alive", ExpectedResult = 0)]
    [TestCase("HTTP/1.1", "Connection: close", ExpectedResult = 0)]
    public async Task<int> A_bare_nginx_is_refused_and_ab_is_served(string protocol, string headers)
    {
        var context = From("127.0.0.1", headers);
        context.Request.Protocol = protocol;

        return (await SendAsync(Access(), context)).Code;
    }

    [Test]
    public async Task Whatever_a_client_sends_a_proxy_that_adds_its_address_keeps_it_out()
    {
        string[] pieces = ["127.0.0.1", "::1", "for=", "by=", "\"", "\\", ",", ";", " ", "[", "]", ":", "80", "%", "_"];
        var random = new Random(1);
        for (var round = 0; round < 2000; round++)
        {
            var sent = string.Concat(random.GetItems(pieces, random.Next(8)));
            var header = round % 2 == 0 ? $"X-Forwarded-For: {sent}, 10.0.0.3" : $"Forwarded: {sent}, for=10.0.0.3";

            Assert.That(await Access().RefusePageAsync(From("127.0.0.1", header).Request), Is.Not.Null, header);
        }
    }

    [TestCase(KeylessAccess.MaxForwardedAddresses, ExpectedResult = 0)]
    [TestCase(KeylessAccess.MaxForwardedAddresses + 1, ExpectedResult = ApiCode.NotAllowed)]
    public async Task<int> The_number_of_forwarded_addresses_is_limited(int count) => (await SendAsync(
        Access(), From("127.0.0.1", $"X-Forwarded-For: {string.Join(',', Enumerable.Repeat("::1", count))}"))).Code;

    [Test]
    public async Task A_callback_gets_the_console_but_needs_a_key_for_the_api()
    {
        Assert.That(ApiKeyHash.TryParse($"read:{ApiKeyHash.Hash("a key")}", out var key));
        var keyed = new ApiHost(keys: new ApiKeys([key!]));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(await Access().RefusePageAsync(From("127.0.0.1", Callback).Request), Is.Null);
        Assert.That(
            (await SendAsync(Access(isOpenToAll: true), From("127.0.0.1", Callback))).Code,
            Is.EqualTo(ApiCode.NotAllowed));
        Assert.That((await keyed.SendAsync(From("10.0.0.3", $"{Callback}|X-Api-Key: a key"))).Code, Is.Zero);
    }

    [TestCase("127.0.0.1", "", ExpectedResult = 0)]
    [TestCase("10.0.0.2", "", ExpectedResult = ApiCode.NotAllowed)]
    [TestCase("10.9.1.1", "", ExpectedResult = ApiCode.NotAllowed)]
    [TestCase("127.0.0.1", "X-Forwarded-For: 10.9.1.1", ExpectedResult = ApiCode.NotAllowed)]
    public async Task<int> Beside_members_with_keys_only_the_loopback_is_served(string address, string headers)
    {
        var access = Access(isOpenToAll: true);

        access.Compared(mustShut: true);

        return (await SendAsync(access, From(address, headers))).Code;
    }

    [Test]
    public async Task Another_machine_waits_until_the_node_knows_whether_the_others_have_keys([Values] bool mustShut)
    {
        var access = new KeylessAccess(_trust, _host.Time, NullLogger.Instance)
        {
            RequestTimeout = TimeSpan.FromMinutes(1),
        };
        Assert.That((await SendAsync(access, From("127.0.0.1"))).Code, Is.Zero);

        var waiting = SendAsync(access, From("10.9.1.1"));
        access.Compared(mustShut);

        Assert.That((await waiting).Code, Is.EqualTo(mustShut ? ApiCode.NotAllowed : 0));
    }

    [Test]
    public async Task Refused_addresses_are_kept_for_an_hour_or_until_they_get_in()
    {
        for (var last = 10; last < 40; last++)
            await SendAsync(Access(), From($"10.0.0.{last}"));
        Assert.That(_trust.Refused.Count(), Is.EqualTo(AddressTrust.MaxRefused));
        Assert.That(_trust.Refused, Does.Contain(IPAddress.Parse("10.0.0.39")));

        await SendAsync(Access(), From(_member = "10.0.0.39"));
        Assert.That(_trust.Refused, Is.Not.Empty.And.Not.Contain(IPAddress.Parse(_member)));

        _host.Time.NowMs += 3_600_000;
        Assert.That(_trust.Refused, Is.Empty);
    }

    /// <param name="address">The sender.</param>
    /// <param name="headers">Lines such as "Name: value", separated by "|".</param>
    private static DefaultHttpContext From(string address, string headers = "")
    {
        var context = ApiHost.Request("GET", "/xcron/stats");
        context.Connection.RemoteIpAddress = IPAddress.Parse(address);
        foreach (var header in headers.Split('|', StringSplitOptions.RemoveEmptyEntries))
        {
            var parts = header.Split(": ", 2);
            context.Request.Headers.Append(parts[0], parts[1]);
        }

        return context;
    }

    private KeylessAccess Access(bool isOpenToAll = false)
    {
        var access = new KeylessAccess(_trust, _host.Time, NullLogger.Instance)
        {
            IsOpenToAll = isOpenToAll,
            KnowsMachine = address => ValueTask.FromResult(address.Equals(IPAddress.Parse(_member))),
        };
        access.Compared(mustShut: false);
        return access;
    }

    private async Task<ApiAnswer> SendAsync(KeylessAccess access, DefaultHttpContext context)
    {
        await new ApiEndpoints(_host.Parts with { Keyless = access }).HandleAsync(context);
        return await ApiHost.ReadAsync(context);
    }
}
