using XCron.Daemon.Node.History;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.History;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Compares the product's history on each machine with the runs that have ended in the log.</summary>
internal sealed class PastRunChecks(SimulationWorld world)
{
    /// <summary>A gap that no node could fill is asked for again after 60 turns.</summary>
    private const int MaxLooks = 70;

    private readonly List<(Position At, long Task, long Run)> _ended = [];
    private Position _seen;

    public IStateObserver NewWitness() => new Witness(this);

    public IEnumerable<string> Judge(SimulationTurns turns)
    {
        var (until, looks) = (_seen, 0);
        while (looks++ < MaxLooks && world.Machines.Any(machine => FindGaps(machine, until).Any()))
            turns.GoOn((long)world.Timeouts.Look.TotalMilliseconds);

        // Only a machine that was lost, or a disk that was full, can take rows with it.
        var mayLose = world.Outcomes.ContainsKey("renewed") || world.Outcomes.ContainsKey("removed")
            || world.Machines.Any(static machine => machine.HistoryStore.HasFailed);
        foreach (var machine in world.Machines)
        {
            var spans = CoverageOf(machine).Spans;
            var expected = _ended.Where(one => spans.Any(span => span.After < one.At && one.At <= span.Until));
            var rows = machine.HistoryStore.Rows.Where(static row => row.Status < HistoryStatus.Deleted);
            if (!rows.Select(static row => (row.Entry, row.TaskId, row.Run))
                .SequenceEqual(expected.Select(static one => (one.At.Entry, one.Task, one.Run))))
                yield return $"the history of {machine.Address} has other runs than the log";
            foreach (var gap in FindGaps(machine, until).Where(gap => !mayLose || world.Machines.Any(
                other => CoverageOf(other).Spans.Any(span => span.Within(gap) is not null))))
                yield return $"the history of {machine.Address} lacks {gap}. {ShowSpans()}";
        }
    }

    private string ShowSpans() => string.Join("; ", world.Machines.Select(static machine => $"{machine.Address} has "
        + string.Join(", ", CoverageOf(machine).Spans.Select(static span => $"{span.After} to {span.Until}"))));

    private static Coverage CoverageOf(SimulatedMachine machine) =>
        new(machine.HistoryStore.List().Select(file => machine.HistoryStore.Open(file.Name)));

    private static IEnumerable<Gap> FindGaps(SimulatedMachine machine, Position until) =>
        CoverageOf(machine).Gaps.Select(static one => one.Gap).Append(new Gap(CoverageOf(machine).Until, until))
            .Where(static gap => gap.After < gap.Until);

    /// <summary>Notes the entries that no process has applied before.</summary>
    private sealed class Witness(PastRunChecks checks) : IStateObserver
    {
        private Position? _new;

        public void CommandBegins(LogEntry entry, Author? author) =>
            _new = Position.EndOf(entry.Term, entry.Index) is var end && end > checks._seen ? checks._seen = end : null;

        public void RunEnded(TaskRecord before, FinishedRun run)
        {
            if (_new is { } end)
                checks._ended.Add((end, before.Id.Value, run.Sequence));
        }
    }
}
