using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>
/// Makes random calls about a few tasks, whether or not they make sense, while the service fails and the node restarts.
/// </summary>
internal sealed class RandomUser(JobWorld world, int seed)
{
    private static readonly string[] Names = ["t/a", "t/b", "t/c", "t/d", "t/once"];

    private readonly Random _random = new(seed);
    private string _backup = "";

    /// <summary>Whether it also puts the tasks back to an earlier state.</summary>
    public bool Restores { get; init; } = true;

    public async Task ActAsync()
    {
        var name = Any(Names);
        var key = $"\"name\":\"{name}\"";
        await (_random.Next(40) switch
        {
            < 30 when world.Tasks.FindByName(name) is null => world.PostAsync("createTask", $"{TaskOf(name)}"),
            < 3 => UpdateAsync(name),
            3 => world.PostAsync("apply", $$"""{"set":"{{name[2..]}}","adopt":true,"tasks":[{{TaskOf(name)}}]}"""),
            4 => world.PostAsync(Any("pauseTask", "pauseTask", "deleteTask"), $"{{{key}}}"),
            < 8 => world.PostAsync("resumeTask", $"{{{key}}}"),
            8 => ChangeAllAsync(Any("pause", "resume", "resume", "resume")),
            < 22 => RepairAsync(name, key),
            < 28 => ReportAsync(),
            < 30 => ChangeSurroundingsAsync(),
            30 => _random.Next(2) == 0 ? world.RestartAsync(_random.Next(90)) : DieAsync(key),
            31 when Restores && _random.Next(2) == 0 =>
                _random.Next(2) == 0 ? BackUpOrRestoreAsync() : RestoreSomeAsync(),
            < 35 => ChangeTimesAsync(key),
            35 => RenameAsync(name),
            _ => world.PassAsync(_random.Next(1, 6)),
        });

        // Otherwise the next call finds runs that wait or are claimed.
        if (_random.Next(3) == 0)
            await (_random.Next(3) == 0 ? world.SendAndHangAsync() : world.StepAsync());
    }

    private JsonObject TaskOf(string name)
    {
        var isOnce = name == Names[^1];
        var follows = !isOnce && name != Names[0] && _random.Next(2) == 0;
        var format = isOnce ? "+3s"
            : follows ? $"@after {Any(Names)}{Any("", "", "", " ends", " fails")}"
            : _random.Next(6) == 0 ? Any("@manual", "*/10 * * * * *; */15 * * * * *")
            : Any("*/5 * * * * *", "*/10 * * * * *", "*/10 * * * * *", "@every 7s", "@delay 6s");
        var task = JsonNode.Parse(JobWorld.TaskOf(name, format))!.AsObject();
        task["callback"]!["body"] = new JsonObject { ["n"] = _random.Next(3) };
        task["callback"]!["url"] = $"http://{Any("shop", "shop", "bank")}.test/{name}";
        task["retry"] = new JsonObject { ["max_attempts"] = _random.Next(1, 4), ["min_backoff"] = Any(1, 4) };
        Add(isOnce ? 2 : 0, "retry", new JsonObject { ["for"] = 20 });
        Add(6, "queue", "narrow");
        Add(8, "deadline", 4);
        Add(8, "alert", false);
        Add(isOnce ? 0 : 2, "overlap", Any("queue", "skip", "allow"));
        Add(isOnce ? 0 : 12, "max_runs", 6);
        Add(isOnce || follows ? 0 : 2, "misfire", Any("fire_once", "skip", "fire_all"));
        Add(2, "keep_runs", Any(1, 2, 4, 30));
        Add(3, "async", new JsonObject { ["timeout"] = Any(8, 60) });
        if (task["async"] is { } job)
            job["must_report"] = _random.Next(2) == 0;
        Add(format[0] == '*' ? 5 : 0, "calendar", "office");
        if (!isOnce && !follows && format != "@manual" && _random.Next(4) > 0)
        {
            task["done_within"] = Any(2, 15);
            Add(4, "only_latest", true);
        }

        var mayBeOrdered = (follows || task.ContainsKey("done_within")) && !task.ContainsKey("only_latest");
        if (mayBeOrdered && _random.Next(2) == 0)
        {
            Array.ForEach(["deadline", "overlap", "misfire"], field => task.Remove(field));
            task["in_order"] = true;
            Add(4, "needs", new JsonArray(Any(Names)));
        }

        return task;

        void Add(int oneIn, string field, JsonNode? value)
        {
            if (oneIn > 0 && _random.Next(oneIn) == 0)
                task[field] = value;
        }
    }

    private async Task UpdateAsync(string name)
    {
        var update = new JsonObject(TaskOf(name)
            .Where(field => field.Key == "name" || (field.Key != "type" && _random.Next(2) == 0))
            .Select(static field => KeyValuePair.Create(field.Key, field.Value?.DeepClone())));
        await world.PostAsync("updateTask", $"{update}");
    }

    private async Task RenameAsync(string name)
    {
        var task = TaskOf(Array.Find(Names, free => world.Tasks.FindByName(free) is null) ?? Any(Names));
        task["renamed_from"] = name;
        await world.PostAsync("apply", $$"""{"set":"{{name[2..]}}","adopt":true,"tasks":[{{task}}]}""");
    }

