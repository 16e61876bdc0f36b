using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A group gives its causes with their counts, and shows no example as if it stood for all.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class FailureCauseTests : IDisposable
{
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const string Cancel = "http://shop.test/cancel/*";

    private readonly JobWorld _world = new();
    private int _orders;

    /// <summary>The last part of each URL is the status that the service gives.</summary>
    public FailureCauseTests() =>
        _world.Respond = static call => Task.FromResult<HttpStatusCode?>(Enum.Parse<HttpStatusCode>(call.Task[^3..]));

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task The_last_error_of_a_family_does_not_stand_for_all()
    {
        await FailAsync(10, "shop.test/cancel/500");
        await FailAsync(3, "shop.test/cancel/404");
        await FailAsync(1, "shop.test/cancel/409");

        var found = (await _world.FindingsAsync()).Single();
        var family = (await _world.GetAsync("listFamilies")).GetProperty("families")[0];

        using var _ = Assert.EnterMultipleScope();
        string[] expected = [$"10 http_500 {Cancel}", $"3 http_404 {Cancel}", $"1 http_409 {Cancel}"];
        Assert.That(CausesOf(found), Is.EqualTo(expected));
        Assert.That(CausesOf(family), Is.EqualTo(expected));
        Assert.That(FieldsOf(found), Has.None.AnyOf("error", "run", "other_causes"));
        Assert.That($"{found.GetProperty("next").GetProperty("action")}", Is.EqualTo("inspect"));
    }

    [Test]
    public async Task A_family_with_one_cause_has_its_error_and_an_example()
    {
        await FailAsync(3, "shop.test/cancel/500");

        var found = (await _world.FindingsAsync()).Single();

        Assert.That(CausesOf(found), Is.EqualTo([$"3 http_500 {Cancel}"]));
        Assert.That(FieldsOf(found), Is.SupersetOf(["error", "run"]));
    }

    [Test]
    public async Task Retrying_runs_have_a_cause_for_each_service()
    {
        const string Retry = """ "retry": {"for": "1h"} """;
        await FailAsync(1, "shop.test/cancel/500", Retry);
        await FailAsync(4, "bank.test/cancel/500", Retry);
        await _world.PassAsync(65);

        var found = (await _world.FindingsAsync()).Single();

        Assert.That(CausesOf(found), Is.EqualTo(["4 http_500 http://bank.test/cancel/*", $"1 http_500 {Cancel}"]));
    }

    [Test]
    public async Task Errors_that_differ_only_in_an_id_are_one_cause_with_the_latest_text()
    {
        const string Expects = """, "expect": {"paid": 0} """;
        _world.Content = _ => new StringContent($$"""{"paid": "order {{_orders}}"}""");
        await FailAsync(1, "shop.test/cancel/200", callback: Expects);
        await FailAsync(1, "shop.test/cancel/200", callback: Expects);

        var found = (await _world.FindingsAsync()).Single();

        Assert.That(CausesOf(found), Is.EqualTo([$"2 expect {Cancel}"]));
        Assert.That($"{found.GetProperty("causes")[0].GetProperty("error")}", Does.Contain("2"));
    }

    [Test]
    public async Task Each_code_of_a_service_is_a_cause_of_its_own()
    {
        const string Expects = """, "expect": {"code": 0} """;
        _world.Content = _ => new StringContent($$"""{"code": {{1000 + _orders}} }""");
        await FailAsync(1, "shop.test/cancel/200", callback: Expects);
        await FailAsync(1, "shop.test/cancel/200", callback: Expects);

        var found = (await _world.FindingsAsync()).Single();

        Assert.That(CausesOf(found), Is.EqualTo([$"1 expect {Cancel}", $"1 expect {Cancel}"]));
    }

    [Test]
    public async Task Tasks_with_paths_of_their_own_have_one_cause_at_their_host()
    {
        foreach (var item in (string[])["shoes", "hats", "belts", "socks", "ties", "shoes"])
            await FailAsync(1, $"shop.test/{item}/500");

        Assert.That(CausesOf((await _world.FindingsAsync()).Single()), Is.EqualTo(["6 http_500 http://shop.test/*"]));
    }

    [Test]
    public async Task The_largest_causes_are_listed_and_the_others_are_counted()
    {
        foreach (var count in Enumerable.Range(1, 7))
            await FailAsync(count, $"shop.test/cancel/{400 + count}");

        var found = (await _world.FindingsAsync()).Single();

        Assert.That(CausesOf(found).Select(static cause => cause[0]), Is.EqualTo("76543"));
        Assert.That(found.GetProperty("other_causes").GetInt32(), Is.EqualTo(3));
    }

    [Test]
    public async Task Expired_runs_name_a_queue_only_if_all_have_it([Values("a", "b")] string second)
    {
        foreach (var queue in (string[])["a", second])
        {
            await _world.DoAsync("setQueue", $$"""{"name": "{{queue}}"}""");
            await _world.CreateAsync($"price/{++_orders}", "+5s", $""" "deadline": 5, "queue": "{queue}" """);
        }

        await _world.RestartAsync(downSeconds: 20);
        await _world.PassAsync(1);

        var found = (await _world.FindingsAsync()).Single(static one => $"{one.GetProperty("kind")}" == "runs_expired");
        Assert.That(FieldsOf(found).Contains("queue"), Is.EqualTo(second == "a"));
        Assert.That(FieldsOf(found), Has.None.EqualTo("causes"));
    }

    private static IEnumerable<string> FieldsOf(JsonElement json) =>
        json.EnumerateObject().Select(static field => field.Name);

    private static IEnumerable<string> CausesOf(JsonElement json) =>
        from cause in json.GetProperty("causes").EnumerateArray()
        select $"{cause.GetProperty("count")} {cause.GetProperty("error_kind")} {cause.GetProperty("endpoint")}";

    private async Task FailAsync(int count, string url, string options = Once, string callback = "")
    {
        for (var i = 0; i < count; i++)
        {
            await _world.DoAsync("createTask", $$"""
                {"type": 2, "name": "order/{{++_orders}}/cancel", "format": "+1s", {{options}},
                 "callback": {"url": "http://{{url}}" {{callback}} } }
                """);
        }

        await _world.PassAsync(2);
    }
}
