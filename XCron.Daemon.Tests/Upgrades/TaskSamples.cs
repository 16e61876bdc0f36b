using System.Text.Json.Nodes;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>A create in one of the forms that today's code takes.</summary>
/// <param name="Name">The name of the task.</param>
/// <param name="Fields">The part of its JSON that differs from a plain task.</param>
internal sealed record TaskSample(string Name, string Fields)
{
    /// <summary>A paused task, so that it is never due. Its callback has the name as its path under this URL.</summary>
    public string Create(string url)
    {
        var task = JsonNode.Parse($"{{{Fields}}}")!.AsObject();
        task["name"] = Name;
        task["type"] ??= 1;
        task["format"] ??= "0 0 1 1 *";
        task["paused"] ??= true;
        var callback = task["callback"] ??= new JsonObject();
        callback["url"] = $"{url}/{Name}";
        return task.ToJsonString();
    }

    public override string ToString() => Fields;
}

/// <summary>Many forms of tasks. WayBack checks that the previous release can use each of them.</summary>
internal static class TaskSamples
{
    private const string Zone = "Asia/Shanghai";

    private static readonly string[] Forms =
    [
        .. Once(
            "9999999999", "9.1E9", "+30m", "+1d2h3m4s", "+0090m", "2130-12-24T08:00Z", "2130-12-24T08:00:00+08:00",
            "2130-12-24T08:00:00.123456789-0330", "2130-12-24T08:00+8:00", "2285-12-31T23:59:59Z"),
        .. Periodic("0 0 9 1 1 ?", $"TZ={Zone} 0 0 1 jan *", "@Yearly", "@every 336h", "@every 1.5h"),
        $$""" "type":2,"format":"2130-12-24T08:00","timezone":"{{Zone}}" """,
        $$""" "type":2,"format":"2130-12-24T08:00+08:00","timezone":"{{Zone}}" """,
        """ "type":"2","format":9999999999 """,
        $$""" "timezone":"{{Zone}}","start_at":"2130-12-24 08:00","end_at":9999999999.9994 """,
        """ "misfire":"SKIP","overlap":"Allow","jitter":"PT1H","deadline":"365d","max_runs":"1000000000" """,
        """ "retry":{"max_attempts":100,"min_backoff":"100ms","max_backoff":"1d"},"alert":"false" """,
        """ "keep_runs":20,"queue":"default","title":null,"if_exists":"error" """,
        """ "tags":{"团队":"😀 \"a\" \\ <b>","n":1.50,"b":true,"e":""} """,
        """ "callback":{"method":"put","timeout":"30m","headers":{"X-N":7,"x-a":"\t\"\\"}} """,
        """ "callback":{"method":"get"} """,
        """ "callback":{"body":{"é":["\u007f\u2028😀",1.0,1e400,null]}} """,
        .. Once(
            "PT30M", "+PT30M", "P1W", "30m", "+1w", "+1.5h", "+9000000ms", " +30m", "9999999998.5", "09999999999",
            "9999999999 ", "2130-12-24 08:00:00Z", "2130-12-24t08:00z", "2130-12-24T8:00Z", "2130-12-24T08:00+08",
            "2130-12-24T08:00:00,5Z", "2130-12-24T08:00:00.1234567891Z", "2130-12-24T08:00+14:30", "2286-01-01T00:00Z",
            "2130/12/24 08:00 PM UTC", "24.12.2130 08:00 +0100", "Sun, 24 Dec 2130 08:00:00 GMT",
            $"2130-12-24T08:00[{Zone}]", $"2130-12-24T08:00+08:00[{Zone}]"),
        .. Periodic(
            "0 0 L 1 *", "0 0 * 1 fri#2", "0 0 0 1 1 * *", "@every 14d", "@delay 1h", "@after sample-0",
            "quartz(0 0 9 1 1 ?)", "spring(@yearly)", "rate(1 day)"),
        $$""" "type":2,"format":"2130-12-24 08:00","timezone":"{{Zone}}" """,
        """ "callback":{"body":[1]} """,
        """ "callback":{"text":""} """,
        """ "callback":{"expect":{"code":0}} """,
        """ "title":"月末结算" """,
        """ "keep_runs":11 """,
        """ "async":{"timeout":60} """,
        """ "callback":{"ok_status":[302]} """,
        .. Periodic("@manual", $"TZ={Zone} @Manual", "30 9 1 1 *; 0 15 1 1 *", "@yearly ; @monthly"),
        """ "callback":{"expect":"OK"} """,
        """ "async":{"timeout":60,"must_report":true} """,
        """ "type":2,"format":"9999999999","if_past":"run" """,
        """ "retry":{"for":"2h"} """,
        """ "only_latest":true """,
        """ "async":{"timeout":60,"must_report":false} """,
    ];

    public static IReadOnlyList<TaskSample> All { get; } =
        [.. Forms.Select(static (fields, index) => new TaskSample($"sample-{index}", fields))];

    private static IEnumerable<string> Once(params string[] formats) =>
        formats.Select(static format => $$""" "type":2,"format":"{{format}}" """);

    private static IEnumerable<string> Periodic(params string[] formats) =>
        formats.Select(static format => $$""" "format":"{{format}}" """);
}
