using System.Globalization;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Lets a <see cref="JobWorld"/> count in days. It starts at 08:00 UTC on day 0, which is a Friday.</summary>
internal static class DayWorld
{
    public const string Watched =
        """ "timezone": "UTC", "done_within": 3600, "keep_runs": 1, "retry": {"max_attempts": 1} """;

    private const long DaySeconds = 86_400;
    private const long Midnight = (JobWorld.StartMs / 1000) - (8 * 3600);

    /// <summary>The time in the API.</summary>
    public static long On(int day, int hour = 0) => Midnight + (day * DaySeconds) + (hour * 3600);

    public static string Days(int first, int last) => $"\"since\": {On(first)}, \"until\": {On(last + 1)}";

    public static int DayOf(this JobWorld.Call call) =>
        (int)Math.Floor((decimal.Parse(call.Time, CultureInfo.InvariantCulture) - Midnight) / DaySeconds);

    /// <summary>The day of each call of a task, such as "-2 -1 1".</summary>
    public static string DaysOf(this JobWorld world, string name = "job") =>
        string.Join(' ', world.CallsOf(name).Select(DayOf));

    /// <summary>The node works for a moment at each full hour.</summary>
    public static async Task PassHoursAsync(this JobWorld world, int hours)
    {
        for (var hour = 0; hour < hours; hour++)
        {
            world.Clock.Advance(3_600_000 - (world.Clock.NowMs % 3_600_000));
            await world.StepAsync();
            await world.PassAsync(0.5);
        }
    }

    public static async Task<JsonElement> BackfillAsync(this JobWorld world, int first, int last, string more = "")
    {
        var plan = await world.OnJobAsync("backfill", $"{Days(first, last)} {more}");
        await world.PassAsync(3);
        return plan;
    }

    /// <summary>The body of an apply of the set "pay".</summary>
    public static string SetOf(params string[] tasks) =>
        $$"""{"set": "pay", "prune": true, "tasks": [{{string.Join(',', tasks)}}]}""";

    /// <summary>A task whose callback keeps its path, whatever the task is called.</summary>
    public static string Declared(string name, string path, string format, string options = "") =>
        JobWorld.TaskOf(name, format, options).Replace($"test/{name}", $"test/{path}", StringComparison.Ordinal);
}
