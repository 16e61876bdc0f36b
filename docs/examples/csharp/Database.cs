using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;

namespace Shop;

/// <summary>This stands for your database. Statements name their values @1, @2 and so on.</summary>
internal sealed class Database
{
    private readonly string _connection;

    public Database(string file)
    {
        _connection = new SqliteConnectionStringBuilder { DataSource = file }.ToString();
        var tables = File.ReadAllText(Path.Join(AppContext.BaseDirectory, "tables.sql"));
        Change(Regex.Replace(tables, "CREATE (TABLE|INDEX)", "$0 IF NOT EXISTS"));
    }

    /// <summary>Returns how many rows have changed.</summary>
    public int Change(string sql, params object[] values) => Run(sql, values, command => command.ExecuteNonQuery());

    /// <summary>Returns 0 for a sum of no rows.</summary>
    public long Number(string sql, params object[] values) =>
        Run(sql, values, command => command.ExecuteScalar() as long? ?? 0);

    public List<(long Id, long Cents)> Amounts(string sql, params object[] values) => Run(sql, values, command =>
    {
        using var rows = command.ExecuteReader();
        List<(long, long)> amounts = [];
        while (rows.Read())
            amounts.Add((rows.GetInt64(0), rows.GetInt64(1)));
        return amounts;
    });

    private T Run<T>(string sql, object[] values, Func<SqliteCommand, T> run)
    {
        using var connection = new SqliteConnection(_connection);
        connection.Open();
        using var command = new SqliteCommand(sql, connection);
        foreach (var (index, value) in values.Index())
            command.Parameters.AddWithValue($"@{index + 1}", value);
        return run(command);
    }
}
