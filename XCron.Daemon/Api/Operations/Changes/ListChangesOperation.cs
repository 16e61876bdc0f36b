using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Changes;

/// <summary>
/// GET /xcron/listChanges: reads the journal, newest first, and says whether the result is complete. The journal drops
/// old entries. And a call that changes many tasks leaves only one "summary": an entry with the common prefix of the
/// names, a count, and some of the tasks.
/// </summary>
internal sealed class ListChangesOperation(StateAccess state)
    : IQueryOperation<ListChangesOperation.Query, JournalResponse>
{
    /// <summary>A page ends early when its entries are larger than this.</summary>
    private const int MaxPageBytes = 1024 * 1024;

    private const int MaxSearchChars = 256;

    public static readonly FieldTable Parameters = new(
        "",
        [
            TaskKey.IdField with { Doc = "Only changes of this task, which may be deleted." },
            TaskKey.NameField with { Doc = "Only changes of what has or had this name." },
            new("name_prefix", TextKind.Name) { Doc = "Only changes of names that begin with this." },
            new("q", FieldType.Text, FieldRefusals.Characters(MaxSearchChars))
            {
                Doc = "Only changes that have each of these words in a name, the note or the author, in any case.",
            },
            new("by", FieldType.Text, FieldRefusals.Author) { Doc = "Only changes by this key or address." },
            Field.OfTime("since", "Only changes at this time or later."),
            Field.OfTime("until", "Only earlier changes."),
            PageLimit.Field,
            new("cursor", FieldType.Text, FieldRefusals.Cursor),
            ReadConsistency.Parameter,
        ]);

    public ApiError? Read(QueryValues query, out Query request)
    {
        request = new Query { Prefix = query["name_prefix"] ?? "", By = query["by"] };
        if (query["q"] is { Length: 0 or > MaxSearchChars } search)
            return query.Refuse("q", search);
        request.Words = query["q"]?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [];
        if (query["name_prefix"] is { } prefix && !Names.IsName(Encoding.UTF8.GetBytes(prefix)))
            return query.Refuse("name_prefix", prefix);
        if (query["cursor"] is { } cursor
            && !long.TryParse(cursor, NumberStyles.None, CultureInfo.InvariantCulture, out request.BeforeOrder))
            return query.Refuse("cursor", cursor);
        var hasKey = (query["task_id"] ?? query["name"]) is not null;
        return (hasKey ? TaskKey.Read(query["task_id"], query["name"], out request.Key) : null)
            ?? query.ReadTime("since", state.NowMs, ref request.SinceMs)
            ?? query.ReadTime("until", state.NowMs, ref request.UntilMs)
            ?? PageLimit.Read(query, out request.Limit) ?? ReadConsistency.Read(query, out request.Consistency);
    }

    public async ValueTask<ApiResult<JournalResponse>> RunAsync(Query request, ICaller caller)
    {
        if (await request.Consistency.AwaitAsync(state, caller.Aborted) is { } error)
            return error;

        // A query by name also finds entries by the id of the task that has this name now. So it finds the changes
        // under a former name, and the summaries that list the id.
        var task = request.Key == default ? null : request.Key.FindIn(state.Tasks);
        var journal = state.Tasks.Journal;
        var taskId = (task?.Id ?? request.Key.Id).Value;
        var entries = journal.Entries;
        var changes = new List<JournalChange>();
        var bytes = 0;
        var lastOrder = 0L;
        var hasMore = false;

        // The name or prefix that the query is about, and the former names of its task.
        var names = new HashSet<string> { NameOrPrefixOf(request, task) };
        var mayHaveHiddenMatch = false;
        var hasCreate = false;
        foreach (var found in Search(entries, request, taskId))
        {
            if (VisiblePartOf(found, task) is not { } entry || !Matches(entry, request, taskId))
            {
                mayHaveHiddenMatch |= MayHideMatch(found, request, task, names);
                continue;
            }

            // An entry that is not later than the task's create is taken to be that create.
            hasCreate |= entry.TimeMs <= task?.CreateTimeMs;
            if (request.Key != default && entry.FormerName.Length > 0)
                names.Add(entry.FormerName);
            hasMore = changes.Count == request.Limit || bytes > MaxPageBytes;
            if (hasMore)
                break;
            changes.Add(JournalPresenter.Of(entry));
            bytes += entry.CalculateSize();
            lastOrder = entry.Order;
        }

        // If the create of a periodic task is missing, although no filter or page has cut it off, the journal may have
        // dropped it.
        var isWholeResult = !hasMore
            && request is { By: null, Words: [], BeforeOrder: long.MaxValue, UntilMs: long.MaxValue };
        var lacksCreate = isWholeResult && !hasCreate && IsPeriodic(task);

        // The result is complete if the journal has dropped nothing since fromMs. A query by id can ignore the gaps up
        // to the create, unless the create itself is missing: nothing can have happened to the task before it.
        var afterCreateMs = task is not null && request.Key.Name is null && !lacksCreate ? task.CreateTimeMs + 1 : 0;
        var fromMs = Math.Max(request.SinceMs, afterCreateMs);
        return new JournalResponse
        {
            Changes = changes,
            NextCursor = hasMore ? lastOrder.ToString(CultureInfo.InvariantCulture) : null,
            Complete = !mayHaveHiddenMatch && !names.Any(name => journal.MayLack(name, fromMs)),
        };
    }

    /// <summary>Most entries are left out without decoding them.</summary>
    private static IEnumerable<ChangeEntry> Search(ImmutableList<JournalEntry> entries, Query query, long taskId)
    {
        var text = Encoding.UTF8.GetBytes(query.Key.Name ?? query.Prefix);
        for (var index = entries.Count - 1; index >= 0; index--)
        {
            var stored = entries[index];
            if (stored.Order >= query.BeforeOrder)
                continue;

            // An entry without a task id can be a summary, which may include the task.
            var mayMatchId = stored.TaskId == 0 || stored.TaskId == taskId;
            var mayMatch = mayMatchId || (query.Key.Id == default && stored.Encoded.Span.IndexOf(text) >= 0);
            if (!mayMatch)
                continue;

            var entry = stored.Decode();
            var isInPeriod = entry.TimeMs >= query.SinceMs && entry.TimeMs < query.UntilMs;
            if (isInPeriod && (query.By is null || entry.By == query.By))
                yield return entry;
        }
    }

    private static bool Matches(ChangeEntry entry, Query query, long taskId)
    {
        var isOfTask = taskId != 0 && (entry.TaskId == taskId || entry.Tasks.Contains(taskId));
        IList<string> names = entry.IsSummary ? entry.Names : [entry.Name, entry.FormerName];
        var matchesKey = query.Key == default || isOfTask || names.Any(name => name == query.Key.Name);
        var matchesPrefix =
            names.Append(entry.Name).Any(name => name.StartsWith(query.Prefix, StringComparison.Ordinal));
        return matchesKey && matchesPrefix && Array.TrueForAll(query.Words, word =>
            names.Concat([entry.Name, entry.Note, entry.By, entry.User])
                .Any(text => text.Contains(word, StringComparison.OrdinalIgnoreCase)));
    }

    private static bool IsPeriodic(TaskRecord? task) =>
        task is not null && task.Definition.Type == TaskType.Periodic;

    /// <summary>
    /// Whether a summary may be about the task that is asked for, although it does not list that task.
    /// </summary>
    private static bool MayOmitTask(ChangeEntry summary, Query query, TaskRecord? task)
    {
        var omitsTasks = summary.Count > summary.Tasks.Count;

        // The summaries of 0.4 have no names.
        var lacksNames = query.Key.Id == default && summary.Names.Count == 0;
        if (!IsPeriodic(task))
            return omitsTasks || lacksNames;

        // A summary lists the ids of its periodic tasks until it is full, so only a full one can omit this task. But a
        // query by name is also about earlier tasks with that name. A summary without names, from before this task was
        // created, may have one of them under an unknown id.
        var isFull = summary.Tasks.Count == ChangeSummary.MaxRemembered;
        var mayHaveFormerOwnerOfName = lacksNames && summary.Tasks.Count > 0 && summary.TimeMs < task!.CreateTimeMs;
        return (omitsTasks && isFull) || mayHaveFormerOwnerOfName;
    }

    /// <summary>
    /// Whether an entry that does not match is a summary that may still be about a matching task. For example, a
    /// summary of 5,000 deleted orders does not say whether order/17 was among them.
    /// </summary>
    private bool MayHideMatch(ChangeEntry entry, Query query, TaskRecord? task, HashSet<string> names)
    {
        if (!entry.IsSummary)
            return false;

        var mayOmitTask = MayOmitTask(entry, query, task);
        if (mayOmitTask && names.Any(name => name.StartsWith(entry.Name, StringComparison.Ordinal)))
            return true;

        // If the query has the id of a deleted task, the name of that task is unknown. So the prefix of a summary
        // cannot rule it out. A team also does not get the ids in a summary of several teams, and the task may be among
        // them.
        var asksForDeletedId = query.Key.Id != default && task is null;
        if (!asksForDeletedId || VisiblePartOf(entry, task) is null)
            return false;
        return mayOmitTask || !IsVisible(entry);
    }

    /// <summary>
    /// Returns the prefix of all names that the query is about. For a team, that is at least its own prefix.
    /// </summary>
    private string NameOrPrefixOf(Query query, TaskRecord? task)
    {
        var name = query.Key.Name ?? (task is null ? query.Prefix : task.Definition.Name);
        return state.Guard is { Prefix: var own } && !own.Covers(name) ? own.Text : name;
    }

    /// <summary>A team gets its own part of a summary of several teams. Null if it may see nothing.</summary>
    private ChangeEntry? VisiblePartOf(ChangeEntry entry, TaskRecord? task)
    {
        if (IsVisible(entry))
            return entry;

        var own = state.Guard!.Prefix;
        string[] names = [.. entry.Names.Where(own.Covers)];
        if (names.Length == 0)
            return null;

        var part = new ChangeEntry(entry) { Name = own.Text, Count = names.Length, Debts = 0 };
        part.Names.Clear();
        part.Names.Add(names);
        part.Tasks.Clear();
        part.Tasks.Add(entry.Tasks.Where(id => id == task?.Id.Value));
        return part;
    }

    private bool IsVisible(ChangeEntry entry)
    {
        if (state.Guard is not { } guard)
            return true;
        return entry.Kind switch
        {
            ChangeKind.Calendar => true,
            ChangeKind.Node => false,
            _ => guard.Prefix.Covers(entry.Name)
                && (entry.FormerName.Length == 0 || guard.Prefix.Covers(entry.FormerName)),
        };
    }

    internal sealed class Query
    {
        public string[] Words = [];
        public TaskKey Key;
        public string Prefix = "";
        public string? By;
        public long SinceMs;
        public long UntilMs = long.MaxValue;
        public long BeforeOrder = long.MaxValue;
        public int Limit;
        public ReadConsistency Consistency;
    }
}