    private async Task RepairAsync(string name, string key)
    {
        var rows = await world.RunsAsync(name);
        var unpaid = Array.FindAll(rows, static row => $"{row.GetProperty("status")}" != "ok");
        if (rows.Length == 0)
            return;

        // Old callbacks name runs that the task has forgotten.
        var row = Any([.. (unpaid.Length > 0 && _random.Next(5) > 0 ? unpaid : rows).Take(Any(1, 3, 30))]);
        var (run, time) = _random.Next(6) == 0 && world.CallsOf(name) is [_, ..] calls && Any([.. calls]) is var old
            ? (old.RunId, old.Time)
            : (row.TryGetProperty("run_id", out var id) ? $"{id}" : "", $"{row.GetProperty("scheduled_time")}");
        var (call, fields) = _random.Next(14) switch
        {
            < 4 => ("retryRun", $"\"run_id\":\"{run}\""),
            < 6 => ("cancelRun", $"\"run_id\":\"{run}\""),
            < 8 => ("dismissRun", $"{key},\"scheduled_time\":\"{time}\""),
            8 => ("dismissRun", $"{key},\"until\":\"{Any(time, $"{(world.Clock.NowMs / 1000) + 12}")}\""),
            9 or 10 => ("runTask", $"{key},\"scheduled_time\":\"{time}\""),
            11 or 12 => ("runTask", Any(key, $"{key},\"again\":\"{run}\"")),
            _ => ("runFailed", $"\"run_ids\":[\"{run}\"]{Any("", ",\"same_id\":true")}"),
        };
        if (call == "dismissRun")
            fields += Any("", ",\"skip\":true");
        if (call == "dismissRun")
            fields += Any("", "", ",\"followers\":\"dismiss\"", ",\"followers\":\"run\"");

        // This call would wait for room, and the clock stands still.
        if (call == "runFailed" && world.Tasks.FindByName(name)!.Runs.Count >= OpenRuns.MaxCount)
            return;

        await world.PostAsync(call, $"{{{fields}}}");
        if (call == "retryRun" && _random.Next(4) == 0)
            await world.PostAsync("cancelRun", $"{{{fields}}}");
    }

    private Task ChangeTimesAsync(string key) => _random.Next(12) switch
    {
        0 => world.PostAsync("pauseTask", $$"""{{{key}},"until":"+{{Any(4, 40)}}s"}"""),
        1 => world.PostAsync("updateTask", $$"""{{{key}},"rewind":true}"""),
        2 => world.PostAsync("retryRun", $$"""{{{key}},"all":true}"""),
        3 => world.PostAsync("backfill", $$"""{{{key}},"cancel":true}"""),
        _ => BackfillAsync(key),
    };

    private async Task BackfillAsync(string key)
    {
        var again = _random.Next(2) == 0;
        var until = ((again ? world.Clock.NowMs : JobWorld.StartMs) / 1000) - Any(0, 20, 40);
        var fields = $"{key},\"since\":\"{until - 30}\",\"until\":\"{until}\"{(again ? ",\"again\":true" : "")}";
        var dryRun = await world.PostAsync("backfill", $$"""{{{fields}},"dry_run":true}""");
        if (dryRun.Code == 0 && dryRun.Data.TryGetProperty("plan", out var plan))
            await world.PostAsync("backfill", $$"""{{{fields}},"plan":"{{plan}}"}""");
    }

    private async Task ReportAsync()
    {
        JobWorld.Call[] jobs = [.. world.Calls.Where(static call => call.Token is not null).TakeLast(Any(2, 12))];
        if (jobs.Length > 0)
            await world.ReportAsync(Any(jobs), Any("ok", "failed", "running"), ""","message":"批","progress":0.5""");
    }

    private async Task ChangeSurroundingsAsync()
    {
        var statuses = Any<int?[]>([200], [202], [500], [200, 202, 500, null], [200, 200, 400, 503, 503, 503, 410]);
        world.Respond = _ => Task.FromResult((HttpStatusCode?)Any(statuses));
        world.IsReachable = _random.Next(8) > 0;
        var today = DateTime.UnixEpoch.AddMilliseconds(world.Clock.NowMs).AddDays(Any(0, 1, 2, 3));
        var (call, body) = Any(
            ("setQueue", $$"""{"name":"narrow","max_concurrent":1,"paused":{{Any("true", "false", "false")}}}"""),
            ("setCalendar", string.Create(
                CultureInfo.InvariantCulture, $$"""{"name":"office","off":["{{today:yyyy-MM-dd}}"]}""")));
        await world.PostAsync(call, body);
        await world.PostAsync(call.Replace("set", "delete"), $$"""{"name":"{{Any("narrow", "office", "x", "y")}}"}""");
    }

    private async Task BackUpOrRestoreAsync()
    {
        if (_backup.Length == 0)
        {
            _backup = await world.BackupAsync(Any("backup", "backup", "export"));
            return;
        }

        await ChangeAllAsync("delete");
        await world.PostAsync(Any("import?paused=false", "import?paused=false", "import"), _backup);
        await world.SeededAsync();
        _backup = "";
    }

    /// <summary>Leaves what an import does that is cut off: followers without their predecessor.</summary>
    private async Task RestoreSomeAsync()
    {
        var items = StateFixture.AllOf(world.Tasks).Where(task => task.IsFollower || _random.Next(3) == 0)
            .Select(static task => new RestoreItem { Task = SnapshotFormat.MessageOf(task) });
        var command = TaskCommands.EncodeRestore(new Restore { Items = { items } });
        await ChangeAllAsync("delete");
        await world.Proposer.ProposeAsync(command);
    }

    private async Task DieAsync(string key)
    {
        await world.PostAsync("runTask", $"{{{key}}}");
        await world.SendAndHangAsync();
        await world.PostAsync(Any("deleteTask", "pauseTask", "runTask"), $"{{{key}}}");
        await world.RestartAsync(downSeconds: 0);
    }

    private async Task ChangeAllAsync(string action) =>
        await world.PostAsync("changeTasks", $$"""{"action":"{{action}}","name_prefix":"t/"}""");

    private T Any<T>(params T[] values) => values[_random.Next(values.Length)];
}
