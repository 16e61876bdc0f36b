using System.Text;
using XCron.Daemon.Api.Http;

namespace XCron.Daemon.Tests.Fuzzing;

/// <summary>JSON bodies and query strings.</summary>
internal sealed class RequestFuzzer : ApiFuzzer
{
    public const string Every = """
        {"type":1,"format":"TZ=UTC */5 8-17 * * mon-fri","name":"a/b:c-1","retry":{"max_attempts":3,"min_backoff":0.5,
        "max_backoff":60},"misfire":"fire_all","deadline":60,"overlap":"allow","jitter":1.5,"start_at":"1800000001.042",
        "end_at":"1900000000","max_runs":5,"paused":true,"tags":{"team":"payments"},"callback":{
        "url":"https://a.test:8443/x","method":"PUT","headers":{"X-One":"1"},"timeout":3,
        "body":{"a":[1,-2.5e3,null,"\u00e9\ud83d\ude00"]}}}
        """;

    private const string Page =
        "?state=paused&type=1&tag=a:b&tag=c:d&name_prefix=a&url_prefix=http&limit=5&cursor=AQAAAAAAAAAB";

    /// <summary>Each with the call that it is meant for.</summary>
    private static readonly (ApiCall Call, string Text)[] Requests =
    [
        (ApiCalls.CreateTask, Every),
        (ApiCalls.CreateTask, """{"type":2,"format":"1800000100","callback":{"url":"http://a.test/"}}"""),
        (ApiCalls.CreateTask, """{"type":2,"format":"+1h","name":"x","callback":{"url":"http://a","method":"GET"}}"""),
        (ApiCalls.CreateTasks, $$"""{"tasks":[{{Every}},{"type":1,"format":"@daily"},{{Every}}]}"""),
        (ApiCalls.UpdateTask, """{"task_id":"1001","format":"0 1 * * *","deadline":null,"callback":{"body":null}}"""),
        (ApiCalls.UpdateTask, """{"name":"x","format":"+5s","retry":{"max_attempts":1},"tags":{"a":"b"}}"""),
        (ApiCalls.PauseTask, """{"task_id":"1001"}"""),
        (ApiCalls.ResumeTask, """{"name":"a/b:c-1"}"""),
        (ApiCalls.RunTask, """{"name":"x","scheduled_time":"1700000000"}"""),
        (ApiCalls.DeleteTask, """{"name":"x"}"""),
        (ApiCalls.SetQueue, """{"name":"q","max_concurrent":"2","max_per_second":0.5,"paused":null}"""),
        (ApiCalls.RunFailed, """{"since":"-1h","until":1900000000.5,"queue":"q","url_prefix":"http"}"""),
        (ApiCalls.RunFailed, """{"run_ids":["1-1","2-1800000000000"]}"""),
        (ApiCalls.CreateTask,
            """{"type":"2","format":"2030-12-24 08:00","timezone":"UTC","callback":{"url":"http://a"}}"""),
        (ApiCalls.AddPeer, """{"host":"10.0.0.1:8899"}"""),
        (ApiCalls.QueryTask, "?task_id=1001&consistency=stale"),
        (ApiCalls.ListRuns, "?name=x"),
        (ApiCalls.ListTasks, Page),
        (ApiCalls.PreviewSchedule, "?format=*/5+*+*+*+*&timezone=Asia/Tokyo&count=3&after=1.5"),
        (ApiCalls.Stats, "?consistency=stale"),
        (ApiCalls.ListRuns, "?status=failed&since=1700000000&until=1900000000.5&limit=3"),
        (ApiCalls.Timeline, "?from=1799999000&to=1800000900&step=10"),
        (ApiCalls.TestCallback, """{"callback":{"url":"http://a.test/","headers":{"A":"b"},"timeout":1.5}}"""),
    ];

    public override string[] Reaches => ["0", "1000", "1001", "1003", "1010", "1030", "1040"];

    protected override Task<string[]> SamplesAsync() =>
        Task.FromResult(Array.ConvertAll(Requests, static request => request.Text.ReplaceLineEndings("")));

    protected override Task<string> TryAsync(int sample, byte[] input) => Requests[sample] is (var call, ['?', ..])
        ? GetAsync(call, Encoding.Latin1.GetString(input).TrimStart('?'))
        : PostAsync(Requests[sample].Call, input);
}
