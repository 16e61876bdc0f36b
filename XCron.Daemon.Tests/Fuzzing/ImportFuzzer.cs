using System.Text;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Tests.Api;

namespace XCron.Daemon.Tests.Fuzzing;

/// <summary>What xcron writes as an export or a backup, and a line with an open run.</summary>
internal sealed class ImportFuzzer : ApiFuzzer
{
    private const int InputsPerState = 8;
    private const string Queue = """{"name":"q","max_concurrent":2}""";

    private const string Line = """
        {"task_id":"77","create_time":"1700000000.5","state":"running","due_time":"1800000300",
        "queued_time":"1800000200","run_sequence":4,"run_count":3,"fail_count":1,"runs_by_hand":1,
        "open_runs":[{"run_sequence":4,"delay":0.5,"scheduled_time":"1800000100","attempt":2,"failures":1,
        "by_hand":false}],"body_text":"{\n}",
        "task":{"type":1,"format":"*/5 * * * *","callback":{"url":"http://a.test"}}}
        """;

    private int _inputs;

    public override string[] Reaches => ["0", "1000", "1010", "1040"];

    public static async Task<string[]> FilesAsync()
    {
        var source = new RunningHost().Host;
        await source.PostAsync("/xcron/setQueue", Queue);
        await source.PostAsync("/xcron/createTask", RequestFuzzer.Every);
        await source.PostAsync(
            "/xcron/createTask", """{"type":2,"format":"PT1H","queue":"q","callback":{"url":"http://a.test"}}""");
        await source.PostAsync("/xcron/runTask", """{"task_id":"1002"}""");

        List<string> samples = [Line.ReplaceLineEndings("")];
        foreach (var call in (ApiCall[])[ApiCalls.Export, ApiCalls.Backup])
        {
            var context = ApiHost.Request("GET", call.Path);
            await source.Endpoints.HandleAsync(context);
            await context.Response.CompleteAsync();
            samples.Add(Encoding.UTF8.GetString(((MemoryStream)context.Response.Body).ToArray()));
        }

        return [.. samples];
    }

    protected override Task<string[]> SamplesAsync() => FilesAsync();

    /// <summary>Whatever was imported must also be shown.</summary>
    protected override async Task<string> TryAsync(int sample, byte[] input)
    {
        // In a state that has these tasks, most lines would end as conflicts.
        if (_inputs++ % InputsPerState == 0)
        {
            Host = new ApiHost(state: ApiHost.NewState());
            await Host.PostAsync("/xcron/setQueue", Queue);
        }

        var code = await PostAsync(ApiCalls.Import, input);
        Assert.That(await GetAsync(ApiCalls.ListTasks, "limit=5"), Is.EqualTo("0"));
        return code;
    }
}
