using System.Text.Json;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Api;

/// <summary><see cref="AnswerSchemas"/> reads and writes every response of the other tests again.</summary>
internal sealed class ResponseJsonTests
{
    [Test]
    public async Task A_client_reads_a_task_with_its_options_and_its_body_as_it_was_written()
    {
        const string Body = """{ "price": 19.90 }""";
        var host = new ApiHost(state: ApiHost.NewState());
        await host.PostAsync(
            "/xcron/createTask",
            $$"""{"type":2,"format":"1800000100","name":"a","callback":{"url":"http://a.test","body":{{Body}} } }""");

        var task = Read<TaskResponse>((await host.GetAsync("/xcron/queryTask?name=a")).Text);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(task.NextRunTime, Is.EqualTo(new Moment(1_800_000_100_000)));
            Assert.That(task.Options["name"].Parse().GetString(), Is.EqualTo("a"));
            Assert.That(task.Options["callback"].Parse().GetProperty("body").GetRawText(), Is.EqualTo(Body));
            Assert.That(task.Options.Keys, Does.Not.Contain("queue"));
        }
    }

    [Test]
    public void A_client_reads_the_response_of_another_version()
    {
        var cluster = Read<ClusterResponse>("""{"code":0,"data":{"term":7,"members":[],"newer":{"a":[1]}}}""");

        Assert.That((cluster.Term, cluster.ClusterVersion), Is.EqualTo((7L, (string?)null)));
    }

    private static TResponse Read<TResponse>(string text)
        where TResponse : class =>
        JsonSerializer.Deserialize(text, ResponseJson.TypeOf<Envelope>())!.DataAs<TResponse>()!;
}
