using System.Text;
using XCron.Daemon.Definitions;

namespace XCron.Daemon.Tests.Api;

/// <summary>Advice is costly, so a request with many errors gets it only for the first.</summary>
internal sealed class ManyErrorsTests
{
    private static string Tasks =>
        string.Join(',', Enumerable.Range(0, 150).Select(static n => $$"""{"name": "t{{n}}", "cron": 1, "url": 1}"""));

    [Test]
    public async Task Apply_lists_the_first_100_errors_and_counts_all()
    {
        var answer = await new ApiHost().PostAsync("/xcron/apply", $$"""{"set": "s", "tasks": [{{Tasks}}]}""");

        Assert.That(answer.Data.GetProperty("errors").GetArrayLength(), Is.EqualTo(100));
        Assert.That(answer.Text, Does.Contain("the first 100 of 300 errors"));
    }

    [Test]
    public async Task After_100_tasks_createTasks_names_only_the_first_unknown_field_of_each()
    {
        var answer = await new ApiHost().PostAsync("/xcron/createTasks", $$"""{"tasks": [{{Tasks}}]}""");

        string[] messages =
            [.. answer.Data.GetProperty("results").EnumerateArray().Select(one => $"{one.GetProperty("message")}")];
        Assert.That(messages[99], Does.Contain("\"cron\"").And.Contain("\"url\""));
        Assert.That(messages[100], Does.Contain("\"cron\"").And.Not.Contain("\"url\""));
    }

    [Test]
    public void Advice_is_computed_when_it_is_shown()
    {
        var json = Encoding.UTF8.GetBytes("""{"colour": 1, "shape": 1, "timeout_ms": 1}""");
        var task = new TaskDraft();
        Assert.That(TaskJson.Read(json, ref task)!.Message, Does.Contain("write"));

        var before = GC.GetAllocatedBytesForCurrentThread();
        var error = TaskJson.Read(json, ref task)!;
        var afterReading = GC.GetAllocatedBytesForCurrentThread();
        _ = error.Message;

        Assert.That(afterReading - before, Is.LessThan((GC.GetAllocatedBytesForCurrentThread() - afterReading) / 5));
    }
}
