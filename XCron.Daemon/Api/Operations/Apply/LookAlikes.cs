using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Apply;

/// <summary>
/// Finds the renames that an apply does not state. If a set loses one task and gains one that sends the same request at
/// the same times, both are the same job. As two tasks, they would do each night twice, with different run ids.
/// If only the request is the same, or the lost task is paused, xcron cannot know that, and refuses the gained task.
/// </summary>
/// <param name="renames">Knows the stated renames, and gets those that are found.</param>
/// <param name="prunes">Whether the apply deletes the tasks that the set loses.</param>
/// <param name="nowMs">The time from which a start_at or end_at such as "+1h" counts in the gained tasks.</param>
internal sealed class LookAlikes(Renames renames, bool prunes, long nowMs)
{
    private const int MaxNamed = 5;

    /// <summary>Returns the gained tasks that are renamed tasks, or that are refused because they may be.</summary>
    public List<Match> Find(List<Gained> gained)
    {
        var lost = renames.Lost.ToLookup(KeyOf);
        var names = gained.Select(static task => task.Definition.Name).ToHashSet();
        var followers = gained.ToLookup(PredecessorOf);

        // "@after charge" is the same schedule as "@after pay" if pay is renamed. So predecessors are decided first.
        List<Match> matches = [];
        var level = gained.FindAll(task => !names.Contains(PredecessorOf(task)));
        while (level.Count > 0)
        {
            foreach (var alike in level.GroupBy(KeyWithOldNames))
                matches.AddRange(Pair([.. alike], [.. lost[alike.Key]]));
            level = [.. level.SelectMany(task => followers[task.Definition.Name])];
        }

        // All renames are known by now, so a task that is still lost is not renamed to another item.
        var doubtful = renames.Lost.Where(task => IsPaused(task) || (!prunes && RunsByItself(task)))
            .ToLookup(static task => KeyOf(task).Request);
        var renamed = matches.Select(static match => match.Index).ToHashSet();
        foreach (var task in gained.Where(task => !renamed.Contains(task.Index)))
        {
            var request = KeyOf(task.Definition).Request;
            if (doubtful.Contains(request))
                matches.Add(new(task.Index, Renamed: null, RefusalOf(doubtful[request])));
        }

        return matches;
    }

    /// <summary>
    /// A renamed task stays paused, and a new one runs. So a wrong guess would either undo a pause, or keep a new job
    /// from ever running.
    /// </summary>
    private static ApiError RefusalOf(IEnumerable<TaskRecord> lost)
    {
        var names = lost.Take(MaxNamed).Select(static task => task.Definition.Name).ToList();
        var text = lost.FirstOrDefault(IsPaused) is { } paused
            ? ApplyRefusals.MayRenamePaused(paused.Definition.Name)
            : ApplyRefusals.BothWouldRun(string.Join(", ", names), names[0]);
        return new ApiError(ApiCode.Conflict, text, ApiReason.RenameUnclear);
    }

    private static string PredecessorOf(Gained task) => ScheduleParser.ReadAfter(task.Definition.Format)?.Name ?? "";

    private static Key KeyOf(TaskRecord task) => KeyOf(EncodedDefinition.Decode(task.DefinitionBytes));

    private static Key KeyOf(TaskDefinition task)
    {
        var after = ScheduleParser.ReadAfter(task.Format);
        var headers = task.Headers.Select(static header => $"{header.Name.ToLowerInvariant()}:{header.Value}");
        var body = TaskItem.TokensOf(task.Body.IsEmpty ? "{}"u8 : task.Body.Span);
        return new(
            after, after is null ? task.Format : "", task.Calendar, task.WorkingDays, task.MaxRuns,
            new Request(task.Method, task.Url, string.Join('\n', headers), body));
    }

    private static bool IsPaused(TaskRecord task) => task.Phase == TaskPhase.Paused;

    private static bool RunsByItself(TaskRecord task) => !task.IsFinished && !task.Definition.IsManual;

    private Key KeyWithOldNames(Gained task)
    {
        var key = KeyOf(task.Definition);
        return key.After is { } after ? key with { After = after with { Name = renames.OldNameOf(after.Name) } } : key;
    }

    /// <summary>Finds the renames among tasks with one key: the pairs in which neither has another match.</summary>
    private List<Match> Pair(Gained[] gained, TaskRecord[] lost)
    {
        List<Match> matches = [];
        var spec = Array.ConvertAll(lost, static task => task.Definition.Spec);
        foreach (var task in gained)
        {
            int[] alike = [.. Enumerable.Range(0, lost.Length).Where(index => IsAlike(task, index)).Take(2)];
            if (alike is not [var only] || IsPaused(lost[only]))
                continue;
            if (!Array.Exists(gained, other => other != task && IsAlike(other, only)))
            {
                renames.Add(lost[only], task.Definition.Name);
                matches.Add(new(task.Index, lost[only], Error: null));
            }
        }

        return matches;

        bool IsAlike(Gained task, int index) => HasSameSpec(task, spec[index], nowMs - lost[index].CreateTimeMs);
    }

    /// <summary>Compares the parts of the schedule that one request can store in different ways.</summary>
    /// <param name="laterMs">How much later a start or end such as "+1h" is in the gained task.</param>
    private static bool HasSameSpec(Gained task, in ScheduleSpec stored, long laterMs)
    {
        var declared = task.Definition;
        return (!task.NamesZone || declared.Timezone == stored.Timezone)
            && IsSame(declared.StartAtMs, stored.StartAtMs) && IsSame(declared.EndAtMs, stored.EndAtMs);

        bool IsSame(long declaredMs, long storedMs) => declaredMs == storedMs || declaredMs - storedMs == laterMs;
    }

    /// <summary>An item of the request whose name has no task.</summary>
    /// <param name="Index">Identifies the item for the caller.</param>
    /// <param name="Definition">As it would be stored.</param>
    /// <param name="NamesZone">Whether the item has <see cref="TaskFields.Timezone"/>.</param>
    internal sealed record Gained(int Index, TaskDefinition Definition, bool NamesZone);

    /// <summary>The task that an item renames, or else why the item is refused.</summary>
    internal sealed record Match(int Index, TaskRecord? Renamed, ApiError? Error);

    /// <summary>When a task runs and what it sends.</summary>
    private sealed record Key(
        AfterSchedule? After, string Format, string Calendar, long WorkingDays, long MaxRuns, Request Request);

    /// <summary>What a task sends. Options that only judge the response, such as the timeout, are left out.</summary>
    private sealed record Request(string Method, string Url, string Headers, string Body);
}
