using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

[Category("EndToEnd")]
internal sealed class FamilyCommandTests : CommandFixture
{
    private const int Orders = 120;

    [Test]
    public async Task Failed_orders_are_one_row_and_hide_no_settlement_but_a_script_gets_each()
    {
        await CreateAsync("pay/settle", "/fail");
        await Pipe.RunAsync("run", "pay/settle", "--wait", "--yes");
        var orders = Enumerable.Range(1, Orders).Select(number => $$"""
            {"type": 2, "name": "order/{{number}}/cancel", "format": "+1s", "retry": {"max_attempts": 1},
             "callback": {"url": "{{Receiver.Url}}/fail"} }
            """);
        await PostAsync("createTasks", $$"""{"tasks": [{{string.Join(',', orders)}}]}""");
        await Eventually.HoldsAsync(
            async () => (await Pipe.RunAsync("list", "--failing")).Output.Split("order/").Length == Orders + 1,
            static () => "the orders have not failed");

        var (status, list) = (await Terminal.RunAsync("status"), await Terminal.RunAsync("list"));
        var family = await Terminal.RunAsync("list", "--family", "order/*/cancel");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(
            status.Output,
            Does.Match(@"(?s)^2 problems.*pay/settle.*xcron retry \d.*120 tasks of order/\*/cancel.*retry --match"));
        Assert.That(
            list.Output,
            Does.Match(@"(?s)pay/settle.*order/\*/cancel +120 +120 .*HTTP 500").And.Not.Match(@"order/\d"));
        Assert.That(family.Output, Does.Contain("order/1/cancel").And.Not.Contain("pay/settle"));
    }

    [Test]
    public async Task Get_says_who_has_deleted_a_task()
    {
        var id = await CreateAsync("pay/gone");
        var team = Pipe with { Variables = new() { ["XCRON_API_KEY"] = TeamKey, ["USER"] = "lei" } };
        await team.RunAsync("delete", "pay/gone", "--yes");

        string[] errors = [(await Pipe.RunAsync("get", "pay/gone")).Errors, (await Pipe.RunAsync("get", id)).Errors];

        Assert.That(errors, Is.All.Contain("(claims lei) deleted it"));
    }

    [Test]
    public async Task Version_needs_no_node() =>
        Assert.That((await new FakeShell("ftp://none").RunAsync("version")).Output, Does.Match(@"^xcron \d+\.\d+"));
}
