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
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Keeps the tasks that must not start before others are there, until the file has ended. A task of a chain is written
/// after its followers, so that no run ends without them. A task that needs a slot of its queue is written after the
/// long jobs that hold one. Units that replace tasks come first, each in one piece, so that no task takes a
/// replaced one for the one that it needs. All this holds wherever the import is interrupted.
/// </summary>
/// <remarks>The tasks are about to be stored, so they count as task memory, and what fits there fits here.</remarks>
internal sealed partial class HeldTasks(
    StateAccess state, MemoryBudget budget, IImportTarget target, ChainImport chains) : IDisposable
{
    /// <summary>An element of the lists here, which double when they are full.</summary>
    private const int EntryBytes = 128;

    /// <summary>Among the followers of a task, it stands for a line that was refused. No task has this id.</summary>
    private const long RefusedId = 0;

    private static readonly ApiError Cycle = new(
        ApiCode.BadExpression, "the task runs after itself, directly or through others; a chain must have no cycle");

    private static readonly List<int> NoFollowers = [];

    private readonly MemoryReservation _memory = new(budget);
    private readonly List<Entry> _entries = [];

    // By the name of a predecessor: the indexes of its followers, and whether another follower was refused.
    private readonly Dictionary<string, List<int>> _followers = new(StringComparer.Ordinal);
    private readonly HashSet<string> _lackFollower = new(StringComparer.Ordinal);

    // Whether a task was refused whose format could not be read, so that it may follow any other.
    private bool _mayAllLackFollower;

    /// <summary>In the order in which tasks are written, as far as chains allow.</summary>
    private enum Rank
    {
        /// <summary>It is in a unit that replaces tasks, and so is paused.</summary>
        Replacing,

        /// <summary>A task whose job holds a slot, and the tasks after it that need none.</summary>
        Holder,

        /// <summary>It needs a slot, but must be written before a holder that it follows.</summary>
        BeforeHolder,

        Other,

        /// <summary>It is finished and watched, and could be removed before a task that needs it is there.</summary>
        Expiring,
    }

    /// <summary>Keeps a task if it has to wait. Returns whether it did, or the error if there is no memory.</summary>
    public bool TryHold(LineContent content, long line, out ApiError? error)
    {
        error = null;
        var task = content.Item!.Task;
        var isInChain = content.IsInChain;
        var holdsSlot = task.OpenRun is not null && RestoredTask.QueuesOfJobs(task).Any();
        var needsSlot = !holdsSlot && RestoredTask.HasWork(task)
            && target.Queues.Of(task.Definition.Span) is { Limits.MaxConcurrent: > 0 };
        var isExpiring = task is { Ledger: not null, ExpireAtMs: not 0 };
        var replaces = chains.FindReplaced(task) is not null;
        var mayBeInUnit =
            chains.Pause is not null && (task.Ledger is not null || task.Definition.View.Needs.Length > 0);
        if (!isInChain && !needsSlot && !isExpiring && !replaces && !mayBeInUnit)
            return false;

        // A line whose id is taken changes nothing, so it need not wait. But its chain goes through it.
        var existing = target.Find(new TaskId(task.TaskId));
        var isNew = existing is null;
        if (!isNew && !isInChain)
            return false;
        EncodedDefinition definition = task.Definition;
        var entry = new Entry(task.TaskId, line, isNew ? task.ToByteArray() : null, holdsSlot, needsSlot)
        {
            Name = isInChain ? definition.Name : null,
            HasFollowers = content.HasFollowers,
            IsExpiring = isExpiring,
            Replaces = replaces && isNew,
            Linked =
                mayBeInUnit || (isInChain && chains.Pause is not null) ? [definition.Name, .. definition.Needs] : [],

            // Somebody may have taken the task out of its chain since the file was written.
            After = (IsSameTask(existing, task) ? existing.Definition : definition).After?.Name,
        };
        if ((error = Reserve(entry.Bytes)) is not null)
            return false;
        if (entry.After is { } after && !_followers.TryAdd(after, [_entries.Count]))
            _followers[after].Add(_entries.Count);
        _entries.Add(entry);
        return isNew;
    }

    /// <summary>The line of a task may be damaged, so this looks for the format of a follower anywhere in it.</summary>
    public void NoteRefused(LineReader.Line line)
    {
        var text = Encoding.UTF8.GetString(line.Bytes.Span).Replace("\\/", "/", StringComparison.Ordinal);
        _mayAllLackFollower |= (line.IsTooLong || text.Contains("\"task_id\"", StringComparison.Ordinal))
            && !AnyFormat().IsMatch(text);
        if (FollowerFormat().Match(text) is { Success: true } found && Reserve(EntryBytes) is null)
            _lackFollower.Add(found.Groups[1].Value);
    }

    /// <summary>
    /// Links the tasks by their names, and returns them in the order in which they must be written. Each frees its
    /// memory. Call this only once.
    /// </summary>
    public IEnumerable<HeldTask> InOrder()
    {
        var ids = FindPredecessors();
        var replacing = FindReplacingUnits();
        var ranks = RankAll(replacing);

        // Kahn's algorithm: a task is ready when all its followers are written. Those of a cycle never are.
        var unwritten = _followers.ToDictionary(static one => one.Key, static one => one.Value.Count);
        var blocked = Enumerable.Range(0, _entries.Count).Where(index => FollowersOf(_entries[index]).Count > 0)
            .ToLookup(index => _entries[index].Name!);
        var ready = new PriorityQueue<int, (Rank, int?, int)>(Enumerable.Range(0, _entries.Count)
            .Where(index => FollowersOf(_entries[index]).Count == 0).Select(index => (index, TurnOf(index))));
        var reached = Rank.Holder;
        while (ready.TryDequeue(out var index, out _))
        {
            var entry = _entries[index];
            if (entry.Record is not null)
            {
                yield return Take(index, ids) with { BeginsGroup = ranks[index] > reached, Chain = ChainOf(index) };
                reached = ranks[index] > reached ? ranks[index] : reached;
            }

            foreach (var next in entry.After is { } after && --unwritten[after] == 0 ? blocked[after] : [])
                ready.Enqueue(next, TurnOf(next));
        }

        foreach (var index in Enumerable.Range(0, _entries.Count).Where(index => _entries[index].Record is not null))
            yield return Take(index, ids) with { Error = Cycle };

        int? ChainOf(int index) => replacing.TryGetValue(index, out var first) ? first : null;
        (Rank, int?, int) TurnOf(int index) => (ranks[index], ChainOf(index), index);
    }

    public void Dispose() => _memory.Dispose();

    [GeneratedRegex("""format"\s*:\s*"\s*@after\s+([A-Za-z0-9._:/-]{1,128})["\s]""", RegexOptions.IgnoreCase)]
    private static partial Regex FollowerFormat();

    [GeneratedRegex("""format"\s*:\s*("[^"]*"|[0-9])""")]
    private static partial Regex AnyFormat();

    private static bool IsSameTask([NotNullWhen(true)] TaskRecord? existing, TaskRecordMessage task) =>
        existing is not null && (existing.CreateTimeMs == task.CreateTimeMs
            || (existing.Definition.Name is not "" and var name
                && name == task.Definition.View.Name));

    private ApiError? Reserve(long bytes) => _memory.Add(bytes, target.UncountedBytes - ImportBatch.SpareBytes(budget));

    /// <summary>The ids of the tasks that have followers. A line written by hand may not say so itself.</summary>
    private Dictionary<string, long> FindPredecessors()
    {
        var ids = new Dictionary<string, long>(StringComparer.Ordinal);
        for (var index = 0; index < _entries.Count && _followers.Count + _lackFollower.Count > 0; index++)
        {
            var entry = _entries[index];
            var name = entry.Name
                ?? TaskRecordMessage.Parser.ParseFrom(entry.Record).Definition.View.Name;
            if (!_followers.ContainsKey(name) && !_lackFollower.Contains(name))
                continue;
            _entries[index] = entry with { Name = name };
            ids.TryAdd(name, entry.Id);
        }

        return ids;
    }

    /// <summary>
    /// A unit is the tasks that chains and needs link. For each task in a unit that replaces any, this has the index of
    /// one task of that unit.
    /// </summary>
    private Dictionary<int, int> FindReplacingUnits()
    {
        var units = new Dictionary<int, int>();
        var inFile = _entries.Where(static entry => entry.Linked is [not "", ..])
            .Select(static entry => entry.Linked[0]).ToHashSet();
        var byName = Enumerable.Range(0, _entries.Count).SelectMany(NamesOf, static (index, name) => (index, name))
            .ToLookup(static link => link.name, static link => link.index);
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (var first in Enumerable.Range(0, _entries.Count).Where(index => _entries[index].Replaces))
        {
            for (var next = new Stack<int>([first]); next.TryPop(out var index);)
            {
                if (!units.TryAdd(index, first))
                    continue;
                foreach (var other in NamesOf(index).Where(seen.Add).SelectMany(name => byName[name]))
                    next.Push(other);
            }
        }

        return units;

        IEnumerable<string> NamesOf(int index) =>
            _entries[index].Linked.Append(_entries[index].After ?? "").Where(inFile.Contains);
    }

    private Rank[] RankAll(Dictionary<int, int> replacing)
    {
        Rank[] ranks = [.. _entries.Select(static entry => entry.IsExpiring ? Rank.Expiring : Rank.Other)];
        foreach (var index in replacing.Keys)
            ranks[index] = Rank.Replacing;
        var unranked = new Stack<int>(Enumerable.Range(0, _entries.Count).Where(index => _entries[index].HoldsSlot));
        while (unranked.TryPop(out var index))
        {
            if (ranks[index] < Rank.Other)
                continue;
            ranks[index] = _entries[index].NeedsSlot ? Rank.BeforeHolder : Rank.Holder;
            FollowersOf(_entries[index]).ForEach(unranked.Push);
        }

        return ranks;
    }

    private List<int> FollowersOf(Entry entry) =>
        (entry.Name is null ? null : _followers.GetValueOrDefault(entry.Name)) ?? NoFollowers;

    private HeldTask Take(int index, Dictionary<string, long> ids)
    {
        var entry = _entries[index];
        var task = TaskRecordMessage.Parser.ParseFrom(entry.Record);
        if (entry.After is { } after)
            task.Predecessor = ids.GetValueOrDefault(after, target.FindByName(after)?.Id.Value ?? 0);
        task.Followers.Add(FollowersOf(entry).Select(follower => _entries[follower].Id));
        if ((entry.HasFollowers && _mayAllLackFollower) || _lackFollower.Contains(entry.Name ?? ""))
            task.Followers.Add(RefusedId);
        _entries[index] = entry with { Record = null };
        _memory.Release(entry.Bytes);
        return new HeldTask(new RestoreItem { Task = task }, entry.Line, IsInChain: entry.Name is not null)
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

        /// <summary>What its line says.</summary>
        public bool HasFollowers { get; init; }

        public bool IsExpiring { get; init; }

        /// <summary>Whether a task of the cluster has its name, and may be replaced.</summary>
        public bool Replaces { get; init; }

        /// <summary>The name of its predecessor, or null.</summary>
        public string? After { get; init; }

        /// <summary>If the import replaces tasks: its own name, and then those that it needs.</summary>
        public string[] Linked { get; init; } = [];

        public int Bytes => (Record?.Length ?? 0) + EntryBytes;
    }
}

/// <summary>A task with its links, and its line in the file.</summary>
internal readonly record struct HeldTask(RestoreItem Item, long Line, bool IsInChain)
{
    /// <summary>Whether it is the first of a later rank, and should begin a log entry.</summary>
    public bool BeginsGroup { get; init; }

    /// <summary>The same for all tasks of a unit that replaces tasks, which come in a row. Otherwise null.</summary>
    public int? Chain { get; init; }

    /// <summary>Whether its line says that it has followers, but neither the file nor the cluster has any.</summary>
    public bool LacksFollowers { get; init; }

    /// <summary>Why it cannot be written, or null.</summary>
    public ApiError? Error { get; init; }
}
