using System.Text;
using Google.Protobuf;
using SQLitePCL;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.History;

namespace XCron.Daemon.Node.History;

/// <summary>
/// The table of the rows. Column k is field k of <see cref="HistoryRow"/>. The numbers in n have no holes, and are in
/// the order of the positions.
/// </summary>
internal static class SqliteRows
{
    /// <summary>People query the view, so it is a part of the format.</summary>
    public const string Schema = """
        CREATE TABLE rows (
            n INTEGER PRIMARY KEY, term INTEGER, entry INTEGER, ordinal INTEGER, task_id INTEGER, name TEXT,
            name_hash INTEGER, type INTEGER, run INTEGER, status INTEGER, scheduled_ms INTEGER, started_ms INTEGER,
            ended_ms INTEGER, attempts INTEGER, http_status INTEGER, url TEXT, node INTEGER, queue TEXT, error TEXT,
            message TEXT, worker TEXT, work INTEGER, missed INTEGER, until_ms INTEGER, actor TEXT, actor_user TEXT,
            note TEXT);
        CREATE VIEW history AS SELECT
            name, task_id, task_id || '-' || run AS run_id,
            CASE status WHEN 1 THEN 'ok' WHEN 2 THEN 'failed' WHEN 3 THEN 'skipped' WHEN 4 THEN 'cancelled'
                WHEN 5 THEN 'deleted' WHEN 6 THEN 'dismissed' WHEN 7 THEN 'attempt_failed' END AS status,
            strftime('%Y-%m-%d %H:%M:%f', scheduled_ms / 1000.0, 'unixepoch') AS scheduled_time,
            strftime('%Y-%m-%d %H:%M:%f', started_ms / 1000.0, 'unixepoch') AS start_time,
            strftime('%Y-%m-%d %H:%M:%f', ended_ms / 1000.0, 'unixepoch') AS end_time,
            attempts, http_status, url, queue, error, message, worker, actor, actor_user, note
            FROM rows;
        """;

    /// <summary>Built at once, an index costs a fraction of what it costs row by row.</summary>
    public const string Indexes = $"""
        CREATE INDEX IF NOT EXISTS by_name ON rows (name_hash) WHERE name_hash IS NOT NULL;
        CREATE INDEX IF NOT EXISTS by_task ON rows (task_id);
        CREATE INDEX IF NOT EXISTS by_status ON rows (status) WHERE status > 1;
        CREATE INDEX IF NOT EXISTS by_queue ON rows (queue) WHERE queue IS NOT NULL;
        {SqliteNameOrder.Schema}
        """;

    private const int Fields = HistoryRow.NoteFieldNumber;

    /// <summary>Leaves room for older rows, which a copy adds later.</summary>
    private const long FirstNumber = 1 << 20;

    /// <summary>
    /// Later than any real time. It is a power of two, so several times can be checked at once by OR.
    /// </summary>
    private const ulong MaxTimeMs = 1UL << 48;

    private static readonly string InsertSql =
        $"INSERT INTO rows VALUES (?{Fields + 1}, ?{string.Join(", ?", Enumerable.Range(1, Fields))})";

    /// <summary>The first and the last number. In an empty table, the last is the smaller one.</summary>
    /// <remarks>In an empty table, min(n) is NULL, which is read as 0.</remarks>
    public static (long First, long Last) NumbersIn(SqliteDatabase database) =>
        database.ReadNumbers("SELECT (SELECT min(n) FROM rows), (SELECT max(n) FROM rows)") is [not 0, _] ends
            ? (ends[0], ends[1])
            : (FirstNumber, FirstNumber - 1);

    public static void Insert(SqliteDatabase database, HistoryChunk chunk, bool isOlder)
    {
        var (first, last) = NumbersIn(database);
        var insert = database.Prepare(InsertSql);
        var number = isOlder ? first - chunk.CountRows() : last + 1;
        for (var rows = new WireReader(chunk.Rows.Span); !rows.AtEnd && rows.ReadTag() != 0; number++)
        {
            raw.sqlite3_clear_bindings(insert);
            raw.sqlite3_bind_int64(insert, Fields + 1, number);
            for (var row = new WireReader(rows.ReadBytes()); !row.AtEnd;)
            {
                // A newer node can send fields for which there is no column.
                var tag = row.ReadTag();

                // A tag of Protobuf has the number of its field above three bits for the type.
                if (tag >> 3 > Fields)
                    row.Skip(tag);
                else if ((tag & 7) == WireTag.Varint)
                    raw.sqlite3_bind_int64(insert, (int)(tag >> 3), (long)row.ReadVarint());
                else
                    raw.sqlite3_bind_text(insert, (int)(tag >> 3), row.ReadBytes());
            }

            database.Step(insert);
            raw.sqlite3_reset(insert);
        }
    }

    /// <summary>Returns at least the rows that match, newest first.</summary>
    public static IEnumerable<HistoryRow> Select(SqliteDatabase database, HistoryFile file, HistoryQuery query)
    {
        var (first, last) = NumbersIn(database);
        (string Sql, object[] Values)[] conditions =
        [
            ("n > ?", [query.After <= file.Span.After ? first - 1 : NumberUpTo(database, query.After, first, last)]),
            ("n <= ?", [query.Until >= file.Span.Until ? last : NumberUpTo(database, query.Until, first, last)]),
            .. ConditionsOf(database, file, query),
        ];
        var where = string.Join(" AND ", conditions.Select(static one => one.Sql));
        var select = database.Prepare(
            $"SELECT * FROM rows WHERE {where} ORDER BY n DESC", conditions.SelectMany(static one => one.Values));
        for (byte[]? buffer = null; database.Step(select);)
            yield return RowOf(database, select, buffer ??= new byte[RowBuffer.MaxRowBytes]);
    }

