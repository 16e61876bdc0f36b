namespace XCron.Daemon.Tests.Api.Operations.Teams;

internal sealed class RestoredTasksTests
{
    [Test]
    public async Task Status_tells_a_team_only_of_its_own_restored_tasks()
    {
        var host = await TeamHost.CreateAsync();

        await host.AsOperatorAsync("import", LineOf(7, "shop/order"));
        var ofOthers = await ProblemsAsync();
        await host.AsOperatorAsync("import", LineOf(8, "pay/order"));
        var ofOwn = await ProblemsAsync();

        Assert.That(ofOthers, Is.Empty);
        Assert.That(ofOwn.Single(), Does.Contain("pay/order").And.Contain("\"count\":1").And.Not.Contain("shop/"));

        async Task<string[]> ProblemsAsync() =>
        [
            .. (await host.GetAsync("status")).Data.GetProperty("problems").EnumerateArray()
                .Where(static found => found.GetProperty("kind").GetString() == "restore_unfinished")
                .Select(static found => $"{found}"),
        ];
    }

    private static string LineOf(int id, string name) =>
        $$"""{"task_id": "{{id}}", "task": {"name": "{{name}}", "format": "+1h", {{TeamHost.Callback}} } }""";
}
