using Microsoft.Data.Sqlite;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>The table of a running program of the orders recipe.</summary>
internal sealed class OrdersTable(string file)
{
    public long ExpiresOf(string id) => (long)Run($"SELECT expires FROM orders WHERE id = '{id}'")!;

    public string StatusOf(string id) => (string)Run($"SELECT status FROM orders WHERE id = '{id}'")!;

    public void SetExpires(string id, long expires) => Run($"UPDATE orders SET expires = {expires} WHERE id = '{id}'");

    public Task UntilCancelledAsync(string id) =>
        Eventually.HoldsAsync(() => Task.FromResult(StatusOf(id) == "cancelled"), () => $"the order is {StatusOf(id)}");

    private object? Run(string sql)
    {
        using var connection = new SqliteConnection($"Data Source={file};Pooling=false");
        connection.Open();
        using var command = new SqliteCommand(sql, connection);
        return command.ExecuteScalar();
    }
}
