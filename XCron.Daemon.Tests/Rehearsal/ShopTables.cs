using Microsoft.Data.Sqlite;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Rehearsal;

/// <summary>The database of one recipe, which all its instances share.</summary>
internal sealed class ShopTables
{
    public ShopTables(string file)
    {
        File = file;
        Change("PRAGMA journal_mode = WAL;" + DocumentedCodeTests.Example("csharp/tables.sql"));
    }

    public string File { get; }

    /// <summary>Begins a statement that has the table "numbers", with n from 1 to the count.</summary>
    public static string WithNumbers(int count) =>
        $"WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {count})";

    public void Change(string sql) => Begin(sql).Dispose();

    /// <summary>Nobody can write until the result is disposed.</summary>
    public IDisposable Lock() => Begin("BEGIN EXCLUSIVE");

    public long Count(string rows) => Read($"SELECT COUNT(*) FROM {rows}", static row => row.GetInt64(0))[0];

    public List<T> Read<T>(string sql, Func<SqliteDataReader, T> convert)
    {
        using var connection = Open();
        using var command = new SqliteCommand(sql, connection);
        using var rows = command.ExecuteReader();
        List<T> all = [];
        while (rows.Read())
            all.Add(convert(rows));
        return all;
    }

    private SqliteConnection Begin(string sql)
    {
        var connection = Open();
        using var command = new SqliteCommand(sql, connection);
        command.ExecuteNonQuery();
        return connection;
    }

    private SqliteConnection Open()
    {
        var connection = new SqliteConnection($"Data Source={File};Pooling=false");
        connection.Open();
        return connection;
    }
}