    /// <summary>
    /// The conditions may select too many rows, because the caller checks each with <see cref="HistoryQuery.Matches"/>.
    /// A % or _ in the text of a user is never a wildcard.
    /// </summary>
    private static IEnumerable<(string Sql, object[] Values)> ConditionsOf(
        SqliteDatabase database, HistoryFile file, HistoryQuery query)
    {
        object hash = (long)RowBuffer.HashOf(Encoding.UTF8.GetBytes(query.Name));
        var isOfOneTask = query is not { TaskId: 0, Name: "" };
        if (isOfOneTask)
        {
            yield return query.Name == "" ? ("task_id = ?", [query.TaskId])
                : query.TaskId == 0 ? ("name_hash = ?", [hash])
                : ("n IN (SELECT n FROM rows WHERE task_id = ? UNION ALL SELECT n FROM rows WHERE name_hash = ?)",
                    [query.TaskId, hash]);
        }

        // SQLite uses the partial index by_status only if the query repeats its condition, "status > 1". A unary +
        // keeps it from using that index, because the index of one task is better.
        var isByStatus = query.Status > HistoryStatus.Ok && !isOfOneTask;
        if (query.Status != HistoryStatus.Unspecified)
            yield return (isByStatus ? "status = ? AND status > 1" : "+status = ?", [(long)query.Status]);

        if (query.LeavesOutAttempts)
            yield return ("+status <> ?", [(long)HistoryStatus.AttemptFailed]);
        if (query.Run != 0)
            yield return ("run = ?", [query.Run]);

        var wantedType = query.SelectedType;
        if (wantedType is { } type)
            yield return ("type = ?", [(long)type]);

        // The default queue is NULL, and is not in the index by_queue.
        var isByQueue = query.Queue is not (null or TaskQueue.Default) && !isOfOneTask && !isByStatus;
        if (query.Queue is { } queue)
            yield return isByQueue ? ("queue = ?", [queue]) : ("coalesce(queue, ?) = ?", [TaskQueue.Default, queue]);
        if (query.BeginMs != 0)
            yield return ("ended_ms >= ?", [query.BeginMs]);

        // This is HistoryQuery.TimeOf in SQL. A field that a row leaves out is NULL, and means 0.
        if (query.UntilMs != long.MaxValue)
            yield return ("min(coalesce(scheduled_ms, 0), coalesce(ended_ms, 0)) < ?", [query.UntilMs]);
        if (query.EndedUntilMs != long.MaxValue)
            yield return ("coalesce(ended_ms, 0) < ?", [query.EndedUntilMs]);
        if (query.Part.Length > 0 && query.TitledTasks.Count <= HistoryQuery.MaxTitledTasks)
        {
            var titled = string.Join(", ", query.TitledTasks);
            yield return ($@"(coalesce(name, url) LIKE ? ESCAPE '\' OR task_id IN ({titled}))",
                [$"%{Literal(query.Part).Replace('*', '%')}%"]);
        }

        var patternPrefix = (query.Match ?? query.Family)?.Split('*')[0] ?? "";
        (string Column, string Prefix)[] prefixes =
        [
            ("name", query.NamePrefix), ("name", query.Team), ("url", query.UrlPrefix),
            ("coalesce(name, url)", patternPrefix),
        ];
        foreach (var (column, prefix) in prefixes.Where(static one => one.Prefix.Length > 0))
            yield return ($"{column} BETWEEN ? AND ?", [prefix, prefix + "\U0010FFFF"]);

        // A search uses only one index.
        if (isOfOneTask || isByStatus)
            yield break;
        var longest = new[] { query.NamePrefix, query.Team, patternPrefix }.MaxBy(static prefix => prefix.Length)!;
        if (SqliteNameOrder.FindCondition(database, file.Rows, wantedType, longest) is { } indexed)
            yield return (indexed, []);
    }

    private static string Literal(string text) =>
        string.Concat(text.Select(static sign => sign is '%' or '_' or '\\' ? $@"\{sign}" : $"{sign}"));

    /// <summary>A binary search for the number of the last row at or before the position.</summary>
    private static long NumberUpTo(SqliteDatabase database, Position position, long first, long last)
    {
        while (first <= last)
        {
            var middle = first + ((last - first) / 2);
            if (database.ReadNumbers("SELECT term, entry, ordinal FROM rows WHERE n = ?", middle)
                is not [var term, var entry, var ordinal])
                throw database.Damage("a row is missing");
            var isLater = new Position(term, entry, (int)ordinal) > position;
            (first, last) = isLater ? (first, middle - 1) : (middle + 1, last);
        }

        return last;
    }

    private static HistoryRow RowOf(SqliteDatabase database, sqlite3_stmt select, byte[] buffer)
    {
        try
        {
            var row = new WireWriter(buffer);
            for (var field = 1; field <= Fields; field++)
            {
                var type = raw.sqlite3_column_type(select, field);
                if (type == raw.SQLITE_INTEGER)
                    row.WriteNumber(field, (ulong)raw.sqlite3_column_int64(select, field));
                else if (type == raw.SQLITE_TEXT)
                    row.WriteText(field, raw.sqlite3_column_blob(select, field));
            }

            var read = HistoryRow.Parser.ParseFrom(buffer, 0, row.Written);
            return read.Status != HistoryStatus.Unspecified && Enum.IsDefined(read.Status) && read.Ordinal > 0
                && (ulong)(read.ScheduledMs | read.StartedMs | read.EndedMs | read.UntilMs) < MaxTimeMs
                ? read
                : throw database.Damage("a row has impossible values");
        }
        catch (Exception failure) when (failure is InvalidProtocolBufferException or ArgumentException
            or IndexOutOfRangeException)
        {
            throw database.Damage("a row has impossible values");
        }
    }
}
