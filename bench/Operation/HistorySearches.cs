using System.Globalization;
using bench.Harness;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.History;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.History;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace bench.Operation;

/// <summary>Fills a history with the daemon's own classes, without a log or callbacks, and searches it.</summary>
internal static class HistorySearches
{
    private const string Url = "http://shop:8080/orders/cancel";
    private const int RowsInEntry = 50;
    private const int RowsInTurn = 20_000;
    private const int RowsPerFailure = 100_000;

    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    public static async Task RunAsync(int rows)
    {
        var (folder, cluster) = (Directory.CreateTempSubdirectory("xcron-bench-"), Guid.NewGuid());
        var store = new SqliteStore(folder.FullName);
        var executor = new HistoryWriter(
            store, new() { MaxBytes = 1L << 40 }, default, () => cluster, Second, Time, NullLogger.Instance);
        var (name, writing) = (TaskLoad.RandomName(), TimeSpan.Zero);
        for (var row = 0; row < rows; row++)
        {
            Record(executor.Recorder, row, row == 0 ? name : TaskLoad.RandomName());
            if ((row + 1) % RowsInTurn != 0)
                continue;
            var start = Time.GetTimestamp();
            await executor.RunOnceAsync(CancellationToken.None);
            writing += Time.GetElapsedTime(start);
            if (row + 1 == rows / 10 || row + 1 == rows)
                Print($"{row + 1:N0} rows: this process has {Environment.WorkingSet / 1e6:N0} MB");
        }

        var bytes = store.List().Sum(static file => file.Bytes);
        Print($"  {(double)bytes / rows:N0} bytes and {writing.TotalMicroseconds / rows:N1} µs for each row");
        var reader = new HistoryReader(executor, Second, Time);
        await SearchAsync(reader, "the oldest name", new() { Name = name });
        await SearchAsync(reader, "a page of failures", new() { Status = HistoryStatus.Failed });
        await SearchAsync(reader, "a prefix that no name has", new() { NamePrefix = "pay/" });
        await SearchAsync(reader, "a part of the oldest name", new() { Part = name.Split('/')[1] });
        await executor.DisposeAsync();
        folder.Delete(recursive: true);
    }

    private static void Record(HistoryRecorder recorder, int row, string name)
    {
        if (row % RowsInEntry == 0)
            recorder.CommandBegins(new LogEntry(new LogIndex(1 + row), new Term(1), default), null);
        var (nowMs, fails) = (Time.GetUtcNow().ToUnixTimeMilliseconds(), row % RowsPerFailure == 0);
        var definition = new TaskDefinition { Type = TaskType.OneShot, Name = name, Url = Url };
        var task = new TaskRecord
        {
            Id = new TaskId((nowMs << 19) + row),
            CreateTimeMs = nowMs,
            DefinitionBytes = definition.ToByteArray(),
            Revision = 1,
            Phase = TaskPhase.Scheduled,
        };
        recorder.RunEnded(task, new FinishedRun
        {
            Sequence = 1,
            ScheduledMs = nowMs,
            StartMs = nowMs,
            EndMs = nowMs,
            Attempt = 1,
            Status = fails ? RunStatus.Failed : RunStatus.Ok,
            HttpStatus = fails ? 500 : 200,
            NodeId = ulong.MaxValue / 3,
        });
        if ((row + 1) % RowsInEntry == 0)
            recorder.CommandEnded();
    }

    private static async Task SearchAsync(HistoryReader reader, string what, HistoryQuery query)
    {
        const int PageSize = 50;
        var (times, found) = (new List<double>(), 0);
        while (times.Count < 5)
        {
            var start = Time.GetTimestamp();
            found = 0;
            for (Position? next = Position.Last; next is { } until && found < PageSize;)
            {
                var page = await reader.FindAsync(query with { Until = until }, PageSize, CancellationToken.None);
                (found, next) = (found + page!.Rows.Count, page.Next);
            }

            times.Add(Time.GetElapsedTime(start).TotalMilliseconds);
        }

        Print($"  {what}: {found} rows in {times.Median():N0} ms, the first time in {times[0]:N0} ms");
    }

    private static void Print(FormattableString line) => Console.WriteLine(line.ToString(CultureInfo.InvariantCulture));
}
