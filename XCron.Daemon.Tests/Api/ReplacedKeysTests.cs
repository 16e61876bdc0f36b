using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;
using XCron.Raft.Tests.Cluster;

namespace XCron.Daemon.Tests.Api;

[CancelAfter(20_000)]
[NonParallelizable]
internal sealed class ReplacedKeysTests
{
    [Test]
    public async Task A_key_with_a_new_prefix_works_and_is_limited_to_it()
    {
        var (host, keys) = HostWith();
        await host.PostAsync("/xcron/setQueue", """{"name":"shop/q"}""");
        await host.PostAsync("/xcron/setQueue", """{"name":"pay/q"}""");

        keys.Replace([Key("write:a:pay/")]);

        var queues = await host.SendAsync(Request("GET", "listQueues", "a"));
        Assert.That(queues.Text, Does.Contain("pay/q").And.Not.Contain("shop/q"));
        Assert.That((await host.GetAsync("/xcron/listQueues")).Code, Is.EqualTo(ApiCode.NoKey));
    }

    [TestCase("", "read:b", ApiRole.Admin, null)]
    [TestCase("read:a", "admin:a", ApiRole.Read, "a")]
    [TestCase("write:a", "read:b", ApiRole.Write, "a")]
    public async Task A_request_keeps_the_keys_that_let_it_in(string before, string after, ApiRole role, string? label)
    {
        ApiKeyHash[] first = before.Length == 0 ? [] : [Key(before)];
        var (started, reloaded) = (new ApiKeys(first), new ApiKeys([Key("read:z")]));
        reloaded.Replace(first);
        foreach (var keys in (ApiKeys[])[started, reloaded])
        {
            var request = Request("GET", "whoami", "a").Request;
            await keys.PrepareAsync(request, ApiRole.Read);
            Assert.That(keys.Refuse(request, ApiRole.Read, out _), Is.Null);

            keys.Replace([Key(after)]);

            Assert.That((keys.RoleOf(request), keys.Find(request)?.LogName), Is.EqualTo((role, label)));
        }
    }

    [TestCase("write:a", "write:b", true)]
    [TestCase("write:a", "read:a", true)]
    [TestCase("write:a", "write:a:pay/", true)]
    [TestCase("write:a:pay/", "write:a:shop/", true)]
    [TestCase("", "admin:a", true)]
    [TestCase("write:a", "admin:a", false)]
    [TestCase("write:a:pay/", "read:b write:a:pay/", false)]
    public async Task Events_end_if_their_key_loses_a_right(
        string before, string after, bool ends, CancellationToken token)
    {
        var (host, keys) = HostWith(before);
        var api = new ApiEndpoints(host.Parts with { State = host.Parts.State with { Time = TimeProvider.System } });
        using var lifetime = new Lifetime();
        var request = Request("GET", "events", "a", lifetime);
        var streaming = api.HandleAsync(request);

        keys.Replace([.. after.Split().Select(Key)]);

        Assert.That(lifetime.RequestAborted.IsCancellationRequested, Is.EqualTo(ends));
        if (ends)
            await streaming.WaitAsync(token);
        await Task.WhenAll(api.Events.StopAsync(), streaming).WaitAsync(token);
    }

    [Test]
    public async Task An_import_ends_when_its_key_is_removed_and_a_finished_export_is_left_alone(
        CancellationToken token)
    {
        var (host, keys) = HostWith("admin:a");
        using Lifetime ofImport = new(), ofExport = new();
        var import = Request("POST", "import", "a", ofImport);
        import.Request.Body = new Pipe().Reader.AsStream();
        var importing = host.Endpoints.HandleAsync(import);
        await host.Endpoints.HandleAsync(Request("GET", "export", "a", ofExport));

        keys.Replace([Key("admin:b")]);
        await importing.WaitAsync(token);

        Assert.That(
            (ofImport.RequestAborted.IsCancellationRequested, ofExport.RequestAborted.IsCancellationRequested),
            Is.EqualTo((true, false)));
        Assert.That(host.Defects, Is.Empty);
    }

    [Test]
    public async Task A_refused_key_is_logged_once_a_minute_with_its_address_and_its_former_label()
    {
        var (log, time) = (new List<string>(), new ManualTime());
        var keys = new ApiKeys([Key("write:old")]) { Refusals = new(new Listener<ApiKeys>(log), time) };
        var host = new ApiHost(keys: keys);
        keys.Replace([Key("write:new")]);
        keys.Replace([Key("write:new"), Key("read:other")]);

        foreach (var key in (string?[])[null, "new", "guess", "guess again", "old", "old"])
            await SendAsync(key, "::ffff:10.0.0.7");
        await SendAsync("guess", "10.0.0.8");
        time.Advance(TimeSpan.FromMinutes(1));
        await SendAsync("old", "10.0.0.7");

        Assert.That(log, Is.EqualTo((string[])
        [
            "Refused a call of /xcron/whoami from 10.0.0.7 with an unknown API key",
            "Refused a call of /xcron/whoami from 10.0.0.7 with the removed API key old",
            "Refused a call of /xcron/whoami from 10.0.0.8 with an unknown API key",
            "Refused a call of /xcron/whoami from 10.0.0.7 with the removed API key old",
        ]));

        Task<ApiAnswer> SendAsync(string? key, string address)
        {
            var request = Request("GET", "whoami", key);
            request.Connection.RemoteIpAddress = IPAddress.Parse(address);
            return host.SendAsync(request);
        }
    }

    [Test]
    public async Task Checking_a_key_allocates_nothing_even_after_a_reload()
    {
        var keys = new ApiKeys([Key("write:a")]);
        keys.Replace([Key("write:a"), Key("write:b")]);
        var request = Request("POST", "createTask", "b").Request;
        await keys.PrepareAsync(request, ApiRole.Write);
        Assert.That(keys.Refuse(request, ApiRole.Write, out _), Is.Null);

        var before = GC.GetAllocatedBytesForCurrentThread();
        await keys.PrepareAsync(request, ApiRole.Write);
        keys.Refuse(request, ApiRole.Write, out _);

        Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.Zero);
    }

    private static (ApiHost Host, ApiKeys Keys) HostWith(string key = "")
    {
        var keys = new ApiKeys(key.Length == 0 ? [] : [Key(key)]);
        return (new ApiHost(state: ApiHost.NewState(), keys: keys), keys);
    }

    /// <param name="text">ROLE:KEY or ROLE:KEY:PREFIX. The key is also its label.</param>
    private static ApiKeyHash Key(string text) =>
        text.Split(':') is [var role, var key, .. var prefix]
        && ApiKeyHash.TryParse(string.Join(':', [role, key, ApiKeyHash.Hash(key), .. prefix]), out var hash)
            ? hash
            : throw new FormatException(text);

    private static DefaultHttpContext Request(string method, string call, string? key, Lifetime? lifetime = null)
    {
        var context = ApiHost.Request(method, $"/xcron/{call}");
        context.Request.Headers[ApiKeys.KeyHeader] = key;
        context.Features.Set<IHttpRequestLifetimeFeature>(lifetime);
        return context;
    }

    private sealed class Lifetime : IHttpRequestLifetimeFeature, IDisposable
    {
        private readonly CancellationTokenSource _aborted = new();

        public Lifetime() => RequestAborted = _aborted.Token;

        public CancellationToken RequestAborted { get; set; }

        public void Abort() => _aborted.Cancel();

        public void Dispose() => _aborted.Dispose();
    }
}
