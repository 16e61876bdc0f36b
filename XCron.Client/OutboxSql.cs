using System.Data.Common;
using System.Globalization;
using System.Numerics;
using System.Text.RegularExpressions;
using static System.FormattableString;

namespace XCron.Client;

internal enum SqlDialect
{
    Standard,
    PostgreSql,
    MySql,
    SqlServer,
}

/// <summary>
/// The statements of the outbox. They have only numbers and fixed words in them, and no comments, which some proxies
/// refuse. All texts are parameters. A number that changes has a # before it, for <see cref="Bind"/>.
/// </summary>
/// <param name="dialect">That of the database.</param>
/// <param name="claim">The random number of a pass.</param>
internal sealed partial class OutboxSql(SqlDialect dialect, long claim)
{
    /// <summary>How long the rows of a pass are left to it.</summary>
    public const long LeaseMs = 30_000;

    /// <summary>On PostgreSQL: the schema in which the connection finds the table.</summary>
    public const string FindSchema = "SELECT nspname FROM pg_namespace WHERE oid = "
        + "(SELECT relnamespace FROM pg_class WHERE oid = CAST('xcron_outbox' AS regclass))";

    private const int MaxRows = 500;

    /// <summary>Only a wrong clock has made a row wait for longer.</summary>
    private const long MaxWaitMs = 3_600_000;

    private const string IsGivenUp = $"LIKE '{OutboxRow.GivenUp}%'";

    // Without the index, MySQL may scan the table, and wait for each checkout that is open.
    private string Update => $"UPDATE xcron_outbox{ById}";

    private string Delete => dialect == SqlDialect.MySql
        ? $"DELETE xcron_outbox FROM xcron_outbox{ById}"
        : "DELETE FROM xcron_outbox";

    private string ById => dialect == SqlDialect.MySql ? " FORCE INDEX (PRIMARY)" : "";

    /// <summary>SQL Server's readers would wait for each checkout that is open.</summary>
    private string NoWait => dialect == SqlDialect.SqlServer ? " WITH (READPAST, READCOMMITTEDLOCK)" : "";

    private string LaterRows => $"xcron_outbox l{NoWait} WHERE l.name = o.name AND l.id > o.id";

    private string IsDeletedLater => $"EXISTS (SELECT 1 FROM {LaterRows} AND {ColumnOf("l", "task")} IS NULL)";

    /// <summary>It goes by a parameter, because profilers wrap connections and commands.</summary>
    public static SqlDialect DialectOf(DbConnection connection)
    {
        using var command = connection.CreateCommand();
        return command.CreateParameter().GetType().Name switch
        {
            "NpgsqlParameter" => SqlDialect.PostgreSql,
            "MySqlParameter" => SqlDialect.MySql,
            "SqlParameter" => SqlDialect.SqlServer,
            _ => SqlDialect.Standard,
        };
    }

    /// <summary>
    /// Returns the statement for the database, and the values of its parameters. SQL Server compiles and keeps a plan
    /// for each text, so it gets the numbers as parameters. The others get them in the text, because a plan that they
    /// have prepared for an empty table would be slow for a backlog.
    /// </summary>
    public static (string Text, List<object?> Values) Bind(SqlDialect dialect, string sql, string?[] texts)
    {
        List<object?> values = [.. texts];
        if (dialect != SqlDialect.SqlServer)
            return (sql.Replace("#", "", StringComparison.Ordinal), values);
        var text = MarkedNumber().Replace(sql, number =>
        {
            values.Add(long.Parse(number.Groups[1].ValueSpan, CultureInfo.InvariantCulture));
            return Invariant($"@p{values.Count - 1}");
        });
        return (text, values);
    }

    /// <summary>Takes the name and the task.</summary>
    public static string Insert(long nowMs) =>
        Invariant($"INSERT INTO xcron_outbox (name, task, created) VALUES (@p0, @p1, #{nowMs})");

    /// <summary>Takes the name. Other relays leave the row alone for one lease.</summary>
    public static string InsertProof(long nowMs) =>
        Invariant($"INSERT INTO xcron_outbox (name, created, next_try) VALUES (@p0, #{nowMs}, #{nowMs + LeaseMs})");

    /// <summary>Takes the name.</summary>
    public static string FindByName() => "SELECT id, name, task, error, created FROM xcron_outbox WHERE name = @p0";

    /// <summary>Takes the pattern of this application's rows.</summary>
    public string FindNew(long nowMs) => Find($"error IS NULL AND {IsDue(nowMs)}");

