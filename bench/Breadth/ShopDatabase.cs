using System.Data.Common;
using System.Diagnostics;
using bench.Harness;
using Npgsql;
using XCron.Client.Tests;

namespace bench.Breadth;

/// <summary>The tasks of a shop in a new PostgreSQL with default settings, and one B-tree for each filter.</summary>
internal static class ShopDatabase
{
    private const string Tables = """
        CREATE TABLE tasks (
            id int, name text, family text, type int, state text, queue text, calendar text, next_run bigint,
            last_failure bigint, body text)
        """;

    private const string Indexes = """
        CREATE TABLE history AS SELECT id AS time, name, type, queue, state FROM tasks
            WHERE next_run IS NULL OR id IN (SELECT id FROM tasks WHERE type = 1 ORDER BY id LIMIT 100);
        ALTER TABLE tasks ADD PRIMARY KEY (id), ADD UNIQUE (name);
        CREATE INDEX ON tasks (family); CREATE INDEX ON tasks (type); CREATE INDEX ON tasks (state);
        CREATE INDEX ON tasks (queue); CREATE INDEX ON tasks (calendar); CREATE INDEX ON tasks (next_run);
        CREATE INDEX ON tasks (last_failure DESC NULLS LAST);
        CREATE INDEX ON history (time); CREATE INDEX ON history (name); CREATE INDEX ON history (type);
        CREATE INDEX ON history (queue); CREATE INDEX ON history (state)
        """;

    /// <summary>Returns the median milliseconds of each query, or null if PostgreSQL does not start.</summary>
    /// <param name="tasks">They are loaded first.</param>
    /// <param name="cases">Their <see cref="BreadthCase.Sql"/> has no $words.</param>
    /// <param name="turns">They follow one that warms up.</param>
    public static async Task<double[]?> MeasureAsync(ShopTasks tasks, BreadthCase[] cases, int turns)
    {
        await using var database = new OutboxDatabase("postgresql", ServerProcess.FreePorts(1)[0]);
        try
        {
            await database.StartAsync();
        }
        catch (DbException)
        {
            return null;
        }

        await using var connection = new NpgsqlConnection($"{database.ConnectionString};Command Timeout=0");
        await connection.OpenAsync();
        await FillAsync(connection, tasks);
        List<double> medians = [];
        foreach (var one in cases)
        {
            List<double> times = [];
            for (var turn = 0; turn <= turns; turn++)
            {
                var start = Stopwatch.GetTimestamp();
                var rows = await OutboxDatabase.RunAsync(connection, transaction: null, one.Sql!);
                times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
                if (rows.Count < Math.Max(1, one.Rows))
                    throw new InvalidOperationException($"{one.Sql} has only {rows.Count} rows.");
            }

            medians.Add(times.Skip(1).Median());
        }

        return [.. medians];
    }

    private static async Task FillAsync(NpgsqlConnection connection, ShopTasks tasks)
    {
        await OutboxDatabase.RunAsync(connection, transaction: null, Tables);
        await using (var copy = await connection.BeginTextImportAsync("COPY tasks FROM STDIN (NULL '')"))
        {
            for (var id = 0; id < tasks.Count; id++)
            {
                var task = tasks[id];
                await copy.WriteAsync(
                    $"{id}\t{task.Name}\t{task.Family}\t{(task.IsPeriodic ? 1 : 2)}\t{task.State}\t{task.Queue}\t"
                    + $"{task.Calendar}\t{task.NextRun}\t{(task.State == "failed" ? id : null)}\t{tasks.BodyOf(id)}\n");
            }
        }

        foreach (var sql in (string[])[Indexes, "VACUUM ANALYZE", "CHECKPOINT"])
            await OutboxDatabase.RunAsync(connection, transaction: null, sql);
    }
}
