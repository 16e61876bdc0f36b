using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Plans;

/// <summary>
/// Plans and carries out every call about many tasks or runs: changeTasks, runFailed, and retryRun with all. A dry run
/// and the real call take the same steps. Each item is judged just before its command is written, and the log checks
/// that command again. A call is not atomic, but one that ends halfway can be repeated. Use an instance for one call.
/// </summary>
/// <param name="state">Finds the tasks, and proposes the commands.</param>
/// <param name="intent">What the caller wants, and what it has agreed to.</param>
/// <param name="audit">Gets the tasks that change, or null.</param>
internal sealed class BulkPlanner(StateAccess state, Intent intent, AuditNotes? audit = null)
{
    // A task has room for only a few open runs. Its other times wait, and the loop polls for room. The loop gives up
    // when no time has got room for 10 s.
    private const int MaxIdlePolls = 100;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly int MaxWaiting = Math.Max(100_000, Plan.MaxItems);

    private readonly BulkWriter _writer = new(state.Replica, intent.Action.IsForTasks());
    private readonly List<(BulkItem Item, RepairVerdict Why)> _waiting = [];

    // Whether the first pass is over, so that every item that is judged now has waited.
    private bool _isPolling;

    /// <summary>
    /// Gives the verdict on an item. The number says for how many times of the same task this pass has already decided
    /// to open a run or to write a dismissal.
    /// </summary>
    public required Func<RepairCheck, BulkItem, int, RepairVerdict> Judge { private get; init; }

    /// <summary>Gets each item that has a command, before the next item is judged.</summary>
    public Action<BulkItem>? Planned { private get; init; }

    /// <summary>Can end the call before it writes so many commands.</summary>
    public Func<int, ApiError?>? RefuseWrite { private get; init; }

    public bool WaitsForRoom { get; init; } = true;

    public BulkTally Tally { get; } = new(state) { Audit = intent.IsDryRun ? null : audit };

    /// <summary>What a dry run has counted. Null in a real call.</summary>
    public PlanDraft? Draft { get; } = intent.NewDraft(state);

    /// <summary>
    /// Whether the next tasks are judged while the log applies the ones before. The verdict on a repair must wait,
    /// because it depends on the runs that earlier repairs have opened, and on their memory.
    /// </summary>
    private bool JudgesAhead => intent.Action.IsForTasks();

    /// <summary>Returns the error at which it stopped, or null.</summary>
    /// <param name="items">The times of one task must be together, the oldest first.</param>
    /// <param name="cancellationToken">Ends the loop between two writes.</param>
    public async Task<ApiError?> RunAsync(IEnumerable<BulkItem> items, CancellationToken cancellationToken)
    {
        _isPolling = false;
        var error = await WriteAsync(items, cancellationToken);
        var idlePolls = 0;
        while (error is null && _waiting.Count > 0 && idlePolls <= MaxIdlePolls)
        {
            if (idlePolls > 0)
                await Task.Delay(PollInterval, state.Time, cancellationToken);
            BulkItem[] again = [.. from one in _waiting orderby one.Item.Task.Value, one.Item.TimeMs select one.Item];
            _waiting.Clear();
            _isPolling = true;
            error = await WriteAsync(again, cancellationToken);
            var hasProgressed = _waiting.Count < again.Length;
            idlePolls = hasProgressed ? 0 : idlePolls + 1;
        }

        // The times that still wait are counted with the reason for their wait.
        _waiting.ForEach(one => Tally.Count(one.Item, one.Why));
        _waiting.Clear();
        return error is null ? null : AfterEarlierWrites(error);
    }

    /// <summary>Adds to an error how far the call has come.</summary>
    public ApiError AfterEarlierWrites(ApiError error) => Tally.Runs == 0 || intent.IsDryRun
        ? error
        : error.AfterEarlierWrites() with
        {
            Text = intent.Action.IsForTasks()
                ? ActionRefusals.SomeChanged(Tally.ChangedCount, error.Text)
                : ActionRefusals.SomeDone(Tally.Runs, intent.Action == PlanAction.Dismiss, error.Text),
        };

    private async Task<ApiError?> WriteAsync(IEnumerable<BulkItem> items, CancellationToken cancellationToken)
    {
        using var chunks = FindCommands(items).Chunk(_writer.MaxCommands).GetEnumerator();
        for (var hasChunk = chunks.MoveNext(); hasChunk;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var some = chunks.Current;
            if (intent.IsDryRun)
            {
                Array.ForEach(some, command => CountOrWait(command.Item, command.Verdict));
                hasChunk = chunks.MoveNext();
                continue;
            }

            if (RefuseWrite?.Invoke(some.Length) is { } refusal)
                return refusal;

            // Only one write is in progress, and only this method counts. So the order stays, and no lock is needed.
            List<(BulkCommand Command, ItemResult Result)> decided = new(some.Length);
            var writing = _writer.WriteAsync(some, (command, result) => decided.Add((command, result)));
            hasChunk = JudgesAhead && chunks.MoveNext();
            var error = await writing;
            decided.ForEach(one => CountApplied(one.Command, one.Result));
            if (error is not null)
                return error;
            hasChunk = JudgesAhead ? hasChunk : chunks.MoveNext();
        }

        return null;
    }

