using System.Diagnostics;
using System.Text.RegularExpressions;
using bench.Harness;
using Microsoft.Playwright;
using XCron.Daemon.Tests.WebConsole;

namespace bench.Breadth;

/// <summary>Times each call, command and page in a shop and in one ten times as large, worst growth first.</summary>
internal sealed class BreadthProfile(ProfileOptions options, ShopShape shape, Requests requests)
{
    private const string Usage = "usage: breadth [--shape plain|tenants|bodies|midnight] [--only REGEX] "
        + "[--except REGEX] [--percent 5..100] [--turns N] [--job-turns N] [--postgres 0] [--server PATH]";

    private const int Growth = 10;
    private const int MaxErrorLength = 300;

    private readonly int _turns = options.Number("--turns", 7);
    private readonly int _jobTurns = options.Number("--job-turns", 1);

    public static async Task<int> RunAsync(string[] arguments)
    {
        string[] numbers = ["--percent", "--turns", "--job-turns", "--postgres"];
        if (ProfileOptions.Read(arguments, Usage, numbers, ["--shape", "--only", "--except"]) is not { } options)
            return 2;
        var percent = options.Number("--percent", 100);
        var cases = BreadthCases.All.Where(one => Regex.IsMatch(one.Request, options.Text("--only") ?? "")
            && !Regex.IsMatch(one.Request, options.Text("--except") ?? "^$")).ToArray();
        if (!Enum.TryParse<ShopShape>(options.Text("--shape") ?? "plain", ignoreCase: true, out var shape)
            || percent is < 5 or > 100 || cases is [] || options.Number("--turns", 1) < 1
            || options.Number("--job-turns", 1) < 1)
        {
            await Console.Error.WriteLineAsync(Usage);
            return 2;
        }

        if (options.Server is null)
            Console.WriteLine("Run bash build.sh first: the JIT build is colder in the small shop, and hides growth.");
        using var playwright = cases.Any(IsPage) ? await Playwright.CreateAsync() : null;
        await using var browser = playwright is null ? null : await BrowserProgram.LaunchAsync(playwright);
        var tab = browser is null ? null : await browser.NewPageAsync(new() { BypassCSP = true });
        if (tab is null)
            cases = [.. cases.Select(static one => IsPage(one) ? one with { WhyNotTimed = "needs Chromium" } : one)];
        using var requests = new Requests(options.Server, tab);
        var profile = new BreadthProfile(options, shape, requests);
        var timed = cases.Where(static one => one.WhyNotTimed is null).ToArray();
        var small = await profile.MeasureAsync(timed, percent, times: 1);
        var large = await profile.MeasureAsync(timed, percent, Growth);
        Print([.. timed.Zip(small, large)]);
        foreach (var untimed in cases.Except(timed).GroupBy(static one => one.WhyNotTimed, static one => one.Request))
            Console.WriteLine($"not timed ({untimed.Key}): {string.Join(", ", untimed)}");
        return small.Concat(large).Any(static result => result.Error is not null) ? 1 : 0;
    }

    private static bool IsPage(BreadthCase one) =>
        one.WhyNotTimed is null && BreadthCase.PageOf(one.Request) is not null;

    private static void Print((BreadthCase Case, Result Small, Result Large)[] rows)
    {
        Console.WriteLine($"{"",6} {"median ms",19} {"first ms",19} {"PostgreSQL ms",15} {"µs a task",15}");
        Console.WriteLine($"growth {"small",9} {"large",9} {"small",9} {"large",9}   small   large   small   large");
        var failed = rows.Where(static row => (row.Small.Error ?? row.Large.Error) is not null).ToArray();
        var worstFirst = rows.Except(failed).OrderByDescending(static row => GrowthOf(row.Small, row.Large));
        foreach (var (one, small, large) in worstFirst)
        {
            Figures.Note(one.Request, large.MedianMs, Unit.Milliseconds);
            Console.WriteLine(
                $"{GrowthOf(small, large),6:F1} {small.MedianMs,9:F1} {large.MedianMs,9:F1} {small.FirstMs,9:F1} "
                + $"{large.FirstMs,9:F1} {small.SqlMs,7:F1} {large.SqlMs,7:F1} {small.TaskMicroseconds,7:F1} "
                + $"{large.TaskMicroseconds,7:F1}  {one.Request}");
        }

        foreach (var (one, small, large) in failed)
            Console.WriteLine($"FAILED {one.Request}: small {small}; large {large}");
    }

