using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using bench.Harness;

namespace bench.Recipes;

/// <summary>
/// Measures in_order and needs: how fast times catch up or are backfilled, and what waiting and retrying cost.
/// </summary>
internal sealed class OrderProfile(ServerProcess server, HttpClient client)
{
    private const int TasksInCall = 500;
    private const int FewAttempts = 100;
    private const string Usage = "usage: order [--times N] [--tasks N] [--seconds N] [--attempts N] [--server PATH]";

    private static readonly TimeSpan Calm = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly ServerFigures _figures = new(server);
    private readonly Channel<Call> _calls = Channel.CreateBounded<Call>(1000);
    private string _url = "";
    private int _imported;

    private static long NowSeconds => TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--times", "--tasks", "--seconds", "--attempts") is not { } options)
            return 2;

        Console.WriteLine($"one node, {options.Server ?? "compiled at run time"}");
        var watch = TimeSpan.FromSeconds(options.Number("--seconds", 20));
        await OnNewNodeAsync(options.Server, part => part.CatchUpAsync(options.Number("--times", 2000)));
        await OnNewNodeAsync(options.Server, static part => part.BackfillAsync());
        await OnNewNodeAsync(options.Server, part => part.WaitAsync(options.Number("--tasks", 10_000), watch));
        foreach (var attempts in (int[])[FewAttempts, options.Number("--attempts", 10_000)])
            await OnNewNodeAsync(options.Server, part => part.RetryAsync(attempts));
        return 0;
    }

    private static async Task OnNewNodeAsync(string? binary, Func<OrderProfile, Task> measure)
    {
        using var server = ServerProcess.Daemons(1, binary)[0];
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}/xcron/") };
        var profile = new OrderProfile(server, client);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var service = builder.Build();
        service.Run(profile.ReceiveAsync);
        await service.StartAsync();
        profile._url = service.Urls.First();
        await measure(profile);
    }

    private async Task CatchUpAsync(int mostTimes)
    {
        await MeasureGapsAsync(mostTimes / 4);
        foreach (var times in (int[])[mostTimes / 4, mostTimes / 2, mostTimes])
        {
            var gaps = await MeasureGapsAsync(times);
            Figures.Note($"{times} times catch up", gaps.Sum() / 1000, Unit.Seconds);
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"  {times:N0} times catch up in {gaps.Sum() / 1000:0.00} s; gaps in ms: "
                + $"p50 {gaps[times / 2]:0.00}, p99 {gaps[times * 99 / 100]:0.00}, max {gaps[^1]:0.00}"));
        }
    }

    /// <summary>Returns the milliseconds before each callback, sorted. The first gap begins with the resume.</summary>
    private async Task<double[]> MeasureGapsAsync(int times)
    {
        var (name, first) = ($"days/{_imported}", NowSeconds - (60L * (times + 1)));
        await PostAsync(
            "import?paused=false", LineOf(name, "1m", first, "paused", $"\"paused\":true,\"max_runs\":{times}"));
        await WaitForOutstandingAsync(1);

        var (gaps, before) = (new double[times], Stopwatch.GetTimestamp());
        await PostAsync("resumeTask", $$"""{"name":"{{name}}"}""");
        for (var index = 0; index < times; index++)
        {
            var call = await NextCallAsync();
            if (call.ScheduledTime != $"{first + (60L * index)}")
                throw new InvalidOperationException($"Call {index} after {first} was for {call.ScheduledTime}.");
            (gaps[index], before) = (Stopwatch.GetElapsedTime(before, call.At).TotalMilliseconds, call.At);
        }

        await WaitForOutstandingAsync(0);
        return [.. gaps.Order()];
    }

    /// <summary>The first round warms the node up.</summary>
    private async Task BackfillAsync()
    {
        const int Steps = 3;
        const long Day = 86_400;
        foreach (var (round, days) in ((int[])[250, 250, 500, 1000]).Index())
        {
            for (var step = 0; step < Steps; step++)
            {
                var format = step == 0
                    ? "\"0 1 * * *\",\"timezone\":\"UTC\",\"done_within\":60"
                    : $"\"@after {round}/{step - 1}\"";
                await PostAsync(
                    "createTask",
                    $$$"""
                    {"type":1,"name":"{{{round}}}/{{{step}}}","format":{{{format}}},"in_order":true,
                     "callback":{"url":"{{{_url}}}"}}
                    """);
            }

            var (until, idle, began) =
                (NowSeconds / Day * Day, await _figures.TaskBytesAsync(client), Stopwatch.GetTimestamp());
            await PostAsync(
                "backfill", $$"""{"name":"{{round}}/0","since":{{until - (days * Day)}},"until":{{until}} }""");
            var counted = await _figures.TaskBytesAsync(client) - idle;
            for (var index = 0; index < days * Steps; index++)
            {
                if (await NextCallAsync() is var call
                    && call.ScheduledTime != $"{until - ((days - (index / Steps)) * Day) + 3600}")
                    throw new InvalidOperationException($"Call {index} of the backfill was for {call.ScheduledTime}.");
            }

            if (round > 0)
            {
                Figures.Note($"a backfill of {days} days", Stopwatch.GetElapsedTime(began).TotalSeconds, Unit.Seconds);
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"  a backfill of {days:N0} days through {Steps} steps: "
                        + $"{Stopwatch.GetElapsedTime(began).TotalSeconds:0.00} s, "
                    + $"{counted:N0} bytes counted at its start, process {_figures.ResidentMegabytes():0} MB"));
            }
        }
    }

    private async Task WaitAsync(int tasks, TimeSpan watch)
    {
        var (idle, due) = (await MeasureProcessorAsync(watch), NowSeconds - 60);
        await PostAsync("import?paused=false", LineOf("days", "1d", due, "paused", "\"paused\":true"));
        var lines = Enumerable.Range(0, tasks)
            .Select(index => LineOf($"month/{index}", "1d", due, "scheduled", "\"needs\":[\"days\"]"));
        foreach (var chunk in lines.Chunk(TasksInCall))
            await PostAsync("import?paused=false", string.Join('\n', chunk));
        await WaitForOutstandingAsync(tasks + 1);

        var waiting = await MeasureProcessorAsync(watch);
        if (_calls.Reader.Count > 0)
            throw new InvalidOperationException("A task has not waited.");
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"  processor time in {watch.TotalSeconds} s: {idle:0.00} s idle, "
            + $"{waiting:0.00} s with {tasks:N0} waiting tasks"));
    }

    private async Task<double> MeasureProcessorAsync(TimeSpan watch)
    {
        await Task.Delay(Calm, TimeProvider.System);
        var before = _figures.ProcessorSeconds();
        await Task.Delay(watch, TimeProvider.System);
        return _figures.ProcessorSeconds() - before;
    }

    private async Task RetryAsync(int attempts)
    {
        const string Options = """ "async":{"timeout":60},"retry":{"min_backoff":3600,"max_backoff":3600} """;
        await PostAsync("import?paused=false", LineOf("failing", "1d", NowSeconds - 60, "scheduled", Options));
        var retry = $$"""{"run_id":"{{(await NextCallAsync()).RunId}}"}""";
        for (var attempt = 2; attempt <= attempts; attempt++)
        {
            // The call changes nothing until the node has recorded the failure.
            while ((await PostAsync("retryRun", retry)).TryGetProperty("existing", out var same) && same.GetBoolean())
                await Task.Yield();
            await NextCallAsync();
        }

        // The node also counts its journal, which has these calls. So the task's share is what a delete frees.
        var (counted, megabytes) = (await _figures.TaskBytesAsync(client), _figures.ResidentMegabytes());
        var line = (await GetAsync("backup")).Split('\n').Single(static line => line.Contains("\"ledger\""));
        await PostAsync("deleteTask", """{"name":"failing"}""");
        counted -= await _figures.TaskBytesAsync(client);
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"  after {attempts:N0} attempts: {counted:N0} bytes counted, {line.Length:N0} bytes in a backup, "
            + $"process {megabytes:0} MB"));
    }

    /// <summary>A line of an export. Only an import can make a task that is behind from the start.</summary>
    private string LineOf(string name, string interval, long dueSeconds, string state, string options) => $$$"""
        {"task_id":"{{{++_imported}}}","create_time":"{{{dueSeconds - 86_400}}}","due_time":"{{{dueSeconds}}}",
        "state":"{{{state}}}","ledger":{"done_within":1},"task":{"type":1,"format":"@every {{{interval}}}",
        "name":"{{{name}}}","in_order":true,"done_within":1,{{{options}}},"callback":{"url":"{{{_url}}}/{{{name}}}"}} }
        """.ReplaceLineEndings("");

    private async Task WaitForOutstandingAsync(int tasks)
    {
        using var limit = new CancellationTokenSource(Limit);
        while (JsonElement.Parse(await GetAsync("stats")).GetProperty("data").GetProperty("outstanding")
            .GetProperty("tasks").GetInt32() != tasks)
            await Task.Delay(TimeSpan.FromMilliseconds(50), TimeProvider.System, limit.Token);
    }

    private Task<string> GetAsync(string call) => client.GetStringAsync(new Uri(call, UriKind.Relative));

    private async Task<JsonElement> PostAsync(string call, string body)
    {
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using var response = await client.PostAsync(new Uri(call, UriKind.Relative), content);
        var text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode
            ? JsonElement.Parse(text).GetProperty("data")
            : throw new InvalidOperationException($"{call} failed: {text}");
    }

    private Task<Call> NextCallAsync() => _calls.Reader.ReadAsync().AsTask().WaitAsync(Limit, TimeProvider.System);

    private async Task ReceiveAsync(HttpContext context)
    {
        var headers = context.Request.Headers;
        if (context.Request.Path == "/failing")
            context.Response.StatusCode = StatusCodes.Status500InternalServerError;
        await _calls.Writer.WriteAsync(
            new(headers["X-Xcron-Run-Id"]!, headers["X-Xcron-Scheduled-Time"]!, Stopwatch.GetTimestamp()));
    }

    private sealed record Call(string RunId, string ScheduledTime, long At);
}
