using System.Text.Json;
using static XCron.Daemon.Tests.Api.Operations.Apply.ApplyCalls;

namespace XCron.Daemon.Tests.Api;

/// <summary>A refusal names its field as data, also for one item of many, and in each language.</summary>
[TestFixture("en")]
[TestFixture("zh")]
internal sealed class RefusedFieldTests(string language)
{
    private static readonly string Good = Item("a", "0 8 * * *");
    private static readonly string Bad = Item("b", "0 8 * * *", callback: "\"timeout\": -1");

    [TestCase("deleteTask", "{}", "task_id")]
    [TestCase("deleteTask", """{"name": "a", "name": "b"}""", "name")]
    [TestCase("runTask", """{"name": "a", "again": "x"}""", "again")]
    [TestCase("updateTask", """{"name": "a", "paused": true}""", "paused")]
    [TestCase("reportRun", """{"token": "x", "status": "ok"}""", "token")]
    [TestCase("apply", """{"set": "a b"}""", "set")]
    [TestCase("apply", """{"set": "a", "tasks": [1]}""", "tasks[0]")]
    [TestCase("createTask", "[", null)]
    public async Task A_request_is_refused_with_its_field(string call, string body, string? field)
    {
        var answer = await PostAsync(call, body);

        Assert.That((answer.Code, answer.Field), Is.EqualTo((1000, field)));
        Assert.That(IsChinese(answer.Envelope), Is.EqualTo(language == "zh"));
    }

    [Test]
    public async Task A_task_of_a_batch_is_refused_with_its_field()
    {
        var answer = await PostAsync("createTasks", $$"""{"tasks": [{{Good}}, {{Bad}}]}""");

        AssertIsAboutTimeout(answer.Data.GetProperty("results")[1]);
    }

    [Test]
    public async Task An_item_of_an_apply_is_refused_with_its_position_and_its_field()
    {
        var answer = await PostAsync("apply", Request("", Good, Bad, Good));

        var errors = answer.Data.GetProperty("errors");
        Assert.That(answer.Field, Is.EqualTo("tasks[1].callback.timeout"));
        Assert.That(ErrorsOf(answer), Is.EqualTo(["task 1 b callback.timeout", "task 2 a name"]));
        Assert.That(errors[1].GetProperty("duplicate_of").GetInt32(), Is.Zero);
        AssertIsAboutTimeout(errors[0]);
    }

    [Test]
    public async Task A_line_of_an_import_is_refused_with_its_field()
    {
        var answer = await PostAsync("import", $$"""{"task_id": "7", "task": {{Bad.ReplaceLineEndings("")}} }""");

        AssertIsAboutTimeout(answer.Data.GetProperty("errors")[0]);
        Assert.That(answer.Data.TryGetProperty("stop", out _), Is.False);
    }

    private static bool IsChinese(JsonElement error) =>
        error.GetProperty("message").GetString()!.Any(static letter => letter is >= '一' and <= '龥');

    private void AssertIsAboutTimeout(JsonElement error) => Assert.That(
        (error.GetProperty("field").GetString(), IsChinese(error)), Is.EqualTo(("callback.timeout", language == "zh")));

    private Task<ApiAnswer> PostAsync(string call, string body)
    {
        var request = ApiHost.Request("POST", $"/xcron/{call}", body);
        request.Request.Headers.AcceptLanguage = language;
        return new ApiHost().SendAsync(request);
    }
}
