using System.Text.Json;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Backup;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api;

internal sealed class ApiReasonTests
{
    private const string Callback = """ "callback":{"url":"http://shop.test/"} """;
    private const string First = $$"""{"type":1,"name":"first","format":"0 1 * * *",{{Callback}}}""";
    private const string Changed = $$"""{"type":1,"name":"first","format":"0 2 * * *",{{Callback}}}""";
    private const string Follower = $$"""{"type":1,"name":"second","format":"@after first",{{Callback}}}""";

    [Test]
    public void Each_code_has_reasons_and_each_reason_has_one_code()
    {
        var codes = typeof(ApiCode).GetFields().Select(static field => (int)field.GetRawConstantValue()!);
        var stated = typeof(ApiReason).GetFields().Select(static field => (string)field.GetRawConstantValue()!);
        string[] all = [.. ApiReason.ByCode.Values.SelectMany(static reasons => reasons), ApiReason.LinesRejected];

        Assert.That(ApiReason.ByCode.Keys, Is.EquivalentTo(codes.Except([ApiCode.Ok])));
        Assert.That(all, Is.Unique.And.SupersetOf(stated).And.All.Match("^[a-z]+(_[a-z]+)*$"));
    }

    [Test]
    public void A_1050_that_states_no_reason_promises_nothing() =>
        Assert.That(
            new ApiError(ApiCode.NoLeader, Wording.Same("nothing was written")).Reason,
            Is.EqualTo("outcome_unknown"));

    [Test]
    public void Earlier_writes_leave_an_unknown_outcome_unknown() => Assert.That(
        WriteOutcome.Of(new ProposeOutcome.Unknown())!.AfterEarlierWrites().Reason, Is.EqualTo("outcome_unknown"));

    [Test]
    public async Task The_OpenAPI_document_lists_every_reason()
    {
        var host = new ApiHost();
        var document = JsonElement.Parse(OpenApiDocument.Write("1.0.0"));
        var listed = document.GetProperty("components").GetProperty("schemas").GetProperty("Refusal")
            .GetProperty("properties").GetProperty("reason").GetProperty("description").GetString()!;

        Assert.That(listed.Split(' ', ',', '.'), Is.SupersetOf(ApiReason.ByCode.Values.SelectMany(static all => all)));
        Assert.That(listed, Does.Contain((await host.PostAsync("/xcron/import", "nonsense\n")).Reason));
    }

    [TestCase("createTask", Changed, "name_taken")]
    [TestCase("updateTask", """{"name":"first","format":"nonsense"}""", "invalid_schedule")]
    [TestCase("deleteTask", """{"name":"first"}""", "has_followers")]
    [TestCase("deleteTask", """{"name":"x"}""", "task_not_found")]
    [TestCase("deleteQueue", """{"name":"x"}""", "queue_not_found")]
    [TestCase("deleteCalendar", """{"name":"x"}""", "calendar_not_found")]
    [TestCase("resumeTask", """{"name":"first"}""", "not_paused")]
    [TestCase("listTasks", "{}", "method_not_allowed")]
    [TestCase("import", "nonsense\n", "lines_rejected")]
    [TestCase("apply", $$"""{"set":"s","tasks":[{{Changed}}]}""", "name_taken")]
    public async Task An_error_has_its_reason(string call, string body, string reason)
    {
        var host = await WithChainAsync();
        await host.PostAsync("/xcron/updateTask", """{"name":"first","set":"other"}""");

        Assert.That((await host.PostAsync($"/xcron/{call}", body)).Reason, Is.EqualTo(reason));
    }

    [TestCase("createTasks", $$"""{"tasks":[{{Changed}}]}""", "results", "name_taken")]
    [TestCase("changeTasks", """{"action":"delete","name_prefix":"first"}""", "errors", "has_followers")]
    [TestCase("import", "nonsense\n", "errors", "invalid_request")]
    [TestCase("apply", """{"set":"s","tasks":[{"name":"x"}]}""", "errors", "invalid_request")]
    public async Task The_error_of_an_item_has_its_reason(string call, string body, string list, string reason)
    {
        var host = await WithChainAsync();

        var answer = await host.PostAsync($"/xcron/{call}", body);

        Assert.That(answer.Data.GetProperty(list)[0].GetProperty("reason").GetString(), Is.EqualTo(reason));
    }

    [TestCase(0, "not_written")]
    [TestCase(1, "partly_written")]
    public async Task An_import_that_stops_says_whether_it_has_written(int batches, string reason)
    {
        var host = new ApiHost(state: ApiHost.NewState());
        host.Replica.EndingAfter = (batches, new ProposeOutcome.Rejected(RejectReason.NoLeader));
        var lines = Enumerable.Range(1, ImportBatch.MaxItems + 1).Select(static id => $$"""
            {"task_id":"{{id}}","create_time":"1800000000","state":"scheduled","due_time":"1800003600",
            "task":{"type":2,"format":"1800003600",{{Callback}}} }
            """.ReplaceLineEndings(""));

        var answer = await host.PostAsync("/xcron/import", string.Join('\n', lines));

        Assert.That((answer.Code, answer.Reason), Is.EqualTo((1050, reason)), answer.Text);
    }

    private static async Task<ApiHost> WithChainAsync()
    {
        var host = new ApiHost(state: ApiHost.NewState());
        Assert.That((await host.PostAsync("/xcron/createTask", First)).Code, Is.Zero);
        Assert.That((await host.PostAsync("/xcron/createTask", Follower)).Code, Is.Zero);
        return host;
    }
}
