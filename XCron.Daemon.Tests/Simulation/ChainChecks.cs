using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Whether each follower got one run for each end of its predecessor that concerns it, and no other. The predecessor is
/// the task that has the name in the follower's format at that moment, whatever the links say.
/// </summary>
internal sealed class ChainChecks(History history, Action<string> wrong)
{
    /// <summary>The tasks that are followers at the current place in the log.</summary>
    private readonly Dictionary<TaskId, Follower> _current = [];

    /// <summary>How many runs of followers were opened.</summary>
    public int Followed { get; private set; }

    public void Check(IEnumerable<TaskChronicle> tasks)
    {
        var followers = tasks.Where(static task => task.WasFollower)
            .ToDictionary(static task => task.Id, static task => new Follower(task));
        foreach (var happened in history.Log)
        {
            if (followers.GetValueOrDefault(happened.Task) is { } follower)
                Track(follower, happened);
            if (happened is { Before: not null, After: not null })
                PassOn(happened);
        }

        foreach (var follower in followers.Values)
            Compare(follower);
    }

    private static string[] WordsOf(TaskRecord? task) =>
        task is null ? [] : TaskChronicle.DefinitionOf(task).Format.Split(' ');

    private static IEnumerable<RunView> NewRuns(LogEvent happened)
    {
        var known = RunsOf(happened.Before).Select(static run => run.Sequence).ToHashSet();
        return RunsOf(happened.After).Where(run => run.Sequence != 0 && !known.Contains(run.Sequence));

        static List<RunView> RunsOf(TaskRecord? task) => task is null ? [] : new RecordRunsView(task).Runs;
    }

    private static bool IsFollowing(LogEvent happened) =>
        happened.Kind != LogKind.Run && WordsOf(happened.Before) is ["@after", ..];

    /// <summary>Includes a run that a late report has turned into a success.</summary>
    private static IEnumerable<FinishedRun> Ended(LogEvent happened) =>
        Equals(happened.Before?.History, happened.After?.History) ? [] : HistoryOf(happened.After).ExceptBy(
            HistoryOf(happened.Before).Select(static run => (run.Sequence, run.Status)),
            static run => (run.Sequence, run.Status));

    private static List<FinishedRun> HistoryOf(TaskRecord? task) => task?.History?.ToList() ?? [];

    private void Track(Follower follower, LogEvent happened)
    {
        // Those that it was imported with, or had by a schedule of its own.
        if (happened.Kind != LogKind.Run && !IsFollowing(happened))
            follower.OwnTimes.UnionWith(NewRuns(happened).Select(static run => run.ScheduledMs));
        follower.Format = WordsOf(happened.After);
        if (follower.Format is ["@after", ..])
            _current[happened.Task] = follower;
        else
            _current.Remove(happened.Task);
    }

    private void PassOn(LogEvent happened)
    {
        var name = happened.After!.Definition.Name;
        FinishedRun[]? ended = null;
        foreach (var follower in _current.Values.Where(follower => follower.Format[1] == name))
        {
            foreach (var run in ended ??= [.. Ended(happened)])
                follower.Hear(happened.Task, run);
        }
    }

    private void Compare(Follower follower)
    {
        var task = follower.Task;
        var opened = task.Changes.Where(IsFollowing).SelectMany(NewRuns)
            .ToLookup(static run => run.ScheduledMs, static run => run.Sequence);
        foreach (var timeMs in follower.Owed.Keys.Union(opened.Select(static runs => runs.Key)))
        {
            var (runs, must) = (opened[timeMs].ToArray(), follower.Owed.GetValueOrDefault(timeMs));
            Followed += runs.Length;

            // An export has no history, so its task cannot tell whether it has had a run for this time.
            var mayRepeat = follower.OwnTimes.Contains(timeMs) || task.Created.After!.RunCount > 0;
            if (runs.Length != must)
                wrong($"follower {task.Id} has {runs.Length} runs for {timeMs}; must have {must}");
            else if ((runs[0] != timeMs && !mayRepeat) || runs.Distinct().Count() != runs.Length)
                wrong($"follower {task.Id} has the run ids {string.Join(", ", runs)} for {timeMs}");
        }
    }

    private sealed class Follower(TaskChronicle task)
    {
        private readonly HashSet<(TaskId Predecessor, long Run)> _heard = [];

        public TaskChronicle Task => task;

        /// <summary>The words of its current format.</summary>
        public string[] Format { get; set; } = [];

        /// <summary>The scheduled times of the runs that no predecessor has opened.</summary>
        public HashSet<long> OwnTimes { get; } = [];

        /// <summary>How many runs its predecessors must have opened for each scheduled time.</summary>
        public Dictionary<long, int> Owed { get; } = [];

        public void Hear(TaskId predecessor, FinishedRun run)
        {
            var isOwed = Format[^1] switch
            {
                "fails" => run.Status == RunStatus.Failed && _heard.Add((predecessor, run.Sequence)),
                "ends" => run.Status is RunStatus.Ok or RunStatus.Failed && _heard.Add((predecessor, run.Sequence)),
                _ => run.Status == RunStatus.Ok && !OwnTimes.Contains(run.ScheduledMs)
                    && !Owed.ContainsKey(run.ScheduledMs),
            };
            if (isOwed)
                Owed[run.ScheduledMs] = Owed.GetValueOrDefault(run.ScheduledMs) + 1;
        }
    }
}
