using System.Data;
using System.Data.Common;
using System.Globalization;
using System.Security.Cryptography;

namespace XCron.Client;

/// <summary>What is in the outbox.</summary>
/// <param name="Rows">All rows.</param>
/// <param name="Refused">Those with an error.</param>
/// <param name="Oldest">When the oldest was inserted, if there is one.</param>
/// <param name="FirstError">The first row with an error, for people.</param>
internal sealed record OutboxSurvey(long Rows, long Refused, DateTimeOffset? Oldest, string? FirstError);

/// <summary>
/// The steps of one pass of the relay. Each is a transaction of its own, so no lock is held while xcron is called. A
/// step that fails throws a <see cref="DataException"/> that names it.
/// </summary>
/// <remarks>A stop cancels no write, because the rows would then wait for the end of their lease.</remarks>
internal sealed class OutboxTable
{
    private const string ClaimStep = "claim rows";
    private const string ReadBackStep = "read back its claim";
    private const string RemoveStep = "remove rows";
    private const int MaxSizedChars = 4000;

    private readonly DbConnection _connection;
    private readonly TimeProvider _time;
    private readonly SqlDialect _dialect;
    private readonly OutboxSql _sql;

    public OutboxTable(DbConnection connection, TimeProvider time)
    {
        (_connection, _time, _dialect) = (connection, time, OutboxSql.DialectOf(connection));
        _sql = new(_dialect, BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) & long.MaxValue);
    }

    private long NowMs => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Takes a statement of <see cref="OutboxSql"/>.</summary>
    public static DbCommand CommandOf(
        DbConnection connection, DbTransaction? transaction, string sql, params string?[] texts)
    {
        var dialect = OutboxSql.DialectOf(connection);
        var (text, values) = OutboxSql.Bind(dialect, sql, texts);
        var command = connection.CreateCommand();
        (command.CommandText, command.Transaction) = (text, transaction);
        foreach (var (index, value) in values.Index())
        {
            var parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = ($"@p{index}", value ?? DBNull.Value);

            // Without a size, SQL Server would get a new type and compile a new plan for each length of a text.
            if (dialect == SqlDialect.SqlServer && value is not long)
                parameter.Size = value is string { Length: > MaxSizedChars } ? -1 : MaxSizedChars;
            command.Parameters.Add(parameter);
        }

        return command;
    }

    /// <summary>Returns the schema of the table on PostgreSQL, where a connection can switch it. Else null.</summary>
    public static async Task<string?> InsertAsync(
        DbConnection connection, DbTransaction? transaction, OutboxRow row, CancellationToken stop)
    {
        var hasSchemas = OutboxSql.DialectOf(connection) == SqlDialect.PostgreSql;
        var sql = OutboxSql.Insert(row.CreatedMs) + (hasSchemas ? $" RETURNING ({OutboxSql.FindSchema})" : "");
        await using var insert = CommandOf(connection, transaction, sql, row.Name, row.Task);
        return await insert.ExecuteScalarAsync(stop) as string;
    }

    /// <summary>The application's driver can throw anything.</summary>
    public static async Task<T> StepAsync<T>(string step, Func<Task<T>> work)
    {
        try
        {
            return await work();
        }
        catch (Exception failure) when (failure is not (OperationCanceledException or DataException))
        {
            throw Failure(step, failure.Message, failure);
        }
    }

    /// <summary>Takes a row of its own through all steps.</summary>
    public async Task ProveAsync()
    {
        // Without these two rights, each proof would leave a row behind.
        await TakeAsync([0]);
        await RemoveAsync([0]);

        var name = OutboxRow.Proof + RandomNumberGenerator.GetHexString(16, lowercase: true);
        var ids = await InTransactionAsync("write a row", async transaction =>
        {
            await RunAsync(transaction, OutboxSql.InsertProof(NowMs), name);
            return await ReadAsync(transaction, OutboxSql.FindByName(), IdOf, [name], CancellationToken.None);
        });
        if (ids is [] || await TakeAsync(ids) is [])
            throw Failure(ClaimStep, "the row that it has just written is not there");
        if (await RemoveAsync(ids) == 0)
            throw Failure(RemoveStep, "the database has removed nothing");
    }

    /// <summary>Takes rows that are the first of their names: refused ones if asked to, or else new ones.</summary>
    /// <param name="refusedFirst">Whether it is the turn of the refused rows.</param>
    /// <param name="application">The application whose paths the caller can complete, or null.</param>
    /// <param name="stop">Cancels the search.</param>
    public async Task<List<OutboxRow>> ClaimAsync(bool refusedFirst, string? application, CancellationToken stop)
    {
        var own = application is null ? "" : $"""_"{OutboxRow.Application}":"{application}",%""";
        var ids = refusedFirst ? await QueryAsync("find rows", _sql.FindRefused(NowMs), IdOf, [own], stop) : [];
        if (ids.Count == 0)
            ids = await QueryAsync("find rows", _sql.FindNew(NowMs), IdOf, [own], stop);
        return ids.Count == 0 ? [] : await TakeAsync(ids);
    }

    public Task<int> RemoveAsync(List<long> ids) => WriteAsync(RemoveStep, ids, _sql.Remove(ids));

    public Task PutBackAsync(List<long> ids, TimeSpan wait) =>
        WriteAsync("put rows back", ids, _sql.PutBack(ids, NowMs + (long)wait.TotalMilliseconds));

    public Task RefuseAsync(long id, string error, TimeSpan wait) => WriteAsync(
        "note a refusal",
        [id],
        _sql.Refuse([id], NowMs + (long)wait.TotalMilliseconds),
        JobReports.Cut(error).Replace('\0', ' '));

    public Task<List<OutboxRow>> FindAsync(string name, CancellationToken stop) =>
        QueryAsync("find rows", OutboxSql.FindByName(), RowOf, [name], stop);

    /// <summary>Returns what <see cref="InsertAsync"/> would.</summary>
    public async Task<string?> FindSchemaAsync(CancellationToken stop) => _dialect == SqlDialect.PostgreSql
        ? (await QueryAsync("find its table", OutboxSql.FindSchema, static row => row.GetString(0), [], stop))[0]
        : null;

    public async Task<OutboxSurvey> SurveyAsync(CancellationToken stop)
    {
        var all = await QueryAsync(
            "count rows",
            _sql.Count(),
            static row => new OutboxSurvey(
                NumberAt(row, 0),
                NumberAt(row, 1),
                row.IsDBNull(2) ? null : DateTimeOffset.FromUnixTimeMilliseconds(NumberAt(row, 2)),
                FirstError: null),
            [],
            stop);
        var refused = all[0].Refused == 0 ? [] : await QueryAsync(
            "count rows",
            _sql.FirstRefused(),
            static row => $"row {IdOf(row)}, {row.GetString(1)}: {row.GetString(2)}",
            [],
            stop);
        return all[0] with { FirstError = refused.FirstOrDefault() };
    }

    private static DataException Failure(string step, string why, Exception? cause = null) =>
        new($"the relay cannot {step}: {why}", cause);

    private static long IdOf(DbDataReader row) => NumberAt(row, 0);

    /// <summary>The databases differ in the types of counts and constants.</summary>
    private static long NumberAt(DbDataReader row, int column) =>
        row.IsDBNull(column) ? 0 : Convert.ToInt64(row[column], CultureInfo.InvariantCulture);

    private static OutboxRow RowOf(DbDataReader row) =>
        new(IdOf(row), row.GetString(1), row[2] as string, row[3] as string, NumberAt(row, 4));

    private static OutboxRow ClaimedOf(DbDataReader row) => RowOf(row) with
    {
        IsDeletedLater = NumberAt(row, 5) == 1,
        Next = row[6] is string task ? new OutboxRow(0, row.GetString(1), task, null, NumberAt(row, 7)) : null,
    };

    /// <summary>After a write, a proxy sends the reads of a transaction to the primary, and not to a standby.</summary>
    private Task<List<OutboxRow>> TakeAsync(List<long> ids) => InTransactionAsync(ClaimStep, async transaction =>
    {
        var claimed = await RunAsync(transaction, _sql.Claim(ids, NowMs));
        var rows = await StepAsync(
            ReadBackStep, () => ReadAsync(transaction, _sql.ReadBack(ids), ClaimedOf, [], CancellationToken.None));
        return rows.Count >= claimed
            ? rows
            : throw Failure(ReadBackStep, "it does not see its own write; connect it to the primary database");
    });

    private Task<int> WriteAsync(string step, List<long> ids, string sql, params string?[] texts) => ids.Count == 0
        ? Task.FromResult(0)
        : InTransactionAsync(step, transaction => RunAsync(transaction, sql, texts));

    /// <summary>
    /// With autocommit=0, MySQL would answer all later queries from the snapshot of the first. SQL Server needs the
    /// isolation level of the transaction.
    /// </summary>
    private Task<List<T>> QueryAsync<T>(
        string step, string sql, Func<DbDataReader, T> read, string?[] texts, CancellationToken stop) =>
        _dialect is SqlDialect.MySql or SqlDialect.SqlServer
            ? InTransactionAsync(step, transaction => ReadAsync(transaction, sql, read, texts, stop))
            : StepAsync(step, () => ReadAsync(transaction: null, sql, read, texts, stop));

    private Task<T> InTransactionAsync<T>(string step, Func<DbTransaction, Task<T>> work) => StepAsync(step, async () =>
    {
        // A pooled connection can still be serializable after a TransactionScope, and READPAST is not allowed there.
        var level = _dialect == SqlDialect.SqlServer ? IsolationLevel.ReadCommitted : IsolationLevel.Unspecified;
        await using var transaction = await _connection.BeginTransactionAsync(level, CancellationToken.None);
        var result = await work(transaction);
        await transaction.CommitAsync(CancellationToken.None);
        return result;
    });

    private async Task<int> RunAsync(DbTransaction transaction, string sql, params string?[] texts)
    {
        await using var command = CommandOf(_connection, transaction, sql, texts);
        return await command.ExecuteNonQueryAsync(CancellationToken.None);
    }

    private async Task<List<T>> ReadAsync<T>(
        DbTransaction? transaction, string sql, Func<DbDataReader, T> read, string?[] texts, CancellationToken stop)
    {
        await using var command = CommandOf(_connection, transaction, sql, texts);
        await using var reader = await command.ExecuteReaderAsync(stop);
        List<T> rows = [];
        while (await reader.ReadAsync(stop))
            rows.Add(read(reader));
        return rows;
    }
}
