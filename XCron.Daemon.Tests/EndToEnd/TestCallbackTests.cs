using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>A service can tell a test callback from a run.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class TestCallbackTests : ThreeDaemons
{
    private const string Header = "X-Xcron-Test";

    [Test]
    public async Task The_test_of_each_node_has_the_header_and_no_run_has_it()
    {
        var callback = $$"""{"url": "{{Receiver.Url}}"}""";
        Receiver.Text = static _ => """{"test":true}""";

        var answer = await Daemons[0].PostAsync("/xcron/testCallback", $$"""{"callback": {{callback}}}""");
        await Daemons[0].PostAsync("/xcron/testCallback", $$"""{"callback": {{callback}}, "all_nodes": true}""");
        await Daemons[0].PostAsync("/xcron/createTask", TaskOf("+1s", callback));
        var all = await Receiver.WaitForAsync(5);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(
            all.Select(static one => one.Headers.GetValueOrDefault(Header, "none")),
            Is.EqualTo(["true", "true", "true", "true", "none"]));
        Assert.That(answer.GetProperty("data").GetProperty("answer").GetString(), Is.EqualTo("""{"test":true}"""));
    }

    [Test]
    public async Task No_task_and_no_test_can_set_the_header()
    {
        var callback = $$$"""{"url": "{{{Receiver.Url}}}", "headers": {"x-xcron-test": "false"}}""";
        await Daemons[0].PostAsync("/xcron/createTask", TaskOf("+1h", $$"""{"url": "{{Receiver.Url}}"}"""));
        (string Call, string Body)[] requests =
        [
            ("createTask", TaskOf("+1h", callback)),
            ("updateTask", $$"""{"name": "pay", "callback": {{callback}}}"""),
            ("testCallback", $$"""{"callback": {{callback}}}"""),
        ];

        foreach (var (call, body) in requests)
        {
            var answer = await Daemons[0].PostAsync($"/xcron/{call}", body);

            Assert.That(answer.GetProperty("code").GetInt32(), Is.EqualTo(ApiCode.BadRequest), call);
            Assert.That(answer.GetProperty("message").GetString(), Does.Contain("x-xcron-test"), call);
        }
    }

    private static string TaskOf(string time, string callback) =>
        $$"""{"type": 2, "name": "pay", "format": "{{time}}", "callback": {{callback}}}""";
}
