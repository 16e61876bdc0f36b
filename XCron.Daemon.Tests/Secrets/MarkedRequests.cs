using System.Text.Json.Nodes;
using XCron.Daemon.Api.Http;

namespace XCron.Daemon.Tests.Secrets;

/// <summary>Right and wrong requests for each call, with a mark wherever a secret can be.</summary>
/// <param name="host">That of the <see cref="TalkativeService"/>.</param>
internal sealed class MarkedRequests(string host)
{
    private const string Yearly = "\"type\":1,\"format\":\"0 0 1 1 *\",\"timezone\":\"UTC\"";
    private const string Now = "\"type\":2,\"format\":\"+1s\"";
    private const string OneAttempt = "\"retry\":{\"max_attempts\":1}";
    private const string Expect = $$""","expect":{"state":"{{Marks.Expected}}"}""";

    /// <summary>These take any text, and are there to be shown.</summary>
    private static readonly string[] FreeTexts = ["note", "title", "tags", "message", "log", "worker", "body", "text"];

    /// <summary>Tasks that end in every way. The periodic ones wait for runTask.</summary>
    public string[] Tasks =>
    [
        $$"""{"name":"failing",{{Yearly}},"done_within":"1h",{{OneAttempt}},{{Callback("fails")}}}""",
        $$"""{"name":"working",{{Yearly}},{{Callback("works")}}}""",
        $$"""{"name":"expecting",{{Yearly}},{{OneAttempt}},{{Callback("works", Expect)}}}""",
        $$"""{"name":"moved",{{Yearly}},{{OneAttempt}},{{Callback("moved")}}}""",
        $$"""{"name":"proxied",{{Yearly}},{{OneAttempt}},{{Callback("fails").Replace("127.0.0.1", "localhost")}}}""",
        $$"""{"name":"token/a",{{Yearly}},{{OneAttempt}},"callback":{"url":"http://{{host}}/fails"} }""",
        $$"""{"name":"no-token/a",{{Yearly}},{{OneAttempt}},"callback":{"url":"http://{{host}}/fails"} }""",
        $$"""{"name":"job/a",{{Now}},"async":{"timeout":3600},{{OneAttempt}},{{Callback("job")}}}""",
        $$"""{"name":"job/b",{{Now}},"async":{"timeout":3600},{{OneAttempt}},{{Callback("job")}}}""",
        $$"""{"name":"order/1",{{Now}},{{OneAttempt}},{{Callback("fails")}}}""",
        $$"""{"name":"retrying/1",{{Now}},"retry":{"for":"1h"},{{Callback("fails")}}}""",
        $$"""{{{Now}},{{OneAttempt}},{{Callback("fails", query: Marks.UnnamedQuery)}}}""",
        $$"""{{{Now}},"retry":{"for":"1h"},{{Callback("fails", query: Marks.UnnamedQuery)}}}""",
    ];

    private string WrongUrl => $"http://u:{Marks.UrlPassword}@{host}/";

