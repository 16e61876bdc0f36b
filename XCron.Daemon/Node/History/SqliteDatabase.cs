using SQLitePCL;
using XCron.Daemon.Text;

namespace XCron.Daemon.Node.History;

/// <summary>
/// A connection, whose failures are <see cref="IOException"/>. It uses SQLite's own calls, because ADO.NET would box
/// each value of each row, and waits at least a second for a lock. For one thread at a time.
/// </summary>
internal sealed class SqliteDatabase : IDisposable
{
    private const int BusyMs = 100;

    private readonly sqlite3 _connection;
    private readonly string _name;
    private readonly Dictionary<string, sqlite3_stmt> _statements = new(StringComparer.Ordinal);

    public SqliteDatabase(string path)
    {
        SqliteLibrary.Load(Path.GetDirectoryName(path)!);
        _name = PlainText.Of(Path.GetFileName(path));
        var flags = raw.SQLITE_OPEN_READWRITE | raw.SQLITE_OPEN_NOMUTEX;
        if (raw.sqlite3_open_v2(path, out _connection, flags, null) is not raw.SQLITE_OK and var code)
        {
            var failure = FailureOf(code);
            _connection.Dispose();
            throw failure;
        }

        raw.sqlite3_busy_timeout(_connection, BusyMs);
    }

    /// <summary>How many instructions SQLite has run for the prepared statements. It measures their work.</summary>
    public long Steps =>
        _statements.Values.Sum(static one => (long)raw.sqlite3_stmt_status(one, raw.SQLITE_STMTSTATUS_VM_STEP, 0));

    public void Execute(string sql) => Check(raw.sqlite3_exec(_connection, sql));

    /// <summary>Returns whether it has worked.</summary>
    public bool TryExecute(string sql) => raw.sqlite3_exec(_connection, sql) == raw.SQLITE_OK;

    /// <summary>The statement belongs to this connection. Each value is a long or a string.</summary>
    public sqlite3_stmt Prepare(string sql, params IEnumerable<object> values)
    {
        if (_statements.TryGetValue(sql, out var statement))
        {
            raw.sqlite3_reset(statement);
        }
        else
        {
            Check(raw.sqlite3_prepare_v2(_connection, sql, out statement));
            _statements.Add(sql, statement);
        }

        foreach (var (index, value) in values.Index())
        {
            Check(value is string text
                ? raw.sqlite3_bind_text(statement, index + 1, text)
                : raw.sqlite3_bind_int64(statement, index + 1, (long)value));
        }

        return statement;
    }

    /// <summary>Returns whether there is a row.</summary>
    public bool Step(sqlite3_stmt statement) => Check(raw.sqlite3_step(statement)) == raw.SQLITE_ROW;

    /// <summary>Returns the first row, or nothing. NULL is 0.</summary>
    public long[] ReadNumbers(string sql, params IEnumerable<object> values)
    {
        var statement = Prepare(sql, values);
        long[] numbers =
        [
            .. Enumerable.Range(0, Step(statement) ? raw.sqlite3_column_count(statement) : 0)
                .Select(column => raw.sqlite3_column_int64(statement, column)),
        ];
        raw.sqlite3_reset(statement);
        return numbers;
    }

    public DamagedHistoryException Damage(string why) => new($"{_name}: {why}");

    /// <summary>Rolls back a transaction that is open.</summary>
    public void Dispose()
    {
        foreach (var statement in _statements.Values)
            statement.Dispose();
        _connection.Dispose();
    }

    private int Check(int code) => code is raw.SQLITE_OK or raw.SQLITE_ROW or raw.SQLITE_DONE
        ? code
        : throw FailureOf(code);

    /// <summary>The statements are right, so a plain error means that a table or a column is missing.</summary>
    private IOException FailureOf(int code) => PlainText.Of(raw.sqlite3_errmsg(_connection).utf8_to_string()) switch
    {
        var why when code is raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB or raw.SQLITE_ERROR or raw.SQLITE_CONSTRAINT =>
            Damage(why),
        var why => new IOException($"{_name}: {why}"),
    };
}
