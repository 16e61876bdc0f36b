using System.Data.Common;
using System.Globalization;
using System.Security.Cryptography;

namespace XCron.Client;

/// <summary>A row of the outbox.</summary>
/// <param name="Id">Its place in the order.</param>
/// <param name="Name">The name of its task.</param>
/// <param name="Task">The body of createTask, or null for a delete.</param>
/// <param name="Error">Why xcron has refused it before, if it has.</param>
internal sealed record OutboxRow(long Id, string Name, string? Task, string? Error);

/// <summary>What is in the outbox.</summary>
/// <param name="Rows">All rows.</param>
/// <param name="Refused">Those with an error.</param>
/// <param name="Oldest">When the oldest was inserted, if there is one.</param>
/// <param name="FirstError">The first row with an error, for people.</param>
internal sealed record OutboxSurvey(long Rows, long Refused, DateTimeOffset? Oldest, string? FirstError);

/// <summary>
/// The statements of one pass of the relay, which PostgreSQL, MySQL and SQLite all understand. Each is a transaction of
/// its own, so no lock is held while xcron is called. docs/internals/outbox.md has the states of a row.
/// </summary>
internal sealed class OutboxTable(DbConnection connection, TimeProvider time)
{
    /// <summary>How long the rows of a pass are left to it.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(30);

    private const int MaxRows = 500;

    // Only MySQL reads these comments. Without them, it may scan the table, and wait for each checkout that is open.
    private const string Update = "UPDATE xcron_outbox /*! FORCE INDEX (PRIMARY) */";
    private const string Delete = "DELETE /*! xcron_outbox */ FROM xcron_outbox /*! FORCE INDEX (PRIMARY) */";

    /// <summary>Only a wrong clock has made a row wait for longer.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromHours(1);

    private readonly long _claim = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) & long.MaxValue;

    public static async Task InsertAsync(
        DbTransaction transaction, string name, string? task, DateTimeOffset now, CancellationToken cancellationToken)
    {
        await using var command = CommandOf(
            transaction.Connection ?? throw new InvalidOperationException("The transaction has ended."),
            $"INSERT INTO xcron_outbox (name, task, created) VALUES (@p0, @p1, {now.ToUnixTimeMilliseconds()})",
            name,
            task);
        command.Transaction = transaction;
        await command.ExecuteNonQueryAsync(cancellationToken);
    }

    /// <summary>Takes rows that are the first of their names: refused ones if asked to, or else new ones.</summary>
    public async Task<List<OutboxRow>> ClaimAsync(bool refusedFirst, CancellationToken stop)
    {
        var (now, far) = (After(TimeSpan.Zero), After(MaxWait));
        var isDue = $"(next_try <= {now} OR next_try > {far})";
        var ids = refusedFirst ? await FindAsync("NOT NULL") : [];
        if (ids.Count == 0)
            ids = await FindAsync("NULL");
        if (ids.Count == 0)
            return [];
        await RunAsync($"{Update} SET claim = {_claim}, next_try = {After(Lease)} {Of(ids)} AND {isDue}");
        return await ReadAsync(
            $"SELECT id, name, task, error FROM xcron_outbox {Of(ids)} AND claim = {_claim} ORDER BY id",
            static row => new OutboxRow(row.GetInt64(0), row.GetString(1), row[2] as string, row[3] as string),
            CancellationToken.None);

        // PostgreSQL would guess that plain conditions match hardly a row, and check and sort the whole table.
        Task<List<long>> FindAsync(string error) => ReadAsync(
            $"""
            SELECT id FROM xcron_outbox o WHERE CASE WHEN error IS {error} AND {isDue}
            THEN NOT EXISTS (SELECT 1 FROM xcron_outbox e WHERE e.name = o.name AND e.id < o.id) END
            ORDER BY id LIMIT {MaxRows}
            """,
            static row => row.GetInt64(0),
            stop);
    }

    public Task RemoveAsync(List<long> ids) =>
        ids.Count == 0 ? Task.CompletedTask : RunAsync($"{Delete} {Of(ids)} AND claim = {_claim}");

    public Task PutBackAsync(List<long> ids, TimeSpan wait) => ids.Count == 0
        ? Task.CompletedTask
        : RunAsync($"{Update} SET next_try = {After(wait)} {Of(ids)} AND claim = {_claim}");

    public Task RefuseAsync(long id, string error, TimeSpan wait) => RunAsync(
        $"{Update} SET error = @p0, next_try = {After(wait)} {Of([id])} AND claim = {_claim}",
        JobReports.Cut(error).Replace('\0', ' '));

    public async Task<OutboxSurvey> SurveyAsync(CancellationToken stop)
    {
        var all = await ReadAsync(
            $"SELECT COUNT(*), COUNT(error), MIN(created) FROM xcron_outbox",
            static row => new OutboxSurvey(
                row.GetInt64(0),
                row.GetInt64(1),
                row.IsDBNull(2) ? null : DateTimeOffset.FromUnixTimeMilliseconds(row.GetInt64(2)),
                FirstError: null),
            stop);
        var refused = all[0].Refused == 0 ? [] : await ReadAsync(
            $"SELECT id, name, error FROM xcron_outbox WHERE error IS NOT NULL ORDER BY id LIMIT 1",
            static row => $"row {row.GetInt64(0)}, {row.GetString(1)}: {row.GetString(2)}",
            stop);
        return all[0] with { FirstError = refused.FirstOrDefault() };
    }

    private static string Of(List<long> ids) => $"WHERE id IN ({string.Join(',', ids)})";

    /// <summary>The statement has only numbers and fixed words in it. All texts are parameters.</summary>
    private static DbCommand CommandOf(DbConnection connection, FormattableString sql, params string?[] texts)
    {
        var command = connection.CreateCommand();
        command.CommandText = sql.ToString(CultureInfo.InvariantCulture);
        foreach (var (index, text) in texts.Index())
        {
            var parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = ($"@p{index}", (object?)text ?? DBNull.Value);
            command.Parameters.Add(parameter);
        }

        return command;
    }

    private long After(TimeSpan wait) => (time.GetUtcNow() + wait).ToUnixTimeMilliseconds();

    /// <summary>A stop does not cancel it, because the rows would then wait for the end of their lease.</summary>
    private async Task RunAsync(FormattableString sql, params string?[] texts)
    {
        await using var command = CommandOf(connection, sql, texts);
        await command.ExecuteNonQueryAsync(CancellationToken.None);
    }

    private async Task<List<T>> ReadAsync<T>(FormattableString sql, Func<DbDataReader, T> read, CancellationToken stop)
    {
        await using var command = CommandOf(connection, sql);
        await using var reader = await command.ExecuteReaderAsync(stop);
        List<T> rows = [];
        while (await reader.ReadAsync(stop))
            rows.Add(read(reader));
        return rows;
    }
}
