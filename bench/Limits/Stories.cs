using System.Globalization;
using System.Text.Json;
using bench.Harness;

namespace bench.Limits;

/// <summary>Measures one part of a story, which gives one row.</summary>
internal delegate Task Measure(string what, Func<Task> work);

/// <param name="Size">The stated limit.</param>
/// <param name="RunAsync">Tells the story on a new node, with some size.</param>
internal sealed record Story(int Size, Func<LimitNode, int, Measure, Task> RunAsync);

/// <summary>What users can do at the limits that the manual states.</summary>
internal static class Stories
{
    public static readonly Story[] All =
    [
        new(10_000, static (node, size, measure) => ChainAsync(node, size, measure, "a line", step => step - 1)),
        new(10_000, static (node, size, measure) => ChainAsync(node, size, measure, "a fan", _ => 0)),
        new(2000, ApplyAsync),
        new(10_000, NeedsAsync),
        new(1000, BackfillTimesAsync),
        new(200, BackfillStepsAsync),
        new(10_000, FailuresAsync),
        new(10_000, CalendarAsync),
        new(1000, QueuesAsync),
        new(1_000_000, OrdersAsync),
        new(100_000, RetriesAsync),
        new(100_000, HistoryAsync),
        new(512, SettledRowsAsync),
        new(10_000, LineOfNeedsAsync),
        new(10_000, ChainOfNeedsAsync),
        new(100_000, RepairsAsync),
    ];

    private const long Day = 86_400;
    private const string InOrder = "\"in_order\":true,";
    private const string Daily = "0 1 * * *";
    private const string Watched = "\"timezone\":\"UTC\",\"done_within\":60," + InOrder;

    private static long Now => TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();

    private static async Task ChainAsync(LimitNode node, int size, Measure measure, string shape, Func<int, int> after)
    {
        await ImportOverdueAsync(node, 1, "c/0", days: 2);
        await measure($"create followers in order, in {shape}", () => CreateAsync(
            node, size, step => TaskOf(node, $"c/{step + 1}", $"@after c/{after(step + 1)}", InOrder)));
        await measure("two nights through them", () => node.PostAsync("resumeTask", Named("c/0"), 2 * (size + 1)));

        await node.PostAsync("pauseTask", Named("c/0"));
        var backup = "";
        await measure("status, a page of tasks and a backup", async () =>
        {
            await LookAsync(node);
            backup = await node.GetAsync("backup");
        });
        await measure("delete them", () => node.PostAsync("changeTasks", """{"action":"delete","name_prefix":"c/"}"""));
        await measure("restore them", () => node.PostAsync("import?paused=false&replace=true", backup));
    }

    private static async Task ApplyAsync(LimitNode node, int size, Measure measure)
    {
        await measure("`apply` a line in order", () => ApplyOf(size, InOrder));
        await measure("`apply` a change of each", () => ApplyOf(size, InOrder + "\"title\":\"new\","));
        await measure("`apply` without `in_order`", () => ApplyOf(size, ""));
        await measure("`apply` that prunes them", () => ApplyOf(1, ""));

        Task ApplyOf(int steps, string options) => node.PostAsync("apply", $$"""
            {"set":"s","prune":true,"tasks":[{{string.Join(',', LineOf(node, steps, options))}}]}
            """);
    }

