using System.Globalization;
using System.Text;
using System.Text.Json;
using bench.Harness;
using bench.Runs;

namespace bench.Recipes;

/// <summary>
/// Measures what done_within costs: while many tasks succeed, and when all of them become outstanding in one second.
/// </summary>
internal static class DebtsProfile
{
    private const int TasksInCall = 1000;
    private const string Watched = "\"done_within\":3600,";
    private const string Usage = "usage: debts [--tasks N] [--turns N] [--rate N] [--server PATH]";

    private static readonly TimeSpan Calm = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--tasks", "--turns", "--rate") is not { } options)
            return 2;

        var (tasks, turns) = (options.Number("--tasks", 100_000), options.Number("--turns", 5));
        Console.WriteLine($"{tasks:N0} tasks on one node, {options.Server ?? "compiled at run time"}");
        List<(Cost Plain, Cost Watched)> costs = [];
        for (var turn = 0; turn < turns; turn++)
        {
            var plain = await SucceedAsync(options.Server, tasks, "");
            costs.Add((plain, await SucceedAsync(options.Server, tasks, Watched)));
        }

        Print("processor time for a run, in µs", static cost => cost.RunSeconds * 1e6);
        Print("seconds until all have succeeded", static cost => cost.Seconds);
        Print("memory, in MB", static cost => cost.Megabytes);
        Figures.Note("a watched run", Median(static pair => pair.Watched.RunSeconds * 1e6), Unit.Microseconds);
        Figures.Note("memory of watched tasks", Median(static pair => pair.Watched.Megabytes), Unit.Megabytes);
        await BecomeOutstandingAsync(options.Server, tasks, options.Number("--rate", 200));
        return 0;

        void Print(string what, Func<Cost, double> figure) => Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"  {what}: {Median(pair => figure(pair.Plain)):0.0} without done_within, "
            + $"{Median(pair => figure(pair.Watched)):0.0} with it; "
            + $"ratio {Median(pair => figure(pair.Watched) / figure(pair.Plain)):0.00}"));

        double Median(Func<(Cost Plain, Cost Watched), double> figure) =>
            costs.Select(figure).Median();
    }

    private static async Task<Cost> SucceedAsync(string? binary, int tasks, string option)
    {
        using var server = ServerProcess.Daemons(1, binary)[0];
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}") };
        using var receiver = new CheapReceiver();
        var figures = new ServerFigures(server);
        var due = await CreateAsync(client, tasks, receiver.Url, option, TimeSpan.FromSeconds(5));

        await WaitUntilAsync(due - Look);
        var before = figures.ProcessorSeconds();
        await WaitForAsync(client, "runs", "ok", tasks);
        var seconds = (TimeProvider.System.GetUtcNow() - due).TotalSeconds;
        return new((figures.ProcessorSeconds() - before) / tasks, seconds, figures.ResidentMegabytes());
    }

    private static async Task BecomeOutstandingAsync(string? binary, int tasks, int rate)
    {
        using var server = ServerProcess.Daemons(1, binary)[0];
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}") };
        await using var others = await CallbackSink.StartAsync();
        await SteadyProfile.CreateAsync(client, others.Url, rate);
        var due = await CreateAsync(client, tasks, others.Url, "\"done_within\":1,\"paused\":true,", 2 * Calm);

        await WaitUntilAsync(due - Calm);
        await WatchAsync("before the deadline", () => WaitUntilAsync(due.AddSeconds(1)));
        await WatchAsync("while all become outstanding", () => WaitForAsync(client, "outstanding", "runs", tasks));
        await WatchAsync("while all are outstanding", () => Task.Delay(Calm, TimeProvider.System));

        async Task WatchAsync(string phase, Func<Task> run)
        {
            var (start, runsBefore) = (TimeProvider.System.GetTimestamp(), others.Count);
            await run();
            var took = TimeProvider.System.GetElapsedTime(start);
            await others.WaitForAsync(runsBefore + 1, Calm);
            var late = others.LatenessSince(runsBefore);
            Figures.NoteLateness($"{phase}, other runs", late);
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"  {phase} ({took.TotalSeconds:0.0} s): lateness of {late.Length:N0} other runs in ms: "
                + $"p50 {late[late.Length / 2]}, p99 {late[late.Length * 99 / 100]}, max {late[^1]}"));
        }
    }

    /// <summary>Creates daily tasks that are all due in one second, at least so long from now. Returns it.</summary>
    private static async Task<DateTimeOffset> CreateAsync(
        HttpClient client, int tasks, string url, string options, TimeSpan lead)
    {
        const int CreatesInSecond = 25_000;
        var due = DateTimeOffset.FromUnixTimeSeconds(
            (TimeProvider.System.GetUtcNow() + lead).ToUnixTimeSeconds() + (tasks / CreatesInSecond));
        var format = $"{due.Second} {due.Minute} {due.Hour} * * *";
        var task = $$"""{"type":1,"format":"{{format}}","timezone":"UTC",{{options}}"callback":{"url":"{{url}}"} }""";
        for (var left = tasks; left > 0; left -= TasksInCall)
        {
            var body = $$"""{"tasks":[{{string.Join(',', Enumerable.Repeat(task, Math.Min(left, TasksInCall)))}}]}""";
            using var content = new StringContent(body, Encoding.UTF8, "application/json");
            using var answer = await client.PostAsync(new Uri("/xcron/createTasks", UriKind.Relative), content);
            if ((await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync()).Contains("\"reason\""))
                throw new InvalidOperationException("The server has refused tasks. Is its memory full?");
        }

        return TimeProvider.System.GetUtcNow() < due
            ? due
            : throw new InvalidOperationException("The tasks were due before all were created.");
    }

    private static Task WaitUntilAsync(DateTimeOffset time) => Task.Delay(
        TimeSpan.FromTicks(Math.Max(0, (time - TimeProvider.System.GetUtcNow()).Ticks)), TimeProvider.System);

    private static async Task WaitForAsync(HttpClient client, string group, string figure, int count)
    {
        var stats = new Uri("/xcron/stats", UriKind.Relative);
        while (JsonElement.Parse(await client.GetStringAsync(stats)).GetProperty("data").GetProperty(group)
            .GetProperty(figure).GetInt64() < count)
            await Task.Delay(Look, TimeProvider.System);
    }

    private sealed record Cost(double RunSeconds, double Seconds, double Megabytes);
}
