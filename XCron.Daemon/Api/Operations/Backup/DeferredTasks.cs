using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.RegularExpressions;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Keeps the tasks of an import that must not start before other tasks are there. When the file has ended,
/// <see cref="FileImport"/> gets them in an order that is safe wherever the import is interrupted: see
/// <see cref="Rank"/>. Within a chain, a task is written after its followers, so that no run ends without them. For
/// example, "report" runs after "pay", and Monday's "pay" is overdue. If "pay" were written first, it could succeed
/// before "report" exists, and Monday would get no report.
/// </summary>
/// <remarks>
/// A unit is a group of tasks that are linked by <c>@after</c> or by the option <c>needs</c>. It is a replacing unit if
/// one of its tasks replaces a task of the cluster. A slot is one of a queue's max_concurrent. The deferred tasks are
/// about to be stored, so they count as task memory.
/// </remarks>
internal sealed partial class DeferredTasks(
    StateAccess state, MemoryBudget budget, IImportSink sink, ChainImport chains) : IDisposable
{
    /// <summary>The memory of one element in the lists of this class, which double when they are full.</summary>
    private const int EntryBytes = 128;

    /// <summary>
    /// Stands for a refused line among the followers of a task, so that the log refuses that task too. No task has this
    /// id.
    /// </summary>
    private const long RefusedId = 0;

    /// <summary>Stands for a predecessor that does not exist. Its follower joins the task that gets the name.</summary>
    private const long AbsentId = long.MaxValue;

    private static readonly ApiError Cycle = new(ApiCode.BadExpression, ImportRefusals.Cycle);

    private static readonly List<int> NoFollowers = [];

    private readonly MemoryReservation _memory = new(budget);
    private readonly List<Entry> _entries = [];

    // By the name of a predecessor: the indexes of its followers in _entries.
    private readonly Dictionary<string, List<int>> _followers = new(StringComparer.Ordinal);

    // The names of the tasks that have a follower whose line was refused.
    private readonly HashSet<string> _withRefusedFollower = new(StringComparer.Ordinal);

    // Whether a refused line had no readable format. Its task may then be the follower of any other task.
    private bool _hasUnreadableTask;

    /// <summary>
    /// The groups in which tasks are written, first to last. A follower precedes its predecessor in any case.
    /// </summary>
    private enum Rank
    {
        /// <summary>
        /// The task is in a replacing unit, which is paused and written in one piece. These units come first, so that
        /// no task mistakes a task that is about to be replaced for the task that it needs.
        /// </summary>
        Replacing,

        /// <summary>
        /// The task has a long job that holds a slot of a queue, or runs after such a task. It needs no slot itself. It
        /// comes early, so that no other task takes the slot of the job.
        /// </summary>
        SlotHolder,

        /// <summary>
        /// The task needs a slot, but runs after a task whose job holds a slot, and so must be written before that
        /// task.
        /// </summary>
        FollowerOfSlotHolder,

        Other,

        /// <summary>
        /// The task is finished and watched. It comes last, because it could be removed before a task that needs it is
        /// there.
        /// </summary>
        Expiring,
    }

    private IEnumerable<int> Indexes => Enumerable.Range(0, _entries.Count);

    /// <summary>
    /// Keeps a task if it has to wait for the end of the file, and returns whether it has done so. After false without
    /// an error, the caller writes the task at once. Either it need not wait, or its id is taken, and the log will only
    /// report that.
    /// </summary>
    /// <param name="error">Set if there is no memory to keep the task. The result is then false.</param>
    public bool TryDefer(LineContent content, long line, out ApiError? error)
    {
        error = null;
        var task = content.Item!.Task;
        var isInChain = content.IsInChain;
        var holdsSlot = task.OpenRun is not null && RestoredTask.QueuesOfJobs(task).Any();
        var needsSlot = !holdsSlot && RestoredTask.HasWork(task)
            && sink.Queues.Of(task.Definition.Span) is { Limits.MaxConcurrent: > 0 };
        var isExpiring = task is { Ledger: not null, ExpireAtMs: not 0 };
        var replaces = chains.FindReplaced(task) is not null;
        var importReplaces = chains.MayReplace;

        // A later line may link this task to a replacing unit, if the task needs others, or is watched and so can be
        // needed.
        var mayBeLinkedByNeeds = importReplaces && (task.Ledger is not null || task.Definition.View.Needs.Length > 0);
        var mustWait = isInChain || needsSlot || isExpiring || replaces || mayBeLinkedByNeeds;
        if (!mustWait)
            return false;

        // A line whose id is taken changes nothing, so it need not wait. In a chain it still gets an entry without a
        // record, because it links the tasks before and after it.
        var existing = sink.Find(new TaskId(task.TaskId));
        var isNew = existing is null;
        if (!isNew && !isInChain)
            return false;

        EncodedDefinition definition = task.Definition;
        var mayBeInUnit = mayBeLinkedByNeeds || (importReplaces && isInChain);
        var entry = new Entry(task.TaskId, line, isNew ? task.ToByteArray() : null, holdsSlot, needsSlot)
        {
            Name = isInChain ? definition.Name : null,
            HasFollowers = content.HasFollowers,
            IsExpiring = isExpiring,
            Replaces = replaces && isNew,
            NameInUnit = mayBeInUnit ? definition.Name : "",
            Needs = mayBeInUnit ? [.. definition.Needs] : [],

            // Somebody may have taken the task out of its chain since the file was written.
            After = (IsSameTask(existing, task) ? existing.Definition : definition).After?.Name,
        };
        error = Reserve(entry.Bytes);
        if (error is not null)
            return false;

        Add(entry);
        return isNew;
    }

    /// <summary>
    /// Remembers which task lacks a follower because this line was refused. The line may be damaged JSON, so the format
    /// is searched as text.
    /// </summary>
    public void NoteRefused(LineReader.Line line)
    {
        var text = Encoding.UTF8.GetString(line.Bytes.Span).Replace("\\/", "/", StringComparison.Ordinal);
        var mayBeTask = line.IsTooLong || text.Contains("\"task_id\"", StringComparison.Ordinal);
        if (mayBeTask && !AnyFormat().IsMatch(text))
            _hasUnreadableTask = true;

        var follower = FollowerFormat().Match(text);
        NoteRefused(follower.Success ? follower.Groups[1].Value : null);
    }

    /// <summary>Remembers that the task of this name lacks a follower. Null if no follower was refused.</summary>
    public void NoteRefused(string? predecessor)
    {
        if (predecessor is not null && Reserve(EntryBytes) is null)
            _withRefusedFollower.Add(predecessor);
    }

    /// <summary>
    /// Links the tasks by their names, and returns them in the order in which they must be written. The memory of a
    /// task is released when it is returned. Call this only once.
    /// </summary>
    /// <param name="isWholeBackup">
    /// A follower whose predecessor such a file lacks was waiting for it when the backup was written, and goes on
    /// waiting. In any other file that is a mistake, and the follower is refused.
    /// </param>
    public IEnumerable<DeferredTask> InOrder(bool isWholeBackup)
    {
        var predecessorIds = FindPredecessors();
        foreach (var name in _followers.Keys.Where(name => isWholeBackup && sink.FindByName(name) is null))
            predecessorIds.TryAdd(name, AbsentId);
        var units = FindReplacingUnits();
        var ranks = RankAll(units);

        // Kahn's algorithm: a task is ready when all its followers are written. Ready tasks are written by rank, then
        // by unit, and then in the order of the file.
        var unwrittenFollowers = _followers.ToDictionary(static pair => pair.Key, static pair => pair.Value.Count);
        var predecessorsByName = Indexes.Where(HasFollowersInFile).ToLookup(index => _entries[index].Name!);
        var ready = new PriorityQueue<int, (Rank Rank, int? Unit, int Index)>(
            Indexes.Where(index => !HasFollowersInFile(index)).Select(index => (index, PriorityOf(index))));

        // A task begins a new log entry if its rank is later than all ranks so far. The tasks of the earlier ranks are
        // then written before it. The first two ranks need no new entry: a replacing unit always has its own, and a
        // slot holder can share one with the tasks that were not deferred, because none of them needs a slot.
        var highestRank = Rank.SlotHolder;
        while (ready.TryDequeue(out var index, out _))
        {
            var entry = _entries[index];

            // An entry without a record exists in the cluster already. It is here only to link its chain.
            if (entry.Record is not null)
            {
                var isLaterRank = ranks[index] > highestRank;
                yield return Take(index, predecessorIds) with { BeginsLogEntry = isLaterRank, Unit = UnitOf(index) };
                if (isLaterRank)
                    highestRank = ranks[index];
            }

            if (entry.After is not { } predecessorName)
                continue;
            unwrittenFollowers[predecessorName]--;
            if (unwrittenFollowers[predecessorName] != 0)
                continue;
            foreach (var predecessor in predecessorsByName[predecessorName])
                ready.Enqueue(predecessor, PriorityOf(predecessor));
        }

        // The tasks that never became ready are in a cycle.
        foreach (var index in Indexes.Where(index => _entries[index].Record is not null))
            yield return Take(index, predecessorIds) with { Error = Cycle };

        bool HasFollowersInFile(int index) => FollowersOf(_entries[index]).Count > 0;
        int? UnitOf(int index) => units.TryGetValue(index, out var unit) ? unit : null;
        (Rank, int?, int) PriorityOf(int index) => (ranks[index], UnitOf(index), index);
    }

    public void Dispose() => _memory.Dispose();

    [GeneratedRegex("""format"\s*:\s*"\s*@after\s+([A-Za-z0-9._:/-]{1,128})["\s]""", RegexOptions.IgnoreCase)]
    private static partial Regex FollowerFormat();

    [GeneratedRegex("""format"\s*:\s*("[^"]*"|[0-9])""")]
    private static partial Regex AnyFormat();

    /// <summary>
    /// Whether the task that has the id of a line is the task of that line, and not another task with the same id.
    /// </summary>
    private static bool IsSameTask([NotNullWhen(true)] TaskRecord? existing, TaskRecordMessage task)
    {
        if (existing is null)
            return false;
        if (existing.CreateTimeMs == task.CreateTimeMs)
            return true;
        var name = existing.Definition.Name;
        return name.Length > 0 && name == task.Definition.View.Name;
    }

    private void Add(Entry entry)
    {
        var index = _entries.Count;
        _entries.Add(entry);
        if (entry.After is { } predecessorName && !_followers.TryAdd(predecessorName, [index]))
            _followers[predecessorName].Add(index);
    }

    private ApiError? Reserve(long bytes)
    {
        // What a dry run has written counts as used, and an import may exceed the limit by SpareBytes.
        var alsoUsedBytes = sink.UncountedBytes - ImportBatch.SpareBytes(budget);
        return _memory.Add(bytes, alsoUsedBytes);
    }

    /// <summary>
    /// Returns the ids of the tasks that have followers, by name. It also gives their entries that name, because a line
    /// written by hand may lack has_followers.
    /// </summary>
    private Dictionary<string, long> FindPredecessors()
    {
        var ids = new Dictionary<string, long>(StringComparer.Ordinal);
        if (_followers.Count == 0 && _withRefusedFollower.Count == 0)
            return ids;

        for (var index = 0; index < _entries.Count; index++)
        {
            var entry = _entries[index];
            var name = entry.Name
                ?? TaskRecordMessage.Parser.ParseFrom(entry.Record).Definition.View.Name;
            if (!_followers.ContainsKey(name) && !_withRefusedFollower.Contains(name))
                continue;
            _entries[index] = entry with { Name = name };
            ids.TryAdd(name, entry.Id);
        }

        return ids;
    }

    /// <summary>
    /// For the index of each task in a replacing unit, returns the number of that unit. The number is the index of the
    /// unit's first task that replaces another.
    /// </summary>
    private Dictionary<int, int> FindReplacingUnits()
    {
        var namesInFile =
            _entries.Select(static entry => entry.NameInUnit).Where(static name => name.Length > 0).ToHashSet();
        var mentionedBy = Indexes.SelectMany(NamesMentionedBy, static (index, name) => (index, name))
            .ToLookup(static link => link.name, static link => link.index);

        // Two tasks are linked if they mention the same name. A depth-first search follows these links.
        var units = new Dictionary<int, int>();
        var visitedNames = new HashSet<string>(StringComparer.Ordinal);
        foreach (var first in Indexes.Where(index => _entries[index].Replaces))
        {
            var pending = new Stack<int>([first]);
            while (pending.TryPop(out var index))
            {
                if (!units.TryAdd(index, first))
                    continue;
                var newNames = NamesMentionedBy(index).Where(visitedNames.Add);
                foreach (var linked in newNames.SelectMany(name => mentionedBy[name]))
                    pending.Push(linked);
            }
        }

        return units;

        IEnumerable<string> NamesMentionedBy(int index)
        {
            var entry = _entries[index];
            string[] names = [entry.NameInUnit, .. entry.Needs, entry.After ?? ""];
            return names.Where(namesInFile.Contains);
        }
    }

    private Rank[] RankAll(Dictionary<int, int> units)
    {
        Rank[] ranks = [.. _entries.Select(static entry => entry.IsExpiring ? Rank.Expiring : Rank.Other)];
        foreach (var index in units.Keys)
            ranks[index] = Rank.Replacing;

        // A task whose job holds a slot comes early, so all tasks that run after it must come early too.
        var pending = new Stack<int>(Indexes.Where(index => _entries[index].HoldsSlot));
        while (pending.TryPop(out var index))
        {
            var isAlreadyEarly = ranks[index] < Rank.Other;
            if (isAlreadyEarly)
                continue;
            ranks[index] = _entries[index].NeedsSlot ? Rank.FollowerOfSlotHolder : Rank.SlotHolder;
            FollowersOf(_entries[index]).ForEach(pending.Push);
        }

        return ranks;
    }

    private List<int> FollowersOf(Entry entry) =>
        entry.Name is null ? NoFollowers : _followers.GetValueOrDefault(entry.Name, NoFollowers);

    /// <summary>
    /// Gives up the record of an entry, and returns it with the ids of its predecessor and its followers.
    /// </summary>
    private DeferredTask Take(int index, Dictionary<string, long> predecessorIds)
    {
        var entry = _entries[index];
        var task = TaskRecordMessage.Parser.ParseFrom(entry.Record);
        if (entry.After is { } after)
        {
            var idInCluster = sink.FindByName(after)?.Id.Value ?? 0;
            task.Predecessor = predecessorIds.GetValueOrDefault(after, idInCluster);
        }

        task.Followers.Add(FollowersOf(entry).Select(follower => _entries[follower].Id));
        var mayHaveUnreadableFollower = entry.HasFollowers && _hasUnreadableTask;
        if (mayHaveUnreadableFollower || _withRefusedFollower.Contains(entry.Name ?? ""))
            task.Followers.Add(RefusedId);

        _entries[index] = entry with { Record = null };
        _memory.Release(entry.Bytes);
        return new DeferredTask(new RestoreItem { Task = task }, entry.Line, IsInChain: entry.Name is not null)
        {
            LacksFollowers = entry.HasFollowers && task.Followers.Count == 0
                && state.Tasks.Unlinked.CountOf(entry.Name!) == 0,
        };
    }

    /// <summary>A task of the file. Its record is null if the task exists already, or has been taken.</summary>
    private readonly record struct Entry(long Id, long Line, byte[]? Record, bool HoldsSlot, bool NeedsSlot)
    {
        /// <summary>Null unless the task is in a chain.</summary>
        public string? Name { get; init; }

        /// <summary>Whether its line has has_followers.</summary>
        public bool HasFollowers { get; init; }

        public bool IsExpiring { get; init; }

        /// <summary>Whether a task of the cluster has its name, and may be replaced.</summary>
        public bool Replaces { get; init; }

        /// <summary>The name of its predecessor, or null.</summary>
        public string? After { get; init; }

        /// <summary>The task's name. Empty if it has none, or cannot be in a replacing unit.</summary>
        public string NameInUnit { get; init; } = "";

        /// <summary>The names that the task needs. Empty if it cannot be in a replacing unit.</summary>
        public string[] Needs { get; init; } = [];

        public int Bytes => (Record?.Length ?? 0) + EntryBytes;
    }
}

/// <summary>A task with its links, and its line in the file.</summary>
internal readonly record struct DeferredTask(RestoreItem Item, long Line, bool IsInChain)
{
    /// <summary>Whether the task is the first of a later rank, and so should begin a new log entry.</summary>
    public bool BeginsLogEntry { get; init; }

    /// <summary>The number of the task's replacing unit, or null. The tasks of a unit come in a row.</summary>
    public int? Unit { get; init; }

    /// <summary>Whether its line says that it has followers, but neither the file nor the cluster has any.</summary>
    public bool LacksFollowers { get; init; }

    /// <summary>Why it cannot be written, or null.</summary>
    public ApiError? Error { get; init; }
}
