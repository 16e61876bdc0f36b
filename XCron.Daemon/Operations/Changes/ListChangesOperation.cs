using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Json;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Operations.Changes;

/// <summary>GET /xcron/listChanges: reads the journal, newest first.</summary>
internal sealed class ListChangesOperation(StateAccess state)
    : IQueryOperation<ListChangesOperation.Query, JournalResponse>
{
    /// <summary>A page ends early when its entries are larger than this.</summary>
    private const int MaxPageBytes = 1024 * 1024;

    public static readonly FieldTable Parameters = new(
        "",
        [
            TaskKey.IdField with { Doc = "Only changes of this task, which may be deleted." },
            TaskKey.NameField with { Doc = "Only changes of what has or had this name." },
            new("name_prefix", FieldType.Text, Names.Expected) { Doc = "Only changes of names that begin with this." },
            new("by", FieldType.Text, "the by of a change") { Doc = "Only changes by this key or address." },
            Field.OfTime("since", "Only changes at this time or later."),
            Field.OfTime("until", "Only earlier changes."),
            PageLimit.Field,
            new("cursor", FieldType.Text, "the next_cursor of the page before"),
            ReadConsistency.Parameter,
        ]);

    public ApiError? Read(QueryValues query, out Query request)
    {
        request = new Query { Prefix = query["name_prefix"] ?? "", By = query["by"] };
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

        // The task that has the name now may have had another one, or may be in a summary.
        var task = request.Key == default ? null : request.Key.FindIn(state.Tasks);
        var (journal, taskId) = (state.Tasks.Journal, (task?.Id ?? request.Key.Id).Value);
        var entries = journal.Entries;
        var (changes, bytes, lastOrder, hasMore) = (new List<JournalChange>(), 0, 0L, false);
        foreach (var entry in Search(entries, request, taskId))
        {
            if (hasMore = changes.Count == request.Limit || bytes > MaxPageBytes)
                break;
            changes.Add(JournalPresenter.Of(entry));
            (bytes, lastOrder) = (bytes + entry.CalculateSize(), entry.Order);
        }

        // Nothing can have happened to a task before its create.
        var fromMs = Math.Max(request.SinceMs, request.Key.Name is null ? (task?.CreateTimeMs + 1) ?? 0 : 0);
        return new JournalResponse
        {
            Changes = changes,
            NextCursor = hasMore ? lastOrder.ToString(CultureInfo.InvariantCulture) : null,
            Complete = state.Tasks.Version.Has(Rule.Journal)
                && (!journal.HasForgotten || (!entries.IsEmpty && entries[0].Decode().TimeMs < fromMs)),
        };
    }

    /// <summary>Most entries are left out without decoding them.</summary>
    private IEnumerable<ChangeEntry> Search(ImmutableList<JournalEntry> entries, Query query, long taskId)
    {
        var text = Encoding.UTF8.GetBytes(query.Key.Name ?? query.Prefix);
        for (var index = entries.Count - 1; index >= 0; index--)
        {
            var stored = entries[index];
            var mayMatch = stored.TaskId == 0 || stored.TaskId == taskId
                || (query.Key.Id == default && stored.Encoded.Span.IndexOf(text) >= 0);
            if (stored.Order < query.BeforeOrder && mayMatch && stored.Decode() is var entry
                && Matches(entry, query, taskId) && IsVisible(entry))
                yield return entry;
        }
    }

    private static bool Matches(ChangeEntry entry, Query query, long taskId)
    {
        var isOfTask = taskId != 0 && (entry.TaskId == taskId || entry.Tasks.Contains(taskId));
        var isOfName = !entry.IsSummary && (entry.Name == query.Key.Name || entry.FormerName == query.Key.Name);
        return (query.Key == default || isOfTask || isOfName)
            && (entry.Name.StartsWith(query.Prefix, StringComparison.Ordinal)
                || entry.FormerName.StartsWith(query.Prefix, StringComparison.Ordinal))
            && (query.By is null || entry.By == query.By)
            && entry.TimeMs >= query.SinceMs && entry.TimeMs < query.UntilMs;
    }

    private bool IsVisible(ChangeEntry entry) => state.Guard is not { Prefix: var prefix }
        || entry.Kind == ChangeKind.Calendar
        || (entry.Kind != ChangeKind.Node && prefix.Covers(entry.Name)
            && (entry.FormerName.Length == 0 || prefix.Covers(entry.FormerName)));

    internal sealed class Query
    {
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
