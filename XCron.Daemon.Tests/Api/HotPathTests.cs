using System.Text;
using System.Text.Json;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Api;

[NonParallelizable]
internal sealed class HotPathTests
{
    /// <summary>What an array of bytes has beside its bytes, rounded up.</summary>
    private const int ArrayOverheadBytes = 32;

    private const int BatchTasks = 1000;
    private const int Batches = 5;

    [TestCase("""{"type":2,"format":"1800000100","callback":{"url":"http://127.0.0.1:9000/cb","body":{"a":[1,2]}}}""")]
    [TestCase("""{"type":1,"format":"1800000100","callback":{"url":"http://127.0.0.1:9000/cb"}}""")]
    [TestCase("""{"name":"a","type":2,"format":"+30m","callback":{"url":"http://127.0.0.1:9000/cb","timeout":1.5}}""")]
    public void Making_a_command_of_a_one_shot_allocates_nothing_but_the_command(string body)
    {
        const int Rounds = 2000;
        var host = new ApiHost();
        var (state, settings) = (host.Parts.State, host.Parts.Settings);
        var flow =
            new CreateFlow(state, settings, host.Parts.Budget, host.Parts.Observers.Warnings, new(state, settings));
        using var batch = new CreateBatch(host.Parts.Budget);
        var json = Encoding.UTF8.GetBytes(body);
        for (var round = 0; round < Rounds; round++)
            flow.TryRead(json, batch);

        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var round = 0; round < Rounds; round++)
            flow.TryRead(json, batch);
        var commandBytes = batch.Command.Count;
        var perRound = (GC.GetAllocatedBytesForCurrentThread() - before) / Rounds;

        Assert.That(perRound, Is.AtMost(commandBytes + ArrayOverheadBytes), $"for a command of {commandBytes} bytes");
    }

    /// <summary>The whole call, from its JSON through the state to the response.</summary>
    [TestCase("""  "type":2,"format":"1900000000"  """, 700)]
    [TestCase("""  "type":1,"format":"0 0 9 * * 1-5","timezone":"Asia/Shanghai"  """, 1150)]
    public async Task A_create_in_a_batch_keeps_its_budget_of_allocations(string schedule, int budgetBytes)
    {
        var host = new ApiHost(state: ApiHost.NewState());
        var perTask = long.MaxValue;

        // The first call fills caches and pools, and some calls pay for a new page of the store.
        for (var round = 0; round < Batches; round++)
        {
            var context = ApiHost.Request("POST", "/xcron/createTasks", BatchOf(schedule));
            var before = GC.GetAllocatedBytesForCurrentThread();
            var call = host.Endpoints.HandleAsync(context);
            perTask = Math.Min(perTask, (GC.GetAllocatedBytesForCurrentThread() - before) / BatchTasks);
            Assert.That(call.IsCompletedSuccessfully, "other threads are not counted");
            Assert.That((await ApiHost.ReadAsync(context)).Text, Does.Not.Contain("message"));
        }

        Assert.That(perTask, Is.AtMost(budgetBytes));
    }

    [Test]
    public async Task A_batch_with_only_ids_is_answered_as_the_serializer_would_answer_it([Values(1, 3)] int tasks)
    {
        var host = new ApiHost(state: ApiHost.NewState());

        var answer = await host.PostAsync("/xcron/createTasks", BatchOf("""  "type":2,"format":"+1h"  """, tasks));

        var expected = new CreateManyResponse
        {
            Results = Enumerable.Range(1001, tasks).Select(id => new CreateResult { Code = 0, TaskId = $"{id}" }),
        };
        Assert.That(
            answer.Data.GetRawText(),
            Is.EqualTo(JsonSerializer.Serialize(expected, ResponseJson.ContractOf(typeof(CreateManyResponse)))));
    }

    private static string BatchOf(string schedule, int tasks = BatchTasks)
    {
        var task = $$"""{{{schedule}},"callback":{"url":"http://a.test/cancel","body":{"order":1234567} } }""";
        return $$"""{"tasks":[{{string.Join(',', Enumerable.Repeat(task, tasks))}}]}""";
    }
}
