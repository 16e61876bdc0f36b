using System.Data.Common;

namespace XCron.Client;

/// <summary>Finds the databases into which the application inserts rows that no relay reads. Thread-safe.</summary>
/// <remarks>
/// Two connection strings can lead to the same table, for example through a proxy. So an unknown one is no reason to
/// refuse a row. It is reported until a relay has claimed a row that was written through it.
/// </remarks>
internal sealed class UnreadDatabases(TimeProvider time)
{
    private const int MaxDatabases = 1000;
    private const int MaxRowsOfEach = 100;

    /// <summary>The time for a transaction to commit, and for a relay to find its row.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();

    // Guarded by _gate. The keys can have passwords, so they are never shown.
    private readonly HashSet<(string, string, string?)> _read = [];
    private readonly Dictionary<(string, string, string?), Unread> _unread = [];

    public string? Problem
    {
        get
        {
            lock (_gate)
            {
                var overdue = _unread.Values.Where(one => time.GetElapsedTime(one.Since) > Patience)
                    .Select(static one => one.Label).ToList();
                return overdue.Count == 0
                    ? null
                    : $"No relay has seen the rows that were written to {ApiValues.ListOf(overdue, ", ")}. Call "
                        + "AddXCronOutbox for each database. A schema with its own table needs one too.";
            }
        }
    }

    public void NoteRelay(DbConnection connection, string? schema)
    {
        var key = KeyOf(connection, schema);
        lock (_gate)
            MarkRead(key);
    }

    public void NoteInsert(DbConnection connection, string? schema, OutboxRow row)
    {
        var key = KeyOf(connection, schema);
        lock (_gate)
        {
            if (_read.Contains(key) || (_unread.Count == MaxDatabases && !_unread.ContainsKey(key)))
                return;
            if (!_unread.TryGetValue(key, out var unread))
                _unread[key] = unread = new(LabelOf(connection, schema), time.GetTimestamp(), []);
            if (unread.Rows.Count == MaxRowsOfEach)
                unread.Rows.Dequeue();
            unread.Rows.Enqueue((row.Name, row.CreatedMs));
        }
    }

    public void NoteClaimed(List<OutboxRow> rows)
    {
        lock (_gate)
        {
            if (_unread.Count == 0 || rows.Count == 0)
                return;
            var claimed = rows.Select(static row => (row.Name, row.CreatedMs)).ToHashSet();
            foreach (var (key, _) in _unread.Where(one => claimed.Overlaps(one.Value.Rows)).ToList())
                MarkRead(key);
        }
    }

    private static (string, string, string?) KeyOf(DbConnection connection, string? schema) =>
        (connection.ConnectionString, connection.Database, schema);

    private static string LabelOf(DbConnection connection, string? schema) =>
        $"{connection.DataSource}/{connection.Database}" + (schema is null ? "" : $" (schema {schema})");

    private void MarkRead((string, string, string?) key)
    {
        // A connection string can have a token that changes.
        if (_read.Count > MaxDatabases)
            _read.Clear();
        _read.Add(key);
        _unread.Remove(key);
    }

    /// <param name="Label">The database, for people.</param>
    /// <param name="Since">When the first row was inserted.</param>
    /// <param name="Rows">The latest rows.</param>
    private sealed record Unread(string Label, long Since, Queue<(string Name, long CreatedMs)> Rows);
}
