using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Writes the <see cref="Journal"/>. A command has an author if a person has asked for it. While such a command is
/// applied, its handlers note here what they have changed, and <see cref="End"/> writes the entries. So no crash can
/// leave a change without its entry. Only for the applier.
/// </summary>
/// <remarks>
/// A call of the API can have many commands. If it changes many tasks, it gets one summary in place of its entries. For
/// example, its first command pauses 15 tasks, and writes 15 entries. Its second command pauses 10 more, and replaces
/// those entries by one summary of 25 tasks. A call can also have both entries and a summary. A bulk call that pauses 3
/// periodic and 5 one-time tasks gets 3 entries, and a summary for the one-time tasks.
/// What the earlier commands have done is read from the journal. So nothing is kept here between two commands, and a
/// node that starts from a snapshot writes the same entries.
/// </remarks>
internal sealed class ChangeRecorder(Journal journal, StateObservers observers)
{
    /// <summary>A call that changes more tasks, or that would have more entries for them, gets one summary.</summary>
    private const int MaxTasks = 20;

    private const int MaxEntries = 3 * MaxTasks;

    /// <summary>If other calls write more entries between two commands of a call, it counts as a new call.</summary>
    private const int MaxSearched = 256;

    private readonly List<Change> _changes = [];
    private readonly ChangeSummary _summary = new();
    private Author? _author;
    private int _taskChanges;
    private long _endedDebts;

    /// <summary>Who pauses, when and why, for a task that this command pauses. Null without an author.</summary>
    public PauseMessage? Pause => _author is not { } author ? null : new PauseMessage
    {
        By = author.By,
        TimeMs = author.TimeMs,
        User = author.IsMemoryShort ? "" : author.User,
        Note = author.IsMemoryShort ? "" : author.Note,
    };

    /// <summary>When the call began; 0 without an author.</summary>
    public long TimeMs => _author?.TimeMs ?? 0;

    public void Begin(LogEntry entry, Author? author)
    {
        _author = author;
        _endedDebts = 0;
        _taskChanges = 0;
        observers.CommandBegins(entry, author);
    }

    /// <summary>
    /// Notes debts that have ended before their change is noted. The next change of a task that is noted counts them.
    /// </summary>
    public void NoteEndedDebts(long count) => _endedDebts += count;

    /// <summary>
    /// Counts the debts that have ended after their change was noted, as at the end of a batch. They go to the last
    /// change of this task, or else to the last change of any task.
    /// </summary>
    public void ChargeEndedDebts(TaskId task)
    {
        var change = _changes.FindLast(change => change.Entry.TaskId == task.Value)
            ?? _changes.FindLast(static change => CanBeSummarized(change.Entry));
        change?.Entry.Debts += _endedDebts;
        _endedDebts = 0;
    }

    /// <param name="action">What was done.</param>
    /// <param name="task">After the change; before it for a delete.</param>
    /// <param name="details">The fields that only this action has.</param>
    public void Note(ChangeAction action, TaskRecord task, ChangeEntry? details = null) =>
        Note(action, task, details, formerDefinition: null);

    /// <summary>
    /// Notes a manual run. The task is the record before the run, and the body is empty unless the run has its own.
    /// </summary>
    public void NoteRun(TaskRecord task, OpenRun run, ByteString body)
    {
        var entry = new ChangeEntry { RunSequence = run.Sequence, ScheduledMs = run.ScheduledMs };
        if (!body.IsEmpty)
            DefinitionChanges.Describe(entry, null, new TaskDefinition { Body = body }.ToByteArray());
        Note(ChangeAction.Run, task, entry);
    }

    /// <summary>The command that records the response has no author, so the entry is written at once.</summary>
    public void NotePauseByService(TaskRecord task)
    {
        if (task.Pause is not { } pause)
            return;
        var entry = new ChangeEntry
        {
            Action = ChangeAction.Pause, TaskId = task.Id.Value, Name = task.Definition.Name,
        };
        Add(entry, new Author { By = pause.By, TimeMs = pause.TimeMs });
    }

    public void NoteUpdate(TaskRecord before, TaskRecord after) =>
        Note(ChangeAction.Update, after, details: null, before.DefinitionBytes);

    /// <summary>
    /// Notes the change of a node, a queue or a calendar. Before is null for a create, and after is null for a delete.
    /// </summary>
    public void Note(ChangeKind kind, string name, ChangeAction action, IMessage? before, IMessage? after)
    {
        if (_author is null)
            return;
        var entry = new ChangeEntry
        {
            Kind = kind,
            Name = name,
            Action = action,
            Before = before?.ToByteString() ?? ByteString.Empty,
            After = after?.ToByteString() ?? ByteString.Empty,
        };
        _changes.Add(new Change(entry, null, null));
    }

    /// <summary>Removes the entries that earlier commands of the call have written.</summary>
    public void Withdraw()
    {
        if (_author is null)
            return;
        foreach (var (stored, _) in FindEarlier(_author))
            journal.Remove(stored);
    }

