using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>All that the log and the target know of one task, in order.</summary>
internal sealed class TaskChronicle(TaskId id, int story)
{
    public TaskId Id => id;

    public int Story => story;

    public List<LogEvent> Log { get; } = [];

    /// <summary>One event for each command. <see cref="Log"/> has one for each result in a command.</summary>
    public List<LogEvent> Changes => [.. Log.DistinctBy(static happened => happened.After?.Revision)];

    public List<TargetCall> Calls { get; } = [];

    public LogEvent Created => Log[0];

    /// <summary>When it was deleted or swept; long.MaxValue where it was not.</summary>
    public long GoneMs => Log[^1].After is null ? Log[^1].AtMs : long.MaxValue;

    public TaskDefinition FirstDefinition { get; private set; } = new();

    /// <summary>Whether it ever had the format @after.</summary>
    public bool WasFollower { get; private set; }

    /// <summary>The queues that it was ever in.</summary>
    public HashSet<string> Queues { get; } = [];

    /// <summary>Where the log granted an attempt.</summary>
    public Dictionary<(long Run, int Attempt), (LogEvent By, OpenRun Run)> Grants { get; } = [];

    /// <summary>
    /// Runs that a wrong clock started early, and that the task had forgotten when their time really came. They are
    /// sent again with the same id, as docs/promises/guarantees.md says.
    /// </summary>
    public HashSet<long> Rewound { get; } = [];

    public void Add(LogEvent happened)
    {
        if (Log.Count == 0)
            FirstDefinition = DefinitionOf(happened.After!);
        if (happened is { Kind: LogKind.Create or LogKind.Update, After: { } defined })
        {
            var definition = DefinitionOf(defined);
            WasFollower |= SeenTask.NameIn(definition.Format) is not null;
            Queues.Add(definition.Queue);
        }

        Log.Add(happened);
        foreach (var run in happened.Granted())
        {
            if (Grants.TryGetValue((run.Sequence, run.Attempt), out var earlier)
                && earlier.By.AtMs < earlier.Run.ScheduledMs
                && happened.Before is { } before
                && TaskRunsView.WithoutFailureLog(before).FindRun(run.Sequence) is null)
                Rewound.Add(run.Sequence);
            Grants[(run.Sequence, run.Attempt)] = (happened, run);
        }
    }

    public bool WasCancelled(long run) =>
        Log.Exists(happened => happened.Kind == LogKind.Cancel && happened.Before?.Runs.Find(run) is not null);

    public bool WasRequeued(TargetCall call) => Log.Exists(happened =>
        happened.IsRequeued && (happened.Recorded.Run, happened.Recorded.Attempt) == (call.Run, call.Attempt));

    public static TaskDefinition DefinitionOf(TaskRecord record) => EncodedDefinition.Decode(record.DefinitionBytes);
}
