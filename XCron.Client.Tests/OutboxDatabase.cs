using System.Data.Common;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Data.Sqlite;
using MySqlConnector;
using Npgsql;

namespace XCron.Client.Tests;

/// <summary>A new database with the tables of the orders guide. The benchmark of the outbox uses it too.</summary>
/// <param name="kind">One of the <see cref="Kinds"/>, "mysql" or "pgpool". .ci/database starts the servers.</param>
/// <param name="port">For a server.</param>
/// <param name="morePorts">For pgpool, as .ci/database takes them.</param>
internal sealed class OutboxDatabase(string kind, int port, params int[] morePorts) : IAsyncDisposable
{
    /// <summary>In the order of their tables in the guide.</summary>
    public static readonly string[] Kinds = ["postgresql", "mariadb", "sqlite"];

    private static readonly TimeSpan MaxStart = TimeSpan.FromMinutes(2);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("xcron-outbox-");
    private Process? _server;

    public string ConnectionString => kind switch
    {
        "postgresql" or "pgpool" => $"Host=127.0.0.1;Port={port};Username=root;Database=postgres;Maximum Pool Size=20;"
            + "GSS Encryption Mode=Disable",
        "mariadb" or "mysql" => $"Server=127.0.0.1;Port={port};User ID=root;Database=test;Maximum Pool Size=20",
        _ => $"Data Source={_folder.FullName}/db",
    };

    public static string Root
    {
        get
        {
            var folder = new DirectoryInfo(AppContext.BaseDirectory);
            while (!File.Exists(Path.Join(folder.FullName, "XCron.slnx")))
                folder = folder.Parent!;
            return folder.FullName;
        }
    }

    private string KindOfTable => kind == "mysql" ? "mariadb" : kind;

    public static DbConnection Connect(string kind, string connectionString) => kind switch
    {
        "postgresql" or "pgpool" => new NpgsqlConnection(connectionString),
        "mariadb" or "mysql" => new MySqlConnection(connectionString),
        _ => new SqliteConnection(connectionString),
    };

    /// <summary>Returns the first column of the result.</summary>
    public static async Task<List<string?>> RunAsync(DbConnection connection, DbTransaction? transaction, string sql)
    {
        await using var command = connection.CreateCommand();
        (command.CommandText, command.Transaction) = (sql, transaction);
        await using var reader = await command.ExecuteReaderAsync();
        List<string?> values = [];
        while (await reader.ReadAsync())
            values.Add(Convert.ToString(reader[0], CultureInfo.InvariantCulture));
        return values;
    }

    public DbConnection Connect() => Connect(kind, ConnectionString);

    public async Task<List<string?>> RunAsync(string sql)
    {
        await using var connection = Connect();
        await connection.OpenAsync();
        return await RunAsync(connection, transaction: null, sql);
    }

    public async Task InTransactionAsync(Func<DbTransaction, Task> work, bool commits = true)
    {
        await using var connection = Connect();
        await connection.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        await work(transaction);
        await (commits ? transaction.CommitAsync() : transaction.RollbackAsync());
    }

    public async Task CreateAsync()
    {
        var (orders, outboxes) = (await TablesOfAsync("orders.md"), await TablesOfAsync("outbox.md"));
        await CreateFromAsync(orders[0] + outboxes[Array.IndexOf(Kinds, KindOfTable)]);

        static async Task<string[]> TablesOfAsync(string guide) =>
        [
            .. (await File.ReadAllTextAsync(Path.Join(Root, "docs", "guides", guide))).Split("```sql")[1..]
                .Select(static block => block.Split("```")[0]),
        ];
    }

    /// <summary>Creates the table of a release, with the rows that its client has written.</summary>
    public async Task CreateAsRecordedAsync(string release)
    {
        var file = Path.Join(Root, "XCron.Daemon.Tests", "Fixtures", $"outbox-{release}.sql");
        var parts = (await File.ReadAllTextAsync(file)).Split("-- ")[1..]
            .Select(static part => part.Split('\n', 2))
            .ToDictionary(static part => part[0], static part => part[1]);
        await CreateFromAsync(parts[KindOfTable] + parts["rows"]);
    }

    public async Task StartAsync()
    {
        if (kind == "sqlite")
            return;
        var ports = morePorts.Prepend(port).Select(static one => $"{one}");
        _server = Process.Start("bash", [Path.Join(Root, ".ci", "database"), kind, _folder.FullName, .. ports]);
        for (var start = Stopwatch.GetTimestamp(); ;)
        {
            try
            {
                await RunAsync("SELECT 1");
                return;
            }
            catch (DbException) when (!_server.HasExited && Stopwatch.GetElapsedTime(start) < MaxStart)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System);
            }
        }
    }

    /// <summary>kill -9.</summary>
    public async Task KillAsync()
    {
        if (_server is null)
            return;
        _server.Kill(entireProcessTree: true);
        await _server.WaitForExitAsync();
        _server.Dispose();
        _server = null;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        await using (var connection = Connect())
        {
            if (connection is SqliteConnection file)
                SqliteConnection.ClearPool(file);
        }

        _folder.Delete(recursive: true);
    }

    private async Task CreateFromAsync(string script)
    {
        await StartAsync();
        var statements = script.Trim().Split(';', StringSplitOptions.RemoveEmptyEntries);
        foreach (var statement in kind == "sqlite" ? statements.Prepend("PRAGMA journal_mode = WAL") : statements)
            await RunAsync(statement);
    }
}
