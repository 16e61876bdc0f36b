using XCron.Daemon.Contract;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Node.Problems;

/// <summary>What the finders read: all tasks, or those of one team.</summary>
internal sealed record ProblemScope
{
    private ITaskReader? _allTasks;

    public required ITaskReader Tasks { get; init; }

    public required IRecentRuns Runs { get; init; }

    public required TimeProvider Time { get; init; }

    /// <summary>For times that belong to no task.</summary>
    public required Zone Zone { get; init; }

    public required SlotLimits Slots { get; init; }

    public required TimeSpan FailedRetention { get; init; }

    public ProblemLimits Limits { get; init; } = ProblemLimits.Default;

    /// <summary>A reload can change it.</summary>
    public required Func<TimeSpan> LateAfter { get; init; }

    /// <summary>How many bytes the tasks may use: the lowest limit in the cluster.</summary>
    public required Func<long> MemoryLimitBytes { get; init; }

    /// <summary>The alert address with this hash, without its secrets. Null if this node does not have it.</summary>
    public required Func<ulong, string?> NameOfAddress { get; init; }

    /// <summary>Null for all tasks and the nodes.</summary>
    public NamePrefix? Team { get; private init; }

    public long NowMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    public RunReports Reports => new(Tasks, Team, Zone, NowMs);

    /// <summary>What the open incidents have reported, to any address. It must not be shown to a team.</summary>
    public IEnumerable<Finding> OpenAlerts => (_allTasks ?? Tasks).OpenIncidents
        .Where(static incident => !incident.IsOfTask()).Select(StoredFindings.ToFinding);

    /// <summary>For a search that reads its own tasks.</summary>
    public IncompleteFamilies NewFamilies(ProblemKind kind) =>
        new(Limits, new AlertedTasks((_allTasks ?? Tasks).OpenIncidents.FindingsOf(kind)));

    public ProblemScope For(NamePrefix team)
    {
        var tasks = new GuardedTasks(Tasks, team);
        return this with { Team = team, Tasks = tasks, Runs = new GuardedRuns(Runs, tasks, team), _allTasks = Tasks };
    }

    public bool Shows(TaskId task) => Team is null || Tasks.Find(task) is not null;

    /// <summary>Leaves out the tasks that are gone, or belong to another team.</summary>
    public IEnumerable<TaskRecord> Find(IEnumerable<TaskId> ids) => ids.Select(Tasks.Find).OfType<TaskRecord>();
}
