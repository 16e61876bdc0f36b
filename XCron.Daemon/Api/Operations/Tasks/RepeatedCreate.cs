using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Recognizes a create that repeats an earlier one, for <see cref="CreateFlow"/>. A client that got no response repeats
/// its call. It must then get the existing task, even if the task's time has passed or the memory is full by then.
/// </summary>
internal sealed class RepeatedCreate(StateAccess state, WarningLog warningLog, TaskValidator validator)
{
    /// <summary>
    /// Looks at the creates that were refused before they reached the log. For each, it returns the task that an
    /// earlier call has created, or else an error.
    /// </summary>
    public async ValueTask<CreateOutcome[]> FindAsync(
        IReadOnlyList<RefusedCreate> refused, CancellationToken cancellationToken)
    {
        var names = new string?[refused.Count];
        for (var i = 0; i < names.Length; i++)
            names[i] = refused[i].Json is { } json ? NameIn(json) : null;

        // Another node may have acknowledged the first create, and this node may not have applied it yet. The barrier
        // waits for that, and is needed only if there is a name to look up.
        var hasNoNames = Array.TrueForAll(names, static name => name is null);
        var isFreshEnough = hasNoNames || await state.Replica.ReadBarrierAsync(cancellationToken);
        var outcomes = new CreateOutcome[names.Length];
        for (var i = 0; i < names.Length; i++)
            outcomes[i] = Find(refused[i], names[i], isFreshEnough);
        return outcomes;
    }

    /// <summary>
    /// Corrects outcomes with <see cref="CreateOutcome.IsNameTaken"/> if the existing task differs only in what
    /// <see cref="SameDefinition"/> ignores. Also adds the errors for missing queues and calendars, and the warnings.
    /// </summary>
    /// <param name="batch">A batch whose command was applied.</param>
    /// <param name="outcomes">One for each task of that command, in order.</param>
    public void Complete(CreateBatch batch, Span<CreateOutcome> outcomes)
    {
        var index = 0;
        foreach (var entry in new CreateCommand(batch.Command))
        {
            var outcome = outcomes[index];
            var holder = outcome.IsNameTaken ? state.Tasks.Find(outcome.Task) : null;
            var isRepeated = holder is not null && SameDefinition.Is(
                entry.Definition, holder.Definition, entry.CreateTimeMs - holder.CreateTimeMs, batch.HasRetry(index));
            var defaults = batch.DefaultsOf(index);
            if (isRepeated)
                outcome = CreateOutcome.OfExisting(holder!.Id);
            else if (holder is not null && defaults.Timezone)
                outcome = ExplainZone(outcome, entry.Definition, entry.CreateTimeMs, holder);
            else if (outcome.Unexplained == ResultCode.BreaksOrder)
                outcome = CreateOutcome.Of(ExplainOrder(entry.Definition));
            else if (outcome.Unexplained != 0)
                outcome = CreateOutcome.Of(StateErrors.ErrorWithoutState(outcome.Unexplained, entry.Definition)!);
            outcome = outcome.WithWarnings(state, warningLog, entry.Definition);
            if (defaults.DayOff && outcome.Warnings is { } warnings)
            {
                var dropped = DroppedPeriods.Of(entry.Definition, entry.FirstDueMs, state.Tasks.Calendars, state.NowMs);
                outcome = outcome with { Warnings = [.. warnings, .. dropped] };
            }

            outcomes[index] = outcome;
            index++;
        }
    }

    private static CreateOutcome ExplainZone(
        CreateOutcome nameTaken, EncodedDefinition create, long createTimeMs, TaskRecord holder) =>
        nameTaken with { Error = DefaultZone.ErrorOf(create, createTimeMs, holder) ?? nameTaken.Error };

    private static string? NameIn(ReadOnlyMemory<byte> json)
    {
        var task = new TaskDraft();
        return TaskJson.Read(json, ref task) is null && task.Has(TaskFields.Name) ? task.Text(TaskFields.Name) : null;
    }

    /// <summary>The fault may be gone, because a later task of the same command has mended it.</summary>
    private ApiError ExplainOrder(EncodedDefinition definition) => OrderFaults.Refuse(state, null, definition)
        ?? ApiError.BadRequest(
            "a task that this one needs or follows was created or changed only after it; send this one again, and "
            + "list each task after those that it needs");

    private CreateOutcome Find(RefusedCreate create, string? name, bool isFreshEnough)
    {
        if (name is null)
            return CreateOutcome.Of(create.Error);
        if (!isFreshEnough)
            return CreateOutcome.Of(WriteOutcome.NoMajority);
        return state.Tasks.FindHolder(name) is { } record && IsSame(create.Json, record)
            ? CreateOutcome.OfExisting(record.Id).WithWarnings(state, warningLog, record.Definition)
            : CreateOutcome.Of(create.Error);
    }

    /// <summary>
    /// Whether this request would have created the same task if it had arrived when the task was created.
    /// </summary>
    private bool IsSame(ReadOnlyMemory<byte> json, TaskRecord record)
    {
        var task = new TaskDraft();
        return (TaskJson.Read(json, ref task) ?? validator.Complete(ref task, record.CreateTimeMs)) is null
            && SameDefinition.Is(task.Encode(), record.Definition, hasRetry: RetryOptions.AreGiven(in task));
    }
}
