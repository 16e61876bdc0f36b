using System.Data.Common;
using System.Text;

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
    private readonly OutboxRelay _relay;
    private readonly TimeProvider _time;
    private readonly IXCronClient? _fake;

    internal XCronOutbox(TaskFields fields, OutboxRelay relay, TimeProvider time, IXCronClient? fake) =>
        (_fields, _relay, _time, _fake) = (fields, relay, time, fake);

    /// <summary>
    /// Schedules a task if the transaction commits. A delay counts from now. A one-time task whose time has passed when
    /// it reaches xcron runs at once. To change a task that exists, also a periodic one, set
    /// <see cref="XCronTaskOptions.Replace"/>.
    /// </summary>
    /// <param name="transaction">In EF Core, <c>GetDbTransaction()</c> of yours.</param>
    /// <param name="task">The task.</param>
    /// <param name="cancellationToken">Cancels the insert.</param>
    public Task ScheduleAsync(DbTransaction transaction, XCronTask task, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(task);
        if (_fake is not null)
            return _fake.ScheduleAsync(task, note: null, cancellationToken);

        // With a fixed time, a row that is sent twice finds its own task.
        var timed = task.Delay is { } delay
            ? XCronTask.At(task.Name, _time.GetUtcNow() + delay, task.Path, task.Body, task.Options)
            : task;
        var create = _fields.ToCreate(_fields.IsForeign(timed) ? timed : _fields.Resolve(timed))
            .With("if_past", task.Schedule is null ? "run" : null);
        return InsertAsync(transaction, task.Name, Encoding.UTF8.GetString(Servers.BytesOf(create)), cancellationToken);
    }

    /// <summary>Deletes a task if the transaction commits, and if the task exists.</summary>
    public Task DeleteAsync(DbTransaction transaction, string name, CancellationToken cancellationToken = default) =>
        _fake?.DeleteAsync(name, cancellationToken) ?? InsertAsync(transaction, name, task: null, cancellationToken);

    private async Task InsertAsync(
        DbTransaction transaction, string name, string? task, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        if (!XCronTask.IsName(name))
            throw new ArgumentException($"The name is '{name}'; must be 1 to 128 of A-Za-z0-9._:/-", nameof(name));
        await OutboxTable.InsertAsync(transaction, name, task, _time.GetUtcNow(), cancellationToken);
        _relay.Wake();
    }

    /// <summary>A test registers it. Its client then gets the calls, and the table is not used.</summary>
    internal sealed record StandIn(IXCronClient Client);
}