    private static async Task NeedsAsync(LimitNode node, int size, Measure measure)
    {
        const int MaxNeeds = 16;
        var names = Enumerable.Range(1, MaxNeeds).Select(static id => $"day/{id}").ToArray();
        foreach (var (index, name) in names.Index())
            await ImportOverdueAsync(node, index + 1, name, days: 1);
        var needs = $"\"needs\":[\"{string.Join("\",\"", names)}\"]";
        await measure("import tasks that each need 16 others", () => node.PostAsync("import?paused=false", string.Join(
            '\n', Enumerable.Range(100, size).Select(id => OverdueOf(node, id, $"month/{id}", 1, needs)))));
        await measure("status and a page of tasks, while they wait", () => LookAsync(node));
        await measure("let them run", () => node.PostAsync(
            "changeTasks", """{"action":"resume","name_prefix":"day/"}""", size + MaxNeeds));

        await ImportOverdueAsync(node, 50, "c/0", days: 1);
        await CreateAsync(node, size, step => TaskOf(node, $"c/{step + 1}", $"@after c/{step}", InOrder));
        await node.PostAsync("import?paused=false", OverdueOf(node, 51, "end", 1, $"\"needs\":[\"c/{size}\"]"));
        await measure(
            "a night through a line whose last step is needed",
            () => node.PostAsync("resumeTask", Named("c/0"), size + 2));
    }

    private static Task BackfillTimesAsync(LimitNode node, int size, Measure measure) =>
        BackfillAsync(node, measure, "backfill days through 3 steps", size, steps: 3);

    private static async Task BackfillStepsAsync(LimitNode node, int size, Measure measure)
    {
        await BackfillAsync(node, measure, "backfill 10 days through steps", times: 10, size);
        var nextNight = ((Now - 3600) / Day * Day) + Day + 3600;
        await measure("dismiss a run in all steps", () => node.PostAsync("dismissRun", $$"""
            {"name":"c/0","scheduled_time":{{nextNight}},"skip":true,"followers":"dismiss"}
            """));
    }

    private static async Task BackfillAsync(LimitNode node, Measure measure, string what, int times, int steps)
    {
        await node.PostAsync("createTasks", $"{{\"tasks\":[{string.Join(',', LineOf(node, steps, InOrder))}]}}");
        var until = Now / Day * Day;
        await measure(what, () => node.PostAsync(
            "backfill", $$"""{"name":"c/0","since":{{until - (times * Day)}},"until":{{until}} }""", times * steps));
    }

    /// <summary>The service sends no body, so each run fails at once.</summary>
    private static async Task FailuresAsync(LimitNode node, int size, Measure measure)
    {
        await CreateAsync(node, size, number => $$$"""
            {"type":2,"format":"+0s","name":"order/{{{number}}}","retry":{"max_attempts":1},
             "callback":{"url":"{{{node.Url}}}","expect":"OK"}}
            """);
        await measure("status and a page, with failed runs", () => LookAsync(node));
        await measure("`runFailed`", () => node.PostAsync("runFailed", $$"""{"url_prefix":"{{node.Url}}"}""", size));
    }

    private static async Task CalendarAsync(LimitNode node, int size, Measure measure)
    {
        await SetAsync(1);
        await CreateAsync(
            node, size, number => TaskOf(node, $"t/{number}", Daily, Watched + "\"calendar\":\"bank\","));
        await measure("change a calendar that tasks use", () => SetAsync(2));

        Task SetAsync(int every)
        {
            var days = Enumerable.Range(1, 700).Select(day => TimeProvider.System.GetUtcNow().AddDays(3 * every * day));
            var off = days.Select(day => day.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture));
            return node.PostAsync("setCalendar", $$"""{"name":"bank","off":{{JsonSerializer.Serialize(off)}} }""");
        }
    }

    private static async Task QueuesAsync(LimitNode node, int size, Measure measure)
    {
        var load = new TaskLoad(node.Client, node.Url, size);
        await measure("create queues", load.MakeQueuesAsync);
        await measure("100 tasks in each, and `listQueues`", async () =>
        {
            await load.RunAsync(100 * size, _ => Now + Day);
            await node.GetAsync("listQueues");
        });
    }

    private static async Task OrdersAsync(LimitNode node, int size, Measure measure)
    {
        var load = new TaskLoad(node.Client, node.Url);
        await measure("create one-time tasks", () => load.RunAsync(size, _ => Now + Day));
        await measure("status, a page and their families", () => LookAsync(node));
        await measure("`listUpcoming`", () => node.GetAsync("listUpcoming?from=%2B0s&to=%2B48h&step=900"));
        await measure("list their ids for `changeTasks`", () => node.PostAsync(
            "changeTasks", """{"action":"pause","type":2,"dry_run":true,"list_ids":true}"""));
        await measure("pause them", () => node.PostAsync("changeTasks", """{"action":"pause","type":2}"""));
    }

    /// <summary>Nothing listens at the port, and there are more paths than a service has paces.</summary>
    private static async Task RetriesAsync(LimitNode node, int size, Measure measure)
    {
        var port = ServerProcess.FreePorts(1)[0];
        await measure("orders with `retry.for` wait for 100 endpoints", () => CreateAsync(node, size, number => $$$"""
            {"type":2,"format":"+0s","name":"order/{{{number}}}","retry":{"for":"30d"},
             "callback":{"url":"http://127.0.0.1:{{{port}}}/{{{Letter(number)}}}/{{{Letter(number / 10)}}}"}}
            """));
        await measure("status, a page and `targets`", () => Task.WhenAll(LookAsync(node), node.GetAsync("targets")));
        await measure("delete them", () => node.PostAsync("changeTasks", """{"action":"delete","type":2}"""));

        static char Letter(int number) => (char)('k' + (number % 10));
    }

    /// <summary>Nothing listens at the port, so each order fails, and again after its retry.</summary>
    private static async Task RepairsAsync(LimitNode node, int size, Measure measure)
    {
        var port = ServerProcess.FreePorts(1)[0];
        await CreateAsync(node, size, number => $$$"""
            {"type":2,"format":"+0s","name":"order/{{{number}}}","retry":{"max_attempts":1},
             "callback":{"url":"http://127.0.0.1:{{{port}}}/"}}
            """);
        await measure("retry failed orders, which fail again", () => RepairAsync("retry"));
        await measure("dismiss them", () => RepairAsync("dismiss"));

        async Task RepairAsync(string action)
        {
            var answer = await node.PostAsync("changeTasks", $$"""{"action":"{{action}}","family":"order/*"}""");
            if (answer.GetProperty("runs").GetInt32() != size)
                throw new IOException($"{action} has missed orders: {answer.GetProperty("left_out")}");
        }
    }

    private static async Task HistoryAsync(LimitNode node, int size, Measure measure)
    {
        await new TaskLoad(node.Client, node.Url) { IsNamed = true }.RunAsync(size, _ => Now);
        await measure("read the whole history", async () =>
        {
            var cursor = "";
            do
            {
                var page = JsonElement.Parse(await node.GetAsync($"listHistory?limit=1000{cursor}"));
                cursor = page.GetProperty("data").TryGetProperty("next_cursor", out var next) && $"{next}".Length > 0
                    ? $"&cursor={Uri.EscapeDataString($"{next}")}"
                    : null;
            }
            while (cursor is not null);
        });
    }

    /// <summary>Times with even gaps share a row, so each day of this schedule takes a row of its own.</summary>
    private static async Task SettledRowsAsync(LimitNode node, int size, Measure measure)
    {
        await node.PostAsync("createTask", TaskOf(node, "c/0", "0 1,2 * * *", Watched));
        await measure("fill the rows of times that have succeeded", async () =>
        {
            var (today, days) = (Now / Day * Day, size / 2);
            foreach (var until in (long[])[today - (days * Day), today])
            {
                await node.PostAsync(
                    "backfill", $$"""{"name":"c/0","since":{{until - (days * Day)}},"until":{{until}} }""", 2 * days);
                await node.WaitUntilCalmAsync();
            }
        });
    }

    private static Task LineOfNeedsAsync(LimitNode node, int size, Measure measure) => measure(
        "create tasks that each need the one before",
        () => CreateAsync(node, size, step =>
            TaskOf(node, $"n/{step}", Daily, Watched + (step == 0 ? "" : $"\"needs\":[\"n/{step - 1}\"],"))));

    private static Task ChainOfNeedsAsync(LimitNode node, int size, Measure measure) => measure(
        "create steps of a line that each need an earlier one",
        () => CreateAsync(node, size, step => step == 0
            ? TaskOf(node, "c/0", Daily, Watched)
            : TaskOf(node, $"c/{step}", $"@after c/{step - 1}", $"{InOrder}\"needs\":[\"c/{step / 2}\"],")));

    private static async Task LookAsync(LimitNode node)
    {
        foreach (var call in (string[])["status", "listTasks?limit=1000", "listFamilies", "listAlerts", "listChanges"])
            await node.GetAsync(call);
    }

    private static string Named(string name) => $$"""{"name":"{{name}}"}""";

    private static string TaskOf(LimitNode node, string name, string format, string options) =>
        $$"""{"type":1,"name":"{{name}}","format":"{{format}}",{{options}}"callback":{"url":"{{node.Url}}"} }""";

    private static IEnumerable<string> LineOf(LimitNode node, int steps, string options) =>
        Enumerable.Range(0, steps).Select(step => step == 0
            ? TaskOf(node, "c/0", Daily, Watched)
            : TaskOf(node, $"c/{step}", $"@after c/{step - 1}", options));

    private static async Task CreateAsync(LimitNode node, int count, Func<int, string> task)
    {
        foreach (var some in Enumerable.Range(0, count).Select(task).Chunk(1000))
            await node.PostAsync("createTasks", $"{{\"tasks\":[{string.Join(',', some)}]}}");
    }

    private static Task<JsonElement> ImportOverdueAsync(LimitNode node, int id, string name, int days) =>
        node.PostAsync("import?paused=false", OverdueOf(node, id, name, days, "\"paused\":true"));

    /// <summary>A line of an export. Only an import can make a task that is some days behind from the start.</summary>
    private static string OverdueOf(LimitNode node, int id, string name, int days, string option) => $$"""
        {"task_id":"{{id}}","create_time":"{{Now - (9 * Day)}}",
        "due_time":"{{(Now / 3600 * 3600) - ((days - 1) * Day)}}",
        "state":"{{(option.Contains("paused") ? "paused" : "scheduled")}}","ledger":{"done_within":60},
        "task":{{TaskOf(node, name, "@every 1d", $"{option},\"done_within\":60,{InOrder}")}} }
        """.ReplaceLineEndings("");
}
