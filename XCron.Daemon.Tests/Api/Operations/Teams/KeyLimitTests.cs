using Microsoft.AspNetCore.Http;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Api.Operations.Runs;

namespace XCron.Daemon.Tests.Api.Operations.Teams;

/// <summary>A key that has used up a limit takes nothing from the others, even if they have the same label.</summary>
[CancelAfter(20_000)]
internal sealed class KeyLimitTests
{
    [TestCase("GET", "/xcron/events", EventFeed.MaxReaders)]
    [TestCase("POST", "/xcron/testCallback", 8)]
    public async Task Each_key_has_its_own_share(string method, string path, int limit, CancellationToken token)
    {
        var answered = new TaskCompletionSource<CallbackTest>(TaskCreationOptions.RunContinuationsAsynchronously);
        var parts = new RunningHost().Host.Parts;
        var endpoints = new ApiEndpoints(parts with
        {
            Keys = new ApiKeys([Key("greedy", ":pay/"), Key("mate", ":pay/"), Key("shop", ":shop/"), Key("ops", "")]),
            State = parts.State with { Time = TimeProvider.System },
            Sender = parts.Sender with { TestCallback = (_, _) => answered.Task },
        });
        string[] keys = [.. Enumerable.Repeat("greedy", limit + 1), "mate", "shop", "ops"];
        var calls = Array.ConvertAll(keys, key =>
        {
            var call = ApiHost.Request(method, path, """{"callback":{"url":"http://a.test/"}}""");
            call.Request.Headers[ApiKeys.KeyHeader] = key;
            return call;
        });

        var handling = Array.ConvertAll(calls, endpoints.HandleAsync);
        await handling[limit].WaitAsync(token);
        answered.SetResult(new CallbackTest(true, 200, "", TimeSpan.Zero, ""));
        await Task.WhenAll([endpoints.Events.StopAsync(), .. handling]).WaitAsync(token);

        var statuses = calls.Select(static call => call.Response.StatusCode).ToArray();
        Assert.That(statuses[limit], Is.EqualTo(StatusCodes.Status429TooManyRequests));
        Assert.That(statuses.Count(static status => status == StatusCodes.Status200OK), Is.EqualTo(keys.Length - 1));
    }

    private static ApiKeyHash Key(string key, string prefix) =>
        ApiKeyHash.TryParse($"write:app:{ApiKeyHash.Hash(key)}{prefix}", out var hash)
            ? hash
            : throw new FormatException(key);
}
