using static XCron.Daemon.Tests.Simulation.Gateways.GatewayPlan;

namespace XCron.Daemon.Tests.Simulation.Gateways.Grid;

/// <summary>
/// What the service of a cell has experienced. The runs that count are those that were due until ten minutes after the
/// trouble. Times count from 01:00.
/// </summary>
internal sealed class GridResult
{
    public const string Header = "task\twork\ttrouble\ttasks\tgateway\tnodes\t"
        + "done\tlost\tskipped\tbeside\tlate_s\tdelay_s\tstarts\tcalls\tlast_call_s\tfirst_calls";

    private const int MaxShownCalls = 10;

    // The first calls of the first task, in seconds: the time of the run, and the start of the call.
    private readonly string _firstCalls;

    public GridResult(GridCell cell, List<GridCall> calls, List<GridWork> work)
    {
        Cell = cell;
        _firstCalls = string.Join(' ', calls.Where(static call => call.Task == 0).Take(MaxShownCalls)
            .Select(static call => FormattableString.Invariant($"{call.DueMs / 1000}@{call.StartMs / 1000.0:0.#}")));
        var untilMs = cell.Task.HasOneRun ? long.MaxValue : cell.TroubleToMs + (10 * MinuteMs);
        var callsOfRuns = calls.Where(call => call.DueMs <= untilMs).GroupBy(static call => (call.Task, call.DueMs))
            .ToList();
        var workOfRuns = work.Where(one => one.DueMs <= untilMs).GroupBy(static one => (one.Task, one.DueMs)).ToList();
        var workOfTasks = work.ToLookup(static one => one.Task);
        var tasks = Enumerable.Range(0, cell.World.Tasks).ToList();

        Done = workOfRuns.Count(static run => run.Any(static one => one.IsDone));
        Lost = callsOfRuns.Count - Done;
        Skipped = Math.Max(0, tasks.Sum(task => TimesOf(task, untilMs)) - callsOfRuns.Count);
        Beside = workOfTasks.Sum(static all =>
            all.Zip(all.Skip(1)).Count(static pair => pair.Second.StartMs < pair.First.EndMs));
        LateMs = tasks.Max(task => LateMsOf(workOfTasks[task]));
        DelayMs = callsOfRuns.Max(static run => run.First().StartMs - run.Key.DueMs as long?) ?? 0;
        Starts = workOfRuns.Max(static run => run.Count() as int?) ?? 0;
        Calls = callsOfRuns.Max(static run => run.Count() as int?) ?? 0;
        LastCallMs = callsOfRuns.Max(static run => run.Last().StartMs - run.Key.DueMs as long?) ?? 0;
    }

    public GridCell Cell { get; }

    /// <summary>The runs whose work was finished.</summary>
    public int Done { get; }

    /// <summary>The runs that xcron has tried, and whose work was never finished.</summary>
    public int Lost { get; }

    /// <summary>The times that xcron has never tried.</summary>
    public int Skipped { get; }

    /// <summary>How often work of a task began while its previous work went on.</summary>
    public int Beside { get; }

    /// <summary>How long after the trouble the last task did its work again. Null if none ever did.</summary>
    public long? LateMs { get; }

    /// <summary>The longest time between a run's time and its first call.</summary>
    public long DelayMs { get; }

    /// <summary>How often the work of one run was started, at most.</summary>
    public int Starts { get; }

    /// <summary>How many calls one run has made, at most.</summary>
    public int Calls { get; }

    /// <summary>The longest time between a run's time and its last call.</summary>
    public long LastCallMs { get; }

    public override string ToString() => string.Join(
        '\t', Cell, Done, Lost, Skipped, Beside, LateMs / 1000, DelayMs / 1000, Starts, Calls, LastCallMs / 1000,
        _firstCalls);

    /// <summary>A task with @delay has no fixed times, so only its first run is certain.</summary>
    private int TimesOf(int task, long untilMs) =>
        Cell.Task.PeriodMs == 0 ? 1 : 1 + (int)((untilMs - GridStory.FirstDueMs(Cell, task)) / Cell.Task.PeriodMs);

    private long? LateMsOf(IEnumerable<GridWork> workOfTask) =>
        workOfTask.FirstOrDefault(one => one.IsDone && (Cell.Task.HasOneRun || one.StartMs >= Cell.TroubleToMs))
            is { } first
            ? Math.Max(0, first.StartMs - Math.Max(Cell.TroubleToMs, first.DueMs))
            : null;
}

/// <summary>A request, or a try to connect.</summary>
internal sealed record GridCall(int Task, long DueMs, long StartMs);
