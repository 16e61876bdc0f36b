using System.Text.Json;
using XCron.Daemon.Api.Access;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Real daemons that have API keys, but neither a shared secret nor TLS.</summary>
internal abstract class KeyedDaemons : DaemonFixture
{
    protected const string AdminKey = "the key of the cluster's admin";
    protected const string OtherKey = "a key that a stranger has made";
    protected const string NotProved = "has not proved that it belongs to this cluster";

    protected static long InAnHour => (NowMs / 1000) + 3600;

    protected static string EntryOf(string key) => $"admin:{ApiKeyHash.Hash(key)}";

    /// <summary>For its next start, and for the calls of the test.</summary>
    protected static DaemonProcess WithKey(DaemonProcess daemon, string key = AdminKey)
    {
        daemon.Environment["XCRON_AUTH__API_KEYS"] = EntryOf(key);
        daemon.ApiKey = key;
        return daemon;
    }

    protected static async Task<DaemonProcess> StartAsync(DaemonProcess daemon)
    {
        daemon.Start();
        await daemon.WaitUntilReadyAsync();
        return daemon;
    }

    protected static Task UntilRefusedAsync(DaemonProcess daemon) => Eventually.HoldsAsync(
        async () => (await daemon.ReadinessAsync()).Contains(NotProved, StringComparison.Ordinal),
        () => daemon.Output);

    protected static Task UntilVotersAsync(DaemonProcess asked, params DaemonProcess[] voters) =>
        asked.UntilMembersAsync(members => members.All(static member => member.IsVoter)
            && members.Select(static member => member.Host).ToHashSet().SetEquals(voters.Select(one => one.Address)));

    /// <summary>Asks again while a new leader is being elected.</summary>
    protected static Task ChangeAsync(DaemonProcess asked, string call, DaemonProcess node) => Eventually.HoldsAsync(
        async () => (await asked.PostAsync($"/xcron/{call}", $$"""{"host":"{{node.Address}}"}"""))
            .GetProperty("code").GetInt32() == 0,
        () => $"{call} fails\n{asked.Output}");

    protected static async Task<JsonElement[]> ListAsync(DaemonProcess asked, string call, string field) =>
        [.. (await asked.GetAsync($"/xcron/{call}")).GetProperty("data").GetProperty(field).EnumerateArray()];

    protected Task StartThreeAsync() => Daemons.StartThreeAsync(prepare: static (daemon, _) => WithKey(daemon));
}