    /// <summary>Takes the same. A refused row does not wait for its next try if it holds up a delete.</summary>
    public string FindRefused(long nowMs) => Find(
        $"error IS NOT NULL AND (({IsDue(nowMs)} AND error NOT {IsGivenUp}) "
        + $"OR ({IsFree(nowMs)} AND {IsDeletedLater}))");

    public string Claim(List<long> ids, long nowMs) =>
        Invariant($"{Update} SET claim = #{claim}, next_try = #{nowMs + LeaseMs} ")
        + $"WHERE id IN ({ListOf(ids)}) AND {IsFree(nowMs)}";

    /// <summary>The columns are those of <see cref="OutboxRow"/>.</summary>
    public string ReadBack(List<long> ids) =>
        $"SELECT o.id, o.name, o.task, o.error, o.created, CASE WHEN {IsDeletedLater} THEN 1 ELSE 0 END, n.task, "
        + $"n.created FROM xcron_outbox o LEFT JOIN xcron_outbox n ON n.id = (SELECT MIN(l.id) FROM {LaterRows}) "
        + Invariant($"WHERE o.id IN ({ListOf(ids)}) AND o.claim = #{claim} ORDER BY o.id");

    public string Remove(List<long> ids) => $"{Delete} {OfOwn(ids)}";

    public string PutBack(List<long> ids, long untilMs) =>
        Invariant($"{Update} SET next_try = #{untilMs} {OfOwn(ids)}");

    /// <summary>Takes the error.</summary>
    public string Refuse(List<long> ids, long untilMs) =>
        Invariant($"{Update} SET error = @p0, claim = NULL, next_try = #{untilMs} {OfOwn(ids)}");

    public string Count() => $"SELECT COUNT(*), COUNT(error), MIN(created) FROM xcron_outbox{NoWait}";

    public string FirstRefused() => First(1, $"id, name, error FROM xcron_outbox{NoWait} WHERE error IS NOT NULL");

    [GeneratedRegex("#([0-9]+)")]
    private static partial Regex MarkedNumber();

    private static string IsDue(long nowMs) => Invariant($"(next_try <= #{nowMs} OR next_try > #{nowMs + MaxWaitMs})");

    /// <summary>Whether no pass has the row.</summary>
    private static string IsFree(long nowMs) => $"(claim IS NULL OR {IsDue(nowMs)})";

    /// <summary>SQL Server needs a plan for each length, so the last id is repeated up to a power of two.</summary>
    private string ListOf(List<long> ids)
    {
        var length = dialect == SqlDialect.SqlServer
            ? (int)BitOperations.RoundUpToPowerOf2((uint)ids.Count)
            : ids.Count;
        return "#" + string.Join(",#", Enumerable.Range(0, length).Select(at => ids[Math.Min(at, ids.Count - 1)]));
    }

    private string OfOwn(List<long> ids) => Invariant($"WHERE id IN ({ListOf(ids)}) AND claim = #{claim}");

    /// <summary>
    /// On MySQL, this reads the column by the row's id, so that a search by name needs only the index. Otherwise, old
    /// statistics can make MySQL scan the whole table for each row of a pass.
    /// </summary>
    private string ColumnOf(string row, string column) => dialect == SqlDialect.MySql
        ? $"(SELECT {column} FROM xcron_outbox WHERE id = {row}.id)"
        : $"{row}.{column}";

    private string Find(string state)
    {
        const string IsOurs = $"""(task IS NULL OR task NOT LIKE '_"{OutboxRow.Application}":%' OR task LIKE @p0)""";

        // A row that was given up holds back only a delete, which then removes it.
        var error = ColumnOf("e", "error");
        var isFirst = "NOT EXISTS (SELECT 1 FROM xcron_outbox e WHERE e.name = o.name AND e.id < o.id AND "
            + $"(o.task IS NULL OR {error} IS NULL OR {error} NOT {IsGivenUp}))";

        // PostgreSQL would guess that plain conditions match hardly a row, and check and sort the whole table.
        var condition = dialect == SqlDialect.SqlServer
            ? $"{state} AND {IsOurs} AND {isFirst}"
            : $"CASE WHEN {state} AND {IsOurs} THEN {isFirst} END";
        return First(MaxRows, $"id FROM xcron_outbox o{NoWait} WHERE {condition}");
    }

    private string First(int count, string query) => dialect == SqlDialect.SqlServer
        ? Invariant($"SELECT TOP {count} {query} ORDER BY id")
        : Invariant($"SELECT {query} ORDER BY id LIMIT {count}");
}
