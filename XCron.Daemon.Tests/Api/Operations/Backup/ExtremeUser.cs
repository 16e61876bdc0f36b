using System.Globalization;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Views;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Api.Operations.Backup;

/// <summary>Makes random calls whose texts, sizes and numbers are at their limits. The node refuses many.</summary>
internal sealed partial class ExtremeUser(JobWorld world, int seed, int maxRequestBytes)
{
    private static readonly string[] Names = ["a", "b/1", "c", "0", new string('Z', 128)];

    /// <summary>One of each kind that some JSON writer escapes.</summary>
    private static readonly string[] Printable =
        ["x", "+", "\"", "\\", "/", "<", "&", "'", " ", "é", "好", "😀", "\uFEFF", "\uFFFF", "\u00A0", "{", "="];

    private static readonly string[] Controls = ["\0", "\n", "\r", "\t", "\u001B", "\u007F", "\u0085", "\u2028"];

    private static readonly string[] Times =
    [
        "0.001", "1", "1800000007.001", "9999999999", "9999999999999", "+1s", "+1h", "1970-01-02T00:00:00Z",
        "2286-11-20T17:46:39Z", "5138-11-16T09:46:39Z", "9999-12-31T23:59:59Z",
    ];

    private readonly Random _random = new(seed);

    /// <summary>The calls that have succeeded, and the paths of the fields in them.</summary>
    public HashSet<string> Accepted { get; init; } = [];

    public async Task ActAsync()
    {
        world.User = Any("", Text(64), Text(100));
        var name = Any(Names);
        var (key, task) = ($"\"name\":\"{name}\"", world.Tasks.FindByName(name));
        await (_random.Next(30) switch
        {
            < 20 when task is null => CreateAsync(key),
            < 8 => ChangeAsync("updateTask", key, []),
            8 => PostAsync(Any("pauseTask", "deleteTask", "deleteTask"), key),
            9 => PostAsync("resumeTask", key),
            10 => PostAsync("changeTasks", $"\"action\":\"{Any("pause", "resume", "resume")}\",\"type\":{Any(1, 2)}"),
            11 => PostAsync("runTask", key + RunFields()),
            12 => PostAsync("dismissRun", $"{key},\"{Any("until", "scheduled_time")}\":\"{Any(Times)}\""),
            < 16 => RepairAsync(key, TaskRunsView.WithoutFailureLog(task!)),
            < 18 => ChangeServiceAsync(),
            18 => ApplyAsync(),
            < 22 => ChangeSurroundingsAsync(),
            < 25 => ReportAsync(),
            25 => world.RestartAsync(_random.Next(90)),
            _ => world.PassAsync(_random.Next(1, 6)),
        });
        await (_random.Next(4) == 0 ? world.SendAndHangAsync() : world.StepAsync());
    }

    [GeneratedRegex(@"([\d.]+) to ([\d.]+)")]
    private static partial Regex Range();

    [GeneratedRegex("\"\\w+\"")]
    private static partial Regex Word();

    /// <summary>Escapes only what JSON requires, so that a request has room for most.</summary>
    private static string Quote(string text) =>
        Encoding.UTF8.GetString(StoredBody.OfText(Encoding.UTF8.GetBytes(text)).Span);