    /// <summary>Returns the items that have a command, for as many runs of each task as it has room for.</summary>
    private IEnumerable<BulkCommand> FindCommands(IEnumerable<BulkItem> items)
    {
        var check = default(RepairCheck);
        var opening = 0;
        foreach (var item in items)
        {
            if (item.Task != check?.View.Task.Id)
            {
                check = (item.Found ?? state.Tasks.Find(item.Task)) is { } task ? state.CheckOf(task) : null;
                opening = 0;
            }

            var verdict = VerdictOn(item, check, opening);
            if (verdict.Command is null)
            {
                CountOrWait(item, verdict);
                continue;
            }

            opening += verdict.Outcome == RepairOutcome.Hastens ? 0 : 1;
            Planned?.Invoke(item);
            yield return new(item, verdict, ExpectationOf(check!.View.Task));
        }
    }

    /// <summary>
    /// With a plan, the log checks that a task is still unedited when it is changed. It finds the task for that check
    /// only by name. The commands for runs have checks of their own.
    /// </summary>
    private Expectation? ExpectationOf(TaskRecord task) =>
        intent.Action.IsForTasks() && intent.Plan.Has(task.Id) && task.Definition.Name is [_, ..] name
            ? Expectations.OfTask(name, task)
            : null;

    /// <summary>The check is null if the task is gone.</summary>
    private RepairVerdict VerdictOn(BulkItem item, RepairCheck? check, int opening)
    {
        if (check is null)
            return Refusal(item, ResultCode.UnknownTask);

        // A time that has waited is judged again only when its task has room.
        if (_isPolling && item.NeedsRoom && !check.HasRoom(item.TimeMs, opening))
            return Refusal(item, ResultCode.TooManyRuns);

        // A dismissal is for one revision of its task, so a second one waits until the first is applied.
        if (intent is { Action: PlanAction.Dismiss, IsDryRun: false } && opening > 0)
            return Refusal(item, ResultCode.Changed);
        return WithinPlan(check.View, item, Judge(check, item, opening));
    }

    /// <summary>A dry run counts what a verdict would touch. A real call touches only that.</summary>
    private RepairVerdict WithinPlan(TaskRunsView view, BulkItem item, RepairVerdict verdict)
    {
        var task = view.Task;
        var touches = verdict.Command is not null || verdict.Outcome is RepairOutcome.NoRoom or RepairOutcome.NoMemory;
        if (!touches)
        {
            if (BulkTally.ReasonOf(verdict.Outcome) is { } reason)
                Draft?.Show(task, view.At(item.TimeMs), reason);
            return verdict;
        }

        if (intent.Plan.IsEdited(task))
            return new(RepairOutcome.Refused) { Error = Plan.Edited };

        // One command dismisses all its times, so all are left out if the person has not seen one of them.
        var isForTask = intent.Action.IsForTasks();
        var times = isForTask ? [] : verdict.Times ?? [view.At(item.TimeMs)];

        // The warnings of a dismissal come and go with the attempts of its run, so they do not count.
        var warnings = intent.Action == PlanAction.Dismiss ? 0 : verdict.Warnings.Count;
        if (!times.All(time => intent.Plan.Allows(task.Id, time, warnings)) || !intent.Plan.Allows(task.Id))
            return new(RepairOutcome.NotPlanned) { Runs = verdict.Runs };

        if (isForTask)
            Draft?.Count(task);
        else
            Draft?.Count(task, times, warnings);
        return verdict;
    }

    private void CountApplied(BulkCommand command, ItemResult result) =>
        CountOrWait(command.Item, AsApplied(command.Item, command.Verdict, result));

    private RepairVerdict AsApplied(BulkItem item, RepairVerdict verdict, ItemResult result)
    {
        if (result.Code is ResultCode.NothingToPause or ResultCode.NotPaused)
            return new(RepairOutcome.Known);
        if (result.Code != ResultCode.Ok)
            return Refusal(item, result.Code);
        return result.Existing ? new(RepairOutcome.Known) : verdict;
    }

    private RepairVerdict Refusal(BulkItem item, long code) =>
        RepairCheck.RefusedByLog(code) with { Error = state.ErrorOf(code, new TaskKey(item.Task, null)) };

    /// <summary>Counts the verdict as final, or lets the item wait for the next poll.</summary>
    private void CountOrWait(BulkItem item, RepairVerdict verdict)
    {
        var lacksRoom = verdict.Outcome is RepairOutcome.NoRoom or RepairOutcome.NoMemory;
        var canWait = WaitsForRoom && (lacksRoom || verdict.Code == ResultCode.Changed) && _waiting.Count < MaxWaiting;
        if (canWait && !intent.IsDryRun)
        {
            _waiting.Add((item with { Found = null }, verdict));
            return;
        }

        // A dry run assumes that the real call would get room by waiting.
        Tally.Count(item, canWait ? verdict with { Outcome = RepairOutcome.Opens, Error = null } : verdict);
    }
}