    /// <summary>Writes what was noted since <see cref="Begin"/>.</summary>
    public void End()
    {
        if (_changes.Count > 0 || !_summary.IsEmpty)
            Write(_author!);
        _changes.Clear();
        _author = null;
        observers.CommandEnded();
    }

    private static bool CanBeSummarized(ChangeEntry entry) =>
        entry.Kind == ChangeKind.Task || entry.Action == ChangeAction.Restore;

    private void Note(ChangeAction action, TaskRecord task, ChangeEntry? details, byte[]? formerDefinition)
    {
        observers.Acted(action, task, details);
        if (_author is null)
            return;

        // One-time tasks are too many for entries of their own. Only a bulk call counts them, in its summary.
        var isOneTime = task.Definition.Type == TaskType.OneShot;
        if (isOneTime && !_author.IsBulk)
            return;

        var name = task.Definition.Name;
        var debts = _endedDebts;
        _endedDebts = 0;
        if (isOneTime)
        {
            _summary.Add(action, name, debts, task.Id.Value, isOneTime: true);
            return;
        }

        // These changes will end up in a summary anyway, so further ones go there at once.
        var hasTooManyEntries = _taskChanges > MaxEntries;
        _taskChanges++;
        if (hasTooManyEntries)
        {
            _summary.Add(action, name, debts, task.Id.Value, isOneTime: false);
            _summary.AddName(name);

            // A search must find a renamed task by its former name too. Without a former definition, this adds nothing.
            _summary.AddName(new EncodedDefinition(formerDefinition).Name);
            return;
        }

        var entry = details ?? new ChangeEntry();
        entry.Action = action;
        entry.TaskId = task.Id.Value;
        entry.Name = name;
        entry.Debts = debts;
        _changes.Add(action switch
        {
            ChangeAction.Create or ChangeAction.Update => new(entry, formerDefinition, task.DefinitionBytes),
            ChangeAction.Delete => new(entry, task.DefinitionBytes, null),
            _ => new(entry, null, null),
        });
    }

    /// <summary>Whether the call, with its earlier commands, is too large for an entry for each change.</summary>
    private bool NeedsSummary(Author author)
    {
        var earlier = FindEarlier(author).Select(static found => found.Entry);
        ChangeEntry[] all = [.. earlier.Concat(_changes.Select(static change => change.Entry)).Where(CanBeSummarized)];
        var tasksInSummaries = _summary.Count + all.Sum(static entry => entry.Count);
        var tasksWithEntries =
            all.Where(static entry => !entry.IsSummary).DistinctBy(static entry => entry.TaskId).Count();
        if (tasksInSummaries + tasksWithEntries > MaxTasks || all.Length > MaxEntries)
            return true;

        // A restore is always a summary. And if an earlier command has put periodic tasks into a summary, which then
        // lists them in Tasks, the rest of the call goes there too.
        return Array.Exists(all, static entry => entry.Action == ChangeAction.Restore || entry.Tasks.Count > 0);
    }

    private void Write(Author author)
    {
        var needsSummary = NeedsSummary(author);
        foreach (var (entry, before, after) in _changes)
        {
            if (needsSummary && CanBeSummarized(entry))
            {
                _summary.Add(entry);

                // This is the former name, if the task was renamed.
                _summary.AddName(new EncodedDefinition(before).Name);
                continue;
            }

            DefinitionChanges.Describe(entry, before, after);
            Add(entry, author);
        }

        if (_summary.IsEmpty)
            return;

        // The earlier entries are looked up again, because the journal may just have dropped one to make room.
        foreach (var (stored, entry) in FindEarlier(author))
        {
            var joinsSummary = entry.IsSummary || (needsSummary && CanBeSummarized(entry));
            if (!joinsSummary)
                continue;
            _summary.Add(entry);
            journal.Remove(stored);
        }

        Add(_summary.Take(hasNames: journal.IsShared), author);
    }

    /// <summary>The entries that earlier commands of the call have written, newest first.</summary>
    private List<(JournalEntry Stored, ChangeEntry Entry)> FindEarlier(Author author)
    {
        var entries = journal.Entries;
        var found = new List<(JournalEntry, ChangeEntry)>();
        for (var index = entries.Count - 1; index >= Math.Max(0, entries.Count - MaxSearched); index--)
        {
            var stored = entries[index];
            if (stored.Call != author.Call)
                continue;
            var entry = stored.Decode();
            if (entry.TimeMs == author.TimeMs)
                found.Add((stored, entry));
        }

        return found;
    }

    private void Add(ChangeEntry entry, Author author)
    {
        entry.TimeMs = author.TimeMs;
        entry.Call = author.Call;
        entry.By = author.By;
        entry.User = author.User;
        entry.Note = author.Note;
        journal.Add(entry);
    }

    /// <summary>The definitions of a task are compared only if the change gets an entry of its own.</summary>
    private sealed record Change(ChangeEntry Entry, byte[]? Before, byte[]? After);
}
