using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Follows the option <c>needs</c> through an import. Lines come in any order, so two things are known only at the end
/// of the file: which finished tasks must be imported because another task needs them, and which tasks get a warning
/// because they cannot rely on a task that they need or follow.
/// </summary>
internal sealed class ImportedNeeds(StateAccess state, MemoryBudget budget, bool isDryRun) : IDisposable
{
    /// <summary>The memory that a kept line takes besides its encoded size.</summary>
    private const int LineBytes = 512;

    private readonly OrderCheck _check = state.Tasks.Order.NewCheck();
    private readonly MemoryReservation _memory = new(budget);
    private readonly HashSet<string> _neededNames = new(StringComparer.Ordinal);
    private readonly List<(LineContent Content, long Line)> _finished = [];

    public IEnumerable<Wording> Warnings => OrderFaults.WarningsOf(_check, state.Guard);

    /// <summary>Remembers the names that a task of the file needs, for <see cref="IsNeeded"/>.</summary>
    public void NoteRead(TaskRecordMessage task) => _neededNames.UnionWith(task.Definition.View.Needs);

    /// <summary>Adds a created task to the check that finds the warnings.</summary>
    public void NoteCreated(TaskRecordMessage task)
    {
        EncodedDefinition definition = task.Definition;

        // The check is about tasks with in_order, and looks up in the state what they need or follow. A dry run writes
        // nothing to the state, so the check must then be given those other tasks too.
        if (definition.IsInOrder || (isDryRun && CanBeReliedOn(task)))
            _check.Add(new TaskId(task.TaskId), definition);
    }

    /// <summary>Keeps a finished task that a later line may need. Returns the error if there is no memory.</summary>
    public ApiError? Keep(LineContent content, long line)
    {
        // The negative second argument lets an import exceed the limit of task memory by that much.
        var error = _memory.Add(LineBytes + content.Item!.CalculateSize(), -ImportBatch.SpareBytes(budget));
        if (error is not null)
            return error;
        NoteRead(content.Item.Task);
        _finished.Add((content, line));
        return null;
    }

    /// <summary>The kept tasks, which no longer count as memory here. Call this only once.</summary>
    public List<(LineContent Content, long Line)> TakeFinished()
    {
        _memory.ReleaseAll();
        return _finished;
    }

    public bool IsNeeded(TaskRecordMessage task)
    {
        var name = task.Definition.View.Name;
        return _neededNames.Contains(name) || state.Tasks.Needs.Contains(name);
    }

    public void Dispose() => _memory.Dispose();

    /// <summary>
    /// Whether a task with in_order can need or follow this one: it is in a chain, or has done_within.
    /// </summary>
    private static bool CanBeReliedOn(TaskRecordMessage task)
    {
        var isInChain = task.Predecessor != 0 || task.Followers.Count > 0;
        return isInChain || task.Definition.View.Watch.WithinMs != 0;
    }
}
