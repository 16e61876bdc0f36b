using System.Text;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>
/// Warns that the next apply of a set undoes the change of a queue or calendar. The state does not store what a set
/// declares, so there are two clues. The journal shows it if one call has changed both the item and tasks of the set,
/// which only apply does. But the journal drops old entries, and has none for a declaration that changed nothing. So
/// the sets whose tasks use the item are named too, as uncertain. Create one for each request.
/// </summary>
/// <param name="ownSet">The set of an apply, which is not named. Null for a change by hand.</param>
internal sealed class DeclaringSets(StateAccess state, string? ownSet = null)
{
    private const int MaxNamed = 5;

    // Entries without a task are about queues, calendars or nodes, or are summaries.
    private ILookup<string, JournalEntry> EntriesByName => field ??= state.Tasks.Journal.Entries
        .Where(static entry => entry.TaskId == 0).ToLookup(static entry => Encoding.UTF8.GetString(entry.Name));

    private ILookup<long, JournalEntry> EntriesByCall =>
        field ??= state.Tasks.Journal.Entries.ToLookup(static entry => entry.Call);

    private ILookup<string, string> SetsByQueue => field ??= state.Tasks.Sets.All().Select(state.Tasks.Find)
        .OfType<TaskRecord>().ToLookup(static task => Encoding.UTF8.GetString(task.Definition.Queue), SetOf);

    /// <summary>A pause is no such change, because an apply keeps it.</summary>
    public Wording[] OfQueue(string name, QueueLimits? before, QueueLimits after)
    {
        if (before is null || before with { IsPaused = after.IsPaused } == after)
            return [];
        return WarningsOf(ChangeKind.Queue, name, SetsByQueue[name], HadTheseLimits);

        bool HadTheseLimits(ChangeEntry change) =>
            QueueFormat.LimitsOf(QueueMessage.Parser.ParseFrom(change.Before)) with { IsPaused = after.IsPaused }
            == after;
    }

    public Wording[] OfCalendar(CalendarMessage? before, CalendarMessage after)
    {
        if (before is null || before.Equals(after))
            return [];
        var users = state.Tasks.Calendars.TasksOf(after.Name).Select(state.Tasks.Find).OfType<TaskRecord>();
        return WarningsOf(
            ChangeKind.Calendar,
            after.Name,
            users.Select(SetOf),
            change => CalendarMessage.Parser.ParseFrom(change.Before).Equals(after));
    }

    private static string SetOf(TaskRecord task) => Encoding.UTF8.GetString(task.Definition.Set);

    private static bool IsDeclarative(ChangeEntry change) =>
        change.Action is ChangeAction.Create or ChangeAction.Update or ChangeAction.Apply;

    /// <param name="users">The sets of the tasks that use the item.</param>
    /// <param name="isRevert">Whether the request brings back what the item was before a change.</param>
    private Wording[] WarningsOf(
        ChangeKind kind, string name, IEnumerable<string> users, Func<ChangeEntry, bool> isRevert)
    {
        ChangeEntry[] changes =
        [
            .. EntriesByName[name].Select(static entry => entry.Decode())
                .Where(change => change.Kind == kind && IsDeclarative(change)),
        ];
        var word = kind == ChangeKind.Queue ? PlanWarnings.Queue : PlanWarnings.Calendar;
        string[] declaring = [.. Shown(changes.Select(SetThatMade))];
        var warnings = declaring.Select(set => PlanWarnings.DeclaredBy(set, word))
            .Concat(Shown(users).Except(declaring).Select(set => PlanWarnings.MayBeDeclaredBy(set, word)))
            .Take(MaxNamed).ToList();

        // This also finds a change by hand, and that of a set without tasks. An entry from a backup has other values.
        var undoesOthers = ownSet is not null && changes is [.., { Action: ChangeAction.Update, IsJson: false } last]
            && isRevert(last) && SetThatMade(last) != ownSet;
        if (undoesOthers)
            warnings.Add(PlanWarnings.UndoesChange(word, changes[^1].By));
        return [.. warnings];
    }

    /// <summary>A key with a prefix learns no name outside of it.</summary>
    private IEnumerable<string> Shown(IEnumerable<string> sets) => sets.Distinct()
        .Where(set => set.Length > 0 && set != ownSet && (state.Guard is null || state.Guard.Prefix.Covers(set)))
        .Order(StringComparer.Ordinal);

    /// <summary>The present set of a task that the same call has created or updated. Empty if there is none.</summary>
    private string SetThatMade(ChangeEntry change)
    {
        // A backup does not say which entries belong to one call.
        if (change.Call == 0)
            return "";
        var sets =
            from entry in EntriesByCall[change.Call].Select(static stored => stored.Decode())
            where entry.TimeMs == change.TimeMs && entry.Kind == ChangeKind.Task && IsDeclarative(entry)
            from id in entry.Tasks.Append(entry.TaskId)
            let task = id == 0 ? null : state.Tasks.Find(new(id))
            where task is not null
            select SetOf(task);
        return sets.FirstOrDefault("");
    }
}
