using XCron.Daemon.Contract;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Whether the links of chains agree with the names in the formats after each change, and xcron reports the followers
/// without a predecessor. Before the cluster version 0.4, an import can leave a chain broken.
/// </summary>
internal sealed class LinkChecks(History history, Action<string> wrong)
{
    private readonly HashSet<TaskId> _imported =
        [.. history.Imports.SelectMany(static import => import.Tasks, static (_, task) => task.Id)];

    private readonly HashSet<TaskId> _seen = [];
    private readonly HashSet<TaskId> _orphans = [];
    private readonly HashSet<TaskId> _linked = [];
    private readonly HashSet<TaskId> _told = [];

    /// <summary>How often what the checks are about has happened.</summary>
    public Dictionary<string, int> Counts { get; } = [];

    public void Check()
    {
        foreach (var census in history.Censuses)
        {
            SeenTask[] created = [.. census.Tasks.Where(task => _seen.Add(task.Id))];
            foreach (var task in census.Tasks)
            {
                CheckFollowers(census, task);
                if (task.After is not null)
                    CheckPredecessor(census, task);
            }

            if (census.Cause == Cause.Import)
                Array.ForEach(created, task => CheckImported(census, task));
        }

        foreach (var (import, tasks, isWhole) in history.Imports)
            CheckResponse(import, tasks, isWhole);
        foreach (var list in history.Operations.Where(static asked => asked.Call == ImportWorkload.ListOrphans))
            CheckList(list);
    }

    private static bool IsInCycle(Census census, SeenTask task)
    {
        var earlier = task;
        for (var steps = 0; steps < census.Tasks.Count && earlier?.After is { } name; steps++)
        {
            if (name == task.Name)
                return true;
            earlier = census.Find(name);
        }

        return false;
    }

    private void CheckFollowers(Census census, SeenTask task)
    {
        foreach (var id in task.Followers)
        {
            if (!census.Tasks.Any(follower => follower.Id == id && follower.After == task.Name))
                Broken(task, $"{task} has the follower {id}, which does not run after it: {census}");
        }
    }

    private void CheckPredecessor(Census census, SeenTask follower)
    {
        var mayWait = _imported.Contains(follower.Id) && !_linked.Contains(follower.Id);
        if (IsInCycle(census, follower))
        {
            Broken(follower, $"{follower} is in a cycle: {census}");
        }
        else if (census.IsLinked(follower))
        {
            if (_linked.Add(follower.Id) && _orphans.Contains(follower.Id))
                Count($"linked by {census.Cause}");
        }
        else if (census.Find(follower.After!) is null)
        {
            if (!mayWait)
                Broken(follower, $"{follower} has lost its predecessor: {census}");
            else if (_orphans.Add(follower.Id))
                Count("orphans");
        }
        else
        {
            Broken(follower, $"{follower} is not linked with {census.Find(follower.After!)}: {census}");
        }
    }

    /// <summary>A follower that was there may have been deleted since.</summary>
    private void CheckImported(Census census, SeenTask task)
    {
        var (import, file, _) = history.Imports.Find(one => Array.Exists(one.Tasks, line => line.Id == task.Id));
        if (import is null)
            return;
        if (Array.Find(file, line => line.After == task.Name && !_seen.Contains(line.Id)) is { } follower)
            wrong($"{task} was imported without its follower {follower.Name}: {census}");
    }

    private void CheckResponse(ClientOperation import, ImportedTask[] tasks, bool isWhole)
    {
        Count(import.IsAcknowledged ? "imported" : import.IsInDoubt ? "imports in doubt" : "imports refused");
        if (isWhole && import.Code is > ApiCode.Ok and < ApiCode.NoLeader)
            wrong($"a file without a mistake was refused: {import}");
        if (import is { IsAcknowledged: true, Body: "" })
        {
            // A backup that is cut off before its first line is also the export of a cluster without tasks.
            if (!import.Data.TryGetProperty("warnings", out var warnings) || !$"{warnings}".Contains("is empty"))
                wrong($"an empty file was acknowledged without a warning: {import}");
            return;
        }

        var there = history.CensusesDuring(import).SelectMany(static census => census.Tasks)
            .Select(static task => task.Id);
        if (import.IsAcknowledged && tasks.ExceptBy(there, static task => task.Id).FirstOrDefault() is { } lost)
            wrong($"acknowledged, and {lost} is not there: {import}");
    }

    private void CheckList(ClientOperation list)
    {
        if (list.Code is null or ApiCode.NoLeader)
            return;
        if (!list.IsAcknowledged)
        {
            wrong($"the followers without a predecessor were not listed: {list}");
            return;
        }

        var listed = list.Data.GetProperty("tasks").EnumerateArray()
            .Select(static task => task.GetProperty("name").GetString()!).ToHashSet();
        Count("listed orphans", listed.Count);
        if (!history.CensusesDuring(list).Any(census =>
            listed.IsSupersetOf(census.Orphans.Select(static task => task.Name))
            && listed.All(name => census.Find(name) is { After: not null } task && !census.IsLinked(task))))
        {
            wrong($"listed as without a predecessor: [{string.Join(", ", listed)}]; must be "
                + $"[{string.Join(", ", history.CensusesDuring(list).Last().Orphans)}]: {list}");
        }
    }

    /// <summary>Once for each task, because it is broken in every later census too.</summary>
    private void Broken(SeenTask task, string what)
    {
        if (_told.Add(task.Id))
            wrong(what);
    }

    private void Count(string what, int times = 1) => Counts[what] = Counts.GetValueOrDefault(what) + times;
}
