using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.State.Machine;

/// <summary>
/// Checks the invariants of the state after each command, in tests and simulations. As an observer, it collects the
/// tasks that the command has changed, and checks only these. Only the applier's thread may use it.
/// </summary>
internal sealed class StateInvariants : IStateObserver
{
    /// <summary>
    /// About how many elements one check may visit for each command, on average. At most this many changed tasks are
    /// checked, and a larger collection is checked only after some commands (<see cref="IsTimeToCheck"/>).
    /// </summary>
    private const int MaxSteps = 64;

    private readonly Dictionary<TaskId, TaskRecord?> _changed = [];
    private long _commands;
    private object? _checkedJournal;

    /// <summary>Applies to the states that are created afterwards. A server never sets it.</summary>
    public static bool AreChecked { get; set; }

    public void TaskChanged(TaskId id, TaskRecord? record)
    {
        if (_changed.Count < MaxSteps || _changed.ContainsKey(id))
            _changed[id] = record;
    }

    /// <exception cref="InvalidOperationException">An invariant is broken.</exception>
    public void Check(StateTables tables)
    {
        _commands++;
        foreach (var (id, task) in _changed)
        {
            Require(tables.Tasks.IsSoundAt(id), "the index and the cache of a shard agree with its pages", id);
            if (task is null)
                continue;
            var name = task.Definition.Utf8Name;
            Require(name.IsEmpty || tables.Names.Find(name) == id, "a task is found by its name", id);
            CheckRuns(task);
            CheckLinks(task, tables);
            foreach (var needers in task.Definition.Needs.Select(tables.Needs.Of))
                Require(needers.Contains(id), "a task is listed under each name that it needs", id);
            if (task.Ledger is { Debts: var debts } && IsTimeToCheck(debts.Length))
            {
                var times = debts.Select(static debt => debt.ScheduledMs);
                Require(AreRising(times), "debts are sorted, each time once", id);
            }
        }

        _changed.Clear();
        if (!tables.Needs.IsEmpty && IsTimeToCheck(tables.Tasks.Count))
            CheckNeeds(tables);
        if (IsTimeToCheck(tables.Alerts.Incidents.All.Count))
            Require(tables.Alerts.Incidents.IsSound(), "incidents are found by their keys, and end when all were told");

        // The list of entries is immutable, so the same list needs no second check.
        var journal = tables.Journal.Entries;
        if (!ReferenceEquals(journal, _checkedJournal) && IsTimeToCheck(journal.Count))
        {
            Require(AreRising(journal.Select(static entry => entry.Order)), "the journal is sorted, each order once");
            _checkedJournal = journal;
        }
    }

    private static void CheckNeeds(StateTables tables)
    {
        foreach (var name in tables.Needs.Names())
        {
            // A name that is listed without any task is wrong too. It fails the check as an empty list of needs.
            var needs = tables.Needs.Of(name).Select(id => tables.Find(id)?.Definition.Needs ?? []);
            Require(
                needs.DefaultIfEmpty([]).All(names => names.Contains(name)),
                "a name is listed only with the tasks that need it");
        }
    }

    private static bool AreRising(IEnumerable<long> numbers)
    {
        var last = long.MinValue;
        foreach (var number in numbers)
        {
            if (number <= last)
                return false;
            last = number;
        }

        return true;
    }

    private static void Require(bool holds, string what, TaskId task = default)
    {
        if (!holds)
            throw new InvalidOperationException($"Broken invariant{(task == default ? "" : $" of {task}")}: {what}.");
    }

    /// <summary>A collection of 640 elements is checked after every 11th command.</summary>
    private bool IsTimeToCheck(int count) => _commands % (1 + (count / MaxSteps)) == 0;

    private void CheckRuns(TaskRecord task)
    {
        var runs = task.Runs;
        for (var i = 0; i < runs.Count; i++)
        {
            Require(!runs[i].IsHeld || task.Phase == TaskPhase.Paused, "only a paused task holds a run", task.Id);
            Require(runs[i].Sequence <= task.RunSequence, "a task knows the highest number of its runs", task.Id);
            for (var other = 0; other < i; other++)
                Require(runs[other].Sequence != runs[i].Sequence, "open runs have different numbers", task.Id);
        }

        if (task.History is not { Earlier.IsEmpty: false } history)
            return;

        // A history with fewer bytes than the limit of runs is not decoded, so it is cheap enough to check always.
        var bytes = history.Earlier.Length;
        if (bytes < RunHistory.MaxKept || IsTimeToCheck(bytes))
            Require(history.IsSound, "a history with earlier runs has a last one, and a limit", task.Id);
    }

    private void CheckLinks(TaskRecord task, StateTables tables)
    {
        if (task.IsFollower)
        {
            var isLinked = Find(task.Predecessor, tables) is { } predecessor && AreLinked(predecessor, task);
            Require(isLinked != tables.Unlinked.Contains(task), "a follower is either linked or unlinked", task.Id);
        }

        if (task.Followers.IsEmpty || !IsTimeToCheck(task.Followers.Length))
            return;
        Require(AreRising(task.Followers.Select(static id => id.Value)), "followers are sorted, each once", task.Id);
        foreach (var id in task.Followers)
            Require(Find(id, tables) is { } follower && AreLinked(task, follower), "its followers name it", task.Id);

        static bool AreLinked(TaskRecord first, TaskRecord next) =>
            next.Predecessor == first.Id && first.HasFollower(next.Id)
            && next.Definition.After?.Name == first.Definition.Name;
    }

    private TaskRecord? Find(TaskId id, StateTables tables) => _changed.GetValueOrDefault(id) ?? tables.Find(id);
}
