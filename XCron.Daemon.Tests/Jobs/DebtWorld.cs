using System.Globalization;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Reads and writes the times of a <see cref="JobWorld"/> as seconds after its start.</summary>
internal static class DebtWorld
{
    public const string Every10 = "*/10 * * * * *";

    /// <summary>The time in the API.</summary>
    public static string At(int seconds) =>
        ((JobWorld.StartMs / 1000) + seconds).ToString(CultureInfo.InvariantCulture);

    public static decimal SecondsOf(JsonElement row, string field = "scheduled_time") =>
        decimal.Parse(row.GetProperty(field).GetString()!, CultureInfo.InvariantCulture) - (JobWorld.StartMs / 1000);

    public static async Task<JsonElement[]> OutstandingRowsAsync(this JobWorld world, string query = "") =>
    [
        .. (await world.GetAsync($"listRuns?status=outstanding&limit=1000{query}")).GetProperty("runs")
            .EnumerateArray(),
    ];

    /// <summary>Such as "job 10 failed, job 20 paused": the task, the time and the cause of each row.</summary>
    public static async Task<string> OutstandingAsync(this JobWorld world, string query = "") => string.Join(
        ", ",
        (await world.OutstandingRowsAsync(query))
            .Select(static row => $"{row.GetProperty("name")} {SecondsOf(row)} {row.GetProperty("cause")}"));

    /// <summary>Such as "10-30 skipped, 40 ok": the runs of a task, oldest first.</summary>
    public static async Task<string> RowsAsync(this JobWorld world, string name = "job") => string.Join(
        ", ",
        (await world.RunsAsync(name)).OrderBy(static row => SecondsOf(row)).Select(static row =>
            SecondsOf(row)
            + (row.TryGetProperty("missed", out var count) && count.GetInt64() > 1
                ? $"-{SecondsOf(row, "missed_until")}"
                : "")
            + $" {row.GetProperty("status")}"));

    /// <summary>Makes a call about the task with the name "job".</summary>
    public static Task<JsonElement> OnJobAsync(this JobWorld world, string call, string fields = "") =>
        world.DoAsync(call, $$"""{"name": "job"{{(fields.Length == 0 ? "" : ",")}} {{fields}} }""");
}