    private static double GrowthOf(Result small, Result large) =>
        large.TaskMicroseconds / small.TaskMicroseconds ?? large.MedianMs / small.MedianMs;

    private async Task<Result[]> MeasureAsync(BreadthCase[] cases, int percent, int times)
    {
        // ShopTasks needs multiples of 100. The failed orders are not scaled down, so that they fill a page.
        var size = new ShopSize(
            2000 * percent * times, 1000 * percent * times, 20 * percent * times, ShopTasks.FailedOrders * times);
        var tasks = new ShopTasks(size, shape, (long)TimedCases.SecondsFromNow(0));
        var results = new Result[cases.Length];
        List<(int Index, BreadthCase Case)> queries = [];
        await using (var shop = await Shop.StartAsync(tasks, options.Server))
        {
            var start = Stopwatch.GetTimestamp();
            await shop.FillAsync(requests);
            var seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
            Console.WriteLine(
                $"{shape} shop with {tasks.Count:N0} tasks: filled in {seconds:F0} s, "
                + $"{new ServerFigures(shop.Server).ResidentMegabytes():F0} MB");
            foreach (var (index, one) in cases.Index())
            {
                results[index] = await MeasureAsync(shop, one, size);
                await Console.Error.WriteLineAsync($"  {one.Request}: {results[index]}");
                if (one.Sql is not null && options.Number("--postgres", 1) != 0)
                    queries.Add((index, one with { Sql = shop.Expand(one.Sql) }));
            }
        }

        if (queries is [])
            return results;
        var medians = await ShopDatabase.MeasureAsync(tasks, [.. queries.Select(static query => query.Case)], _turns);
        if (medians is null)
            Console.WriteLine("PostgreSQL is left out, because it did not start. See .ci/database --packages.");
        foreach (var ((index, _), median) in queries.Zip(medians ?? []))
            results[index] = results[index] with { SqlMs = median };
        return results;
    }

    private async Task<Result> MeasureAsync(Shop shop, BreadthCase one, ShopSize size)
    {
        List<double> times = [];
        try
        {
            for (var turn = 0; turn < (one.Tasks is null ? 1 + _turns : _jobTurns); turn++)
            {
                await shop.PrepareAsync(requests, one.Before);
                using var empty = one.NeedsEmptyNode ? ServerProcess.Daemons(1, options.Server)[0] : null;
                var expanded = one with { Request = shop.Expand(one.Request), Has = shop.Expand(one.Has) };
                times.Add((await requests.TimeAsync(empty ?? shop.Server, expanded)).TotalMilliseconds);
                if (one.After is not null)
                    await requests.SendAsync(shop.Server, shop.Expand(one.After));
            }
        }
        catch (Exception failure) when (failure is IOException or HttpRequestException or OperationCanceledException
            or TimeoutException or PlaywrightException)
        {
            var message = failure.Message.ReplaceLineEndings(" ");
            return new() { Error = message[..Math.Min(message.Length, MaxErrorLength)] };
        }

        var median = times.Skip(one.Tasks is null ? 1 : 0).Median();
        var taskMicroseconds = 1000 * median / one.Tasks?.Invoke(size);
        return new() { FirstMs = times[0], MedianMs = median, TaskMicroseconds = taskMicroseconds };
    }

    /// <summary>What one case takes in one shop.</summary>
    private sealed record Result
    {
        public double FirstMs { get; init; }

        public double MedianMs { get; init; }

        public double? SqlMs { get; init; }

        public double? TaskMicroseconds { get; init; }

        public string? Error { get; init; }

        public override string ToString() => Error ?? $"{MedianMs:F1} ms";
    }
}