    /// <summary>The bodies or queries of a call. A new call fails here until it is listed.</summary>
    /// <param name="call">Any but import and events.</param>
    /// <param name="self">The address of the node.</param>
    /// <param name="jobs">Two long jobs that are running.</param>
    public string[] Right(ApiCall call, string self, (string RunId, string Token)[] jobs) => NameOf(call) switch
    {
        "createTask" =>
        [
            $$"""{"name":"new",{{Yearly}},"async":{"timeout":60},{{Callback("works")}}}""",
            $$"""{"name":"new","if_exists":"replace",{{Yearly}},{{OneAttempt}},{{Callback("fails")}}}""",
            $$"""{"name":"doomed",{{Yearly}},{{Callback("works")}}}""",
        ],
        "createTasks" => [$$"""{"tasks":[{"name":"batch",{{Yearly}},{{OneAttempt}},{{Callback("works")}}}]}"""],
        "updateTask" => [$$"""{"name":"batch",{{Callback("fails").Replace("Bearer", "Token")}}}"""],
        "deleteTask" => ["""{"name":"doomed"}"""],
        "pauseTask" or "resumeTask" => ["""{"name":"new"}"""],
        "changeTasks" =>
        [
            """{"action":"retry","name_prefix":"order/"}""",
            $$"""{"action":"pause","type":1,"url_prefix":"{{Url("moved", Marks.Query)}}"}""",
        ],
        "apply" =>
        [
            $$"""{"set":"all","tasks":[{"name":"applied",{{Yearly}},{{Callback("works")}}}]}""",
            $$"""{"set":"all","tasks":[{"name":"applied",{{Yearly}},{{Callback("fails")}}}]}""",
            $$"""{"set":"all","prune":true,"tasks":[{"name":"renamed",{{Yearly}},{{Callback("fails")}}}]}""",
        ],
        "runTask" => [$$"""{"name":"batch","body":{"key":"{{Marks.OwnBody}}"} }"""],
        "retryRun" => ["""{"name":"expecting","all":true}"""],
        "dismissRun" => ["""{"name":"proxied","until":"+1s"}"""],
        "backfill" => ["""{"name":"new","since":1700000000,"until":1710000000}"""],
        "runFailed" => [$$"""{"same_id":true,"url_prefix":"{{Url("fails", Marks.UnnamedQuery)}}"}"""],
        "reportRun" =>
        [
            $$"""
            {"token":"{{jobs[0].Token}}","status":"failed","log":"{{Marks.WorkerLog}} {{jobs[0].Token}}",
            "message":"{{Marks.WorkerMessage}} {{jobs[0].Token}}"}
            """,
        ],
        "cancelRun" => [$$"""{"run_id":"{{jobs[1].RunId}}"}"""],
        "setQueue" or "deleteQueue" or "setCalendar" or "deleteCalendar" => ["""{"name":"spare"}"""],
        "readHolidays" => ["""{"files":[{"name":"days.txt","content":"MjA5Ny0xMC0wMQ=="}]}"""],
        "addPeer" or "removePeer" or "drainPeer" or "transferLeader" => [$$"""{"host":"{{self}}"}"""],
        "acceptLoss" => ["""{"cluster":"0123abcd"}"""],
        "testCallback" =>
        [
            $"{{{Callback("fails")}}}", $"{{{Callback("moved")}}}", $"{{\"all_nodes\":true,{Callback("works")}}}",
            $"{{{Callback("works", Expect)}}}",
        ],
        "testAlert" => ["{}"],
        "queryTask" => ["name=failing", "name=batch", "name=job/a", "name=order/1"],
        "listRuns" => ["", "name=failing", "name=working", "name=batch", "name=job/a", "name=job/b"],
        "queryProgress" => ["id=1"],
        "previewSchedule" => ["format=@daily"],
        "listUpcoming" or "timeline" => ["from=-1h&to=%2B1h&step=600"],
        "listQueues" or "listCalendars" or "listTasks" or "listFamilies" or "listHistory" or "listChanges" or "export"
            or "backup" or "cluster" or "stats" or "status" or "targets" or "listAlerts" or "whoami"
            or "v2.json" => [""],
        var other => throw new NotSupportedException($"Add requests with secrets for {other}."),
    };

    /// <summary>Spoils a right request in each of its fields, and as a whole.</summary>
    public IEnumerable<string> Wrong(ApiCall call, string right)
    {
        var url = $"http://u:{Marks.Refused}@{host}/?token={Marks.Refused}";
        if (call.Body is null)
            return call.Query.Names.Append("unknown").Select(name => $"{name}={Uri.EscapeDataString(url)}");

        string[] values = [$"\"{url}\"", $"[\"{url}\"]", $"{{\"a\":\"{url}\"}}"];
        return
        [
            right[..^1], $"\"{url}\"", .. WithWrongCallbacks(right),
            .. from name in call.Body.Names.Except(FreeTexts).Append("unknown")
               from value in values
               select With(right, name, value),
        ];
    }

    /// <summary>Spoils the callbacks in any text that has some.</summary>
    public IEnumerable<string> WithWrongCallbacks(string right)
    {
        (string Right, string Wrong)[] mistakes =
        [
            ($"http://{host}/", WrongUrl), ($"http://{host}/", $"ftp{WrongUrl[4..]}"),
            ($"http://{host}/", $"{WrongUrl} "), ($"http://{host}/", WrongUrl[7..]),
            ($"{{\"Authorization\":\"Bearer {Marks.Header}\"}}", $"\"Bearer {Marks.Refused}\""),
            ("\"Authorization\":", $"\"Authorization: {Marks.Refused}\":"),
            (Marks.Header, $"{Marks.Header}\\n"), ($"{{\"key\":\"{Marks.Body}\"}}", $"\"{Marks.Refused}\""),
        ];
        return mistakes.Select(mistake => right.Replace(mistake.Right, mistake.Wrong)).Where(wrong => wrong != right);
    }

    public static string With(string body, string name, string value)
    {
        var fields = JsonNode.Parse(body)!;
        fields[name] = JsonNode.Parse(value);
        return fields.ToJsonString();
    }

    private static string NameOf(ApiCall call) => call.Path.Split('/')[^1];

    private string Url(string kind, string query) => $"http://{host}/{kind}/{Marks.Path}?token={query}";

    private string Callback(string kind, string more = "", string query = Marks.Query) =>
        $$"""
        "callback":{"url":"{{Url(kind, query)}}","headers":{"Authorization":"Bearer {{Marks.Header}}"},
        "body":{"key":"{{Marks.Body}}"}{{more}} }
        """;
}
