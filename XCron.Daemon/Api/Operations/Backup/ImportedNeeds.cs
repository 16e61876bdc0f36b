using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>Lines come in any order, so what tasks need is known and judged only at the end of an import.</summary>
internal sealed class ImportedNeeds(StateAccess state, MemoryBudget budget, bool isDryRun) : IDisposable
{
    /// <summary>The objects of a line that is kept, beside their content.</summary>
    private const int LineBytes = 512;

    private readonly OrderCheck _check = state.Tasks.Order.NewCheck();
    private readonly MemoryReservation _memory = new(budget);
    private readonly HashSet<string> _names = new(StringComparer.Ordinal);
    private readonly List<(LineContent Content, long Line)> _finished = [];

    public IEnumerable<Wording> Warnings => OrderFaults.WarningsOf(_check, state.Guard);

    public void NoteRead(TaskRecordMessage task) => _names.UnionWith(task.Definition.View.Needs);

    /// <summary>The state does not have the tasks of a dry run, so the check gets all that can be needed.</summary>
    public void NoteCreated(TaskRecordMessage task)
    {
        EncodedDefinition definition = task.Definition;
        if (definition.IsInOrder || (isDryRun
            && (task.Predecessor != 0 || task.Followers.Count > 0 || definition.Watch != default)))
            _check.Add(new TaskId(task.TaskId), definition);
    }

    /// <summary>Keeps a finished task that a later line may need. Returns the error if there is no memory.</summary>
    public ApiError? Keep(LineContent content, long line)
    {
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

    public bool IsNeeded(TaskRecordMessage task) => task.Definition.View.Name is var name
        && (_names.Contains(name) || state.Tasks.Needs.Contains(name));

    public void Dispose() => _memory.Dispose();
}
