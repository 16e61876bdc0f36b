using System.Data;
using System.Data.Common;
using System.Text;
using System.Transactions;

namespace XCron.Client;

/// <summary>
/// Schedules and deletes tasks in a transaction of your database. A call only inserts a row into the table
/// <c>xcron_outbox</c>, so it never waits for xcron, and a rollback leaves nothing. The rows are sent in the
/// background, and those of one name in their order. Register it with <see cref="XCronServices.AddXCronOutbox"/>.
/// Thread-safe.
/// </summary>
/// <remarks>After <c>AddFakeXCron</c>, a call goes to the fake at once.</remarks>
public sealed class XCronOutbox
{
    private readonly TaskFields _fields;
    private readonly OutboxRelays _relays;
    private readonly string _application;
    private readonly TimeProvider _time;
    private readonly IXCronClient? _fake;

    internal XCronOutbox(
        TaskFields fields, OutboxRelays relays, string application, TimeProvider time, IXCronClient? fake) =>
        (_fields, _relays, _application, _time, _fake) = (fields, relays, application, time, fake);

    /// <summary>
    /// Schedules a task if the transaction commits. A delay counts from now. A one-time task whose time has passed when
    /// it reaches xcron runs at once. To change a one-time task that exists, set
    /// <see cref="XCronTaskOptions.Replace"/>.
    /// </summary>
    /// <param name="transaction">In EF Core, <c>GetDbTransaction()</c> of yours.</param>
    /// <param name="task">The task.</param>
    /// <param name="cancellationToken">Cancels the insert.</param>
    public Task ScheduleAsync(DbTransaction transaction, XCronTask task, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(task);
        return _fake?.ScheduleAsync(task, note: null, cancellationToken)
            ?? InsertAsync(ConnectionOf(transaction), transaction, task.Name, BodyOf(task), cancellationToken);
    }

    /// <summary>
    /// Deletes a task if the transaction commits, and if the task exists. After the commit, this application refuses
    /// the callbacks of the task. A service without this outbox gets them until the delete has reached xcron.
    /// </summary>
    public Task DeleteAsync(DbTransaction transaction, string name, CancellationToken cancellationToken = default) =>
        _fake?.DeleteAsync(name, cancellationToken)
        ?? InsertAsync(ConnectionOf(transaction), transaction, name, task: null, cancellationToken);

    /// <summary>Like <see cref="ScheduleAsync"/>, within a <see cref="TransactionScope"/>.</summary>
    /// <param name="connection">In EF Core, <c>Database.GetDbConnection()</c>. It can be closed.</param>
    /// <param name="task">The task.</param>
    /// <param name="cancellationToken">Cancels the insert.</param>
    public Task ScheduleInScopeAsync(
        DbConnection connection, XCronTask task, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(task);
        return _fake?.ScheduleAsync(task, note: null, cancellationToken)
            ?? InsertInScopeAsync(connection, task.Name, BodyOf(task), cancellationToken);
    }

    /// <summary>Like <see cref="DeleteAsync"/>, within a <see cref="TransactionScope"/>.</summary>
    public Task DeleteInScopeAsync(
        DbConnection connection, string name, CancellationToken cancellationToken = default) =>
        _fake?.DeleteAsync(name, cancellationToken)
        ?? InsertInScopeAsync(connection, name, task: null, cancellationToken);

    private static DbConnection ConnectionOf(DbTransaction transaction)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return transaction.Connection ?? throw new InvalidOperationException("The transaction has ended.");
    }

    private string BodyOf(XCronTask task)
    {
        var create = _fields.ToCreate(_fields.IsForeign(task) ? task : _fields.Resolve(task))
            .With("if_past", task.Schedule is null ? "run" : null);
        if (task.Delay is not null)
            OutboxCreate.TagDelay(create);

        // An instance that is switched off may not know its URL. Another service must not put in its own.
        if ((string?)create["callback"]!["url"] is ['/', ..])
            create.Insert(0, OutboxRow.Application, _application);
        return Encoding.UTF8.GetString(Servers.BytesOf(create));
    }

    private async Task InsertInScopeAsync(
        DbConnection connection, string name, string? task, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connection);
        var scope = Transaction.Current ?? throw new InvalidOperationException(
            "There is no TransactionScope. Create one with TransactionScopeAsyncFlowOption.Enabled.");
        var wasClosed = connection.State == ConnectionState.Closed;
        if (wasClosed)
            await connection.OpenAsync(cancellationToken);
        try
        {
            // A connection that was opened before the scope would commit the row at once.
            connection.EnlistTransaction(scope);
            await InsertAsync(connection, transaction: null, name, task, cancellationToken);
        }
        finally
        {
            if (wasClosed)
                await connection.CloseAsync();
        }
    }

    private async Task InsertAsync(
        DbConnection connection,
        DbTransaction? transaction,
        string name,
        string? task,
        CancellationToken cancellationToken)
    {
        if (!XCronTask.IsName(name))
            throw new ArgumentException($"The name is '{name}'; must be 1 to 128 of A-Za-z0-9._:/-", nameof(name));
        var row = new OutboxRow(Id: 0, name, task, Error: null, _time.GetUtcNow().ToUnixTimeMilliseconds());
        var schema = await OutboxTable.InsertAsync(connection, transaction, row, cancellationToken);
        _relays.NoteInsert(connection, schema, row);
    }

    /// <summary>A test registers it. Its client then gets the calls, and the table is not used.</summary>
    internal sealed record StandIn(IXCronClient Client);
}