    private static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, Math.Max(0, count)));

    private static int BytesOf(string text) => Encoding.UTF8.GetByteCount(text);

    private Task CreateAsync(string key)
    {
        const string Ordered = ",\"done_within\":2,\"in_order\":true";
        var schedule = Any(
            "1,\"format\":\"*/5 * * * * *\"",
            $"1,\"format\":\"*/5 * * * * *\"{Any(",\"done_within\":2", Ordered, ",\"overlap\":\"allow\"")}",
            "1,\"format\":\"*/7 * * * * *\",\"calendar\":\"c\"",
            $"1,\"format\":\"*/5 * * * * *\"{Ordered}",
            $"1,\"format\":\"@after {Any(Names)}{Any("", "", " ends", " fails")}\"",
            $"1,\"format\":{ValueOf(TaskFields.Format)}",
            $"2,\"format\":\"{Any("+2s", Any(Times))}\"");
        List<(TaskField, string)> given = [(TaskFields.Url, "\"http://a.test/\"")];
        var watched = Array.Find(Names, name => world.Tasks.FindByName(name) is { IsWatched: true });
        if (watched is not null && schedule.EndsWith(Ordered, StringComparison.Ordinal))
            given.Add((TaskFields.Needs, $"[\"{watched}\"]"));
        if (_random.Next(3) == 0)
            given.Add((TaskFields.JobTimeout, "20"));
        if (schedule[0] == '2' && _random.Next(2) == 0)
            given.Add((TaskFields.RetryFor, Any("3", "2592000")));
        else if (_random.Next(2) == 0)
            given.Add((TaskFields.MaxAttempts, Any("1", "2")));
        return ChangeAsync("createTask", $"{key},\"type\":{schedule}", given);
    }

    /// <summary>Adds a few of all the fields that a task has.</summary>
    private async Task ChangeAsync(string call, string start, List<(TaskField Field, string Value)> given)
    {
        TaskField[] free =
        [
            .. TaskFields.All.Where(field => field is not (ObjectField or TypeField) && !field.IsOnlyInUpdate
                && !start.Contains($"\"{field.Name}\":", StringComparison.Ordinal)),
        ];
        TaskField[] large = [TaskFields.Body, TaskFields.Text, TaskFields.Headers, TaskFields.Tags, TaskFields.Expect];
        var fields = given.Concat(_random.GetItems(free, _random.Next(1, 4)).Concat(_random.GetItems(large, Any(0, 1)))
            .Select(field => (Field: field, Value: _random.Next(12) == 0 ? "null" : ValueOf(field))))
            .DistinctBy(static one => one.Field).ToList();
        var members = fields.GroupBy(static one => one.Field.Path[..^one.Field.Name.Length]).Select(static group =>
        {
            var inner = string.Join(',', group.Select(static one => $"\"{one.Field.Name}\":{one.Value}"));
            return group.Key.Length == 0 ? inner : $"\"{group.Key[..^1]}\":{{{inner}}}";
        });
        if (!await PostAsync(call, $"{start},{string.Join(',', members)}"))
            return;
        Accepted.UnionWith(fields.Where(static one => one.Value != "null").Select(static one => one.Field.Path));
        Accepted.UnionWith(TaskFields.All.Select(static field => field.Path)
            .Where(path => start.Contains($"\"{path}\":", StringComparison.Ordinal)));
    }

    private string ValueOf(TaskField field) => field switch
    {
        _ when field == TaskFields.Format => Quote(Any(
            "*/3 * * * * *", "@every 7s", "@delay 2s", "@every 365d", "0 0 29 2 *", $"@after {Any(Names)}", Any(Times),
            "@manual", "*/3 * * * * *; */4 * * * * *",
            "CRON_TZ=Pacific/Kiritimati 0 0 L * *", $"{Repeat("1,", 100)}2 *\t* * *")),
        _ when field == TaskFields.Url => Quote($"http://a.test/{Bytes(Any(10, 480, 8170), Printable)}"),
        _ when field == TaskFields.Timezone => Quote(Any("UTC", "Europe/Berlin", "Etc/GMT+12")),
        _ when field == TaskFields.Title => Quote(Any(Repeat(Any(Printable), 200), Repeat("👨‍👩‍👧", 200))),
        TextField => Quote(Any(Names)),
        ChoiceField => Any([.. Word().Matches(field.Expected.English).Select(static word => word.Value)]),
        FlagField => Any("true", "false"),
        NumberField => Range().Match(field.Expected.English).Groups[Any(1, 2)].Value,
        TimeField => Quote(Any(Times)),
        BodyField => Json(),
        ExpectField => Any(Json(), Quote($"a{Bytes(Any(1, 1000), [.. Printable, .. Controls])}a")),
        BodyTextField => Quote(Bytes(BodyBytes(), [.. Printable, .. Controls])),
        HeadersField => Map(64, Repeat(Any("+", "'", "&", "`"), Any(1, 200, 254)), Repeat(Any("\"", "\t"), Any(0, 99))),
        TagsField => Map(16, Bytes(126, [.. Printable, "\u0085"]), Bytes(256, [.. Printable, "\u0085"])),
        NeedsField => $"[{Quote(Any(Names))}]",
        OkStatusField => $"[{string.Join(',', Enumerable.Range(300, Any(1, 200)))}]",
        WorkingDaysField => Any("[1,-1]", "[15]"),
        _ => throw new NotSupportedException($"Give values for {field.Path}."),
    };

    private int BodyBytes() => Any(5, 490, maxRequestBytes - 300);

    private string Json() => Any(
        $"{{\"a\":{Quote(Bytes(BodyBytes(), [.. Printable, .. Controls]))}}}",
        $"{{\"a\":[\n{{}},\r\n{{\"é\\u0041\":1.50e400,\"\\ud800\":\"\"}}]{Repeat(Any("\n", " "), BodyBytes())}}}",
        $"{Repeat("{\"expect\":", 62)}1{Repeat("}", 62)}");

    private string Map(int most, string name, string value)
    {
        var count = Math.Clamp((maxRequestBytes - 300) / (BytesOf(Quote(name) + Quote(value)) + 4), 1, most);
        var entries = Enumerable.Range(0, count).Select(number => $"{Quote($"{name}{number}")}:{Quote(value)}");
        return $"{{{string.Join(',', entries)}}}";
    }

    private string RunFields() => Any(
        "", $",\"scheduled_time\":\"{Any(Times)}\"", $",\"body\":{Json()}",
        $",\"text\":{Quote(Text(Any(0, 5, 490, 10_000)))}");

    private async Task ApplyAsync()
    {
        var tasks = Enumerable.Range(0, Any(0, 2, 22)).Select(number =>
            $$$"""{"name":"{{{Names[^1][3..]}}}/{{{number}}}","format":"@daily","callback":{"url":"http://a"}}""");
        await PostAsync("apply", $"\"set\":\"{Names[^1]}\",\"prune\":true,\"tasks\":[{string.Join(',', tasks)}]");
    }

    private async Task RepairAsync(string key, TaskRunsView view)
    {
        // With many open runs, runFailed would wait for room, and the clock stands still.
        if (view.Runs.Count == 0 || view.Task.Runs.Count >= OpenRuns.MaxCount)
            return;
        var run = Any([.. view.Runs.Take(4)]);
        var id = RunId.Format(view.Task.Id, run.Sequence);
        await (_random.Next(4) switch
        {
            < 2 => PostAsync(Any("retryRun", "cancelRun"), $"\"run_id\":\"{id}\""),
            2 => PostAsync("runFailed", $"\"run_ids\":[\"{id}\"]"),
            _ => PostAsync("dismissRun", $"{key},\"scheduled_time\":\"{UnixTime.Format(run.ScheduledMs)}\""),
        });
    }

    private Task ChangeServiceAsync()
    {
        var (statuses, answer) = (Any<int?[]>([200], [202], [500], [200, 202, 400, 999, null]), Text(Any(9, 3000)));
        world.Respond = _ => Task.FromResult((HttpStatusCode?)Any(statuses));
        world.Content = _ => new StringContent(answer);
        return Task.CompletedTask;
    }

    private Task<bool> ChangeSurroundingsAsync()
    {
        var dates = Enumerable.Range(0, Any(0, 1, 41, 3000)).Select(static day =>
            string.Create(CultureInfo.InvariantCulture, $"\"{new DateOnly(2027, 1, 16).AddDays(day):O}\""));
        var through = Any("", ",\"through\":\"9999-12-31\"", ",\"through\":\"2027-01-01\"");
        var rate = Any("null", "0.001", "0.3333333333333333", "100000");
        var (call, fields) = Any(
            ("setQueue", $"\"name\":\"{Any(Names)}\",\"max_concurrent\":{Any(1, 9999)},\"max_per_second\":{rate}"),
            ("setQueue", $"\"name\":\"{Any(Names)}\",\"paused\":{Any("true", "false")}"),
            ("setCalendar", $"\"name\":\"{Any("c", Any(Names))}\",\"off\":[{string.Join(',', dates)}]{through}"),
            (Any("deleteQueue", "deleteCalendar"), $"\"name\":\"{Any(Names)}\""),
            ("drainPeer", $"\"host\":\"10.0.0.2:8899\",\"drained\":{Any("true", "false")}"),
            ("addPeer", $"\"host\":\"{Any("[fd00::1]", Repeat("a.", Any(60, 126, 200)) + "b")}:8899\""));
        return PostAsync(call, fields);
    }

    private async Task ReportAsync()
    {
        JobWorld.Call[] jobs = [.. world.Calls.Where(static call => call.Token is not null).TakeLast(3)];
        if (jobs.Length == 0)
            return;
        var message = Quote(Any(Text(Any(100, 1024, 2000)), Repeat(Any(jobs).Token!, 30)));
        var more = $",\"message\":{message},\"progress\":{Any("0", "1", "1e-300", "0.9999999")}";
        more += $",\"worker\":{Quote(Text(Any(5, 200)))},\"log\":{Quote(Text(Any(0, 20, 9000)))}";
        if ((await world.ReportAsync(Any(jobs), Any("ok", "failed", "failed", "running"), more)).Code == 0)
            Accepted.Add("reportRun");
    }

    private async Task<bool> PostAsync(string call, string fields)
    {
        var note = _random.Next(2) == 0 ? $"\"note\":{Quote(Text(200))}," : "";
        var isAccepted = (await world.PostAsync(call, $"{{{note}{fields}}}")).Code == 0;
        if (isAccepted)
            Accepted.Add(call);
        return isAccepted;
    }

    private string Text(int characters) => Repeat(Any([.. Printable, .. Controls]), characters);

    private string Bytes(int bytes, string[] kinds)
    {
        var kind = Any(kinds);
        return Repeat(kind, bytes / (BytesOf(Quote(kind)) - 2));
    }

    private T Any<T>(params T[] values) => values[_random.Next(values.Length)];
}
