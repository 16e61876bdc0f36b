using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// For a periodic task in the file of an import, finds its conflicting task: the task of the cluster that does the same
/// work under another id. For example, the cluster was lost on Monday, and the application declared "pay" again on
/// Tuesday, before the backup was restored. Usually both tasks have the same name. If the application was upgraded or
/// rolled back across a rename, one task has the former name of the other.
/// </summary>
internal sealed class ImportConflicts(StateAccess state, IImportSink sink)
{
    // The ids of the periodic tasks that were read from the file so far, and the names of those that are in a set. A
    // task with one of these ids does not conflict, whatever name it has by now.
    private readonly HashSet<long> _readIds = [];
    private readonly HashSet<string> _readNames = new(StringComparer.Ordinal);

    // The tasks of the cluster, by set and former name.
    private readonly Dictionary<string, ILookup<string, TaskId>> _byFormerName = new(StringComparer.Ordinal);

    /// <summary>When the backup was written. 0 for an export.</summary>
    public long BackupMs { get; set; }

    public static ApiError RefuseRenamed(TaskRecordMessage task, TaskRecord other) => new(
        ApiCode.Conflict,
        ImportRefusals.HasOtherName(task.Definition.View.Name, other.Definition.Name),
        ApiReason.NameTaken);

    /// <summary>Records an imported task so that it is not treated as conflicting with another imported task.</summary>
    public void NoteRead(TaskRecordMessage task)
    {
        if (task.Definition.View.Type != TaskType.Periodic)
            return;
        _readIds.Add(task.TaskId);
        if (!task.Definition.View.Set.IsEmpty)
            _readNames.Add(task.Definition.View.Name);
    }

    /// <summary>The conflicting task under the same name or under another name, or null.</summary>
    public TaskRecord? Find(TaskRecordMessage task)
    {
        var definition = task.Definition.View;
        var isNamedPeriodic = definition.Type == TaskType.Periodic && definition.Name.Length > 0;
        if (isNamedPeriodic && sink.FindByName(definition.Name) is { } sameName)
            return IsPeriodicAndNotFromFile(sameName) ? sameName : null;
        return FindRenamed(task);
    }

    /// <summary>
    /// The conflicting task if it has another name, or null. Only the tasks of a set can have such a conflicting task.
    /// </summary>
    public TaskRecord? FindRenamed(TaskRecordMessage task)
    {
        var definition = task.Definition.View;
        if (definition.Type != TaskType.Periodic || definition.Set.IsEmpty)
            return null;

        // If the cluster has the name or the id of the task, no task under another name stands for it.
        if (sink.FindByName(definition.Name) is not null || sink.Find(new TaskId(task.TaskId)) is not null)
            return null;

        var set = SetOf(definition);

        // The file has "pay". The cluster may have "charge", which was renamed from "pay". Or the file has "charge",
        // renamed from "pay", and the cluster has "pay" after a rollback.
        var withNewerName = TasksByFormerName(set)[definition.Name].Select(sink.Find);
        var withOlderName = task.FormerName.Length == 0 ? null : sink.FindByName(task.FormerName);
        return withNewerName.Prepend(withOlderName).OfType<TaskRecord>()
            .FirstOrDefault(candidate => CanBeRenamedConflict(candidate, set));
    }

    private static string SetOf(EncodedDefinition definition) => Encoding.UTF8.GetString(definition.Set);

    private ILookup<string, TaskId> TasksByFormerName(string set)
    {
        if (_byFormerName.TryGetValue(set, out var known))
            return known;
        var tasks = state.Tasks.Sets.Of(set).Order().Select(state.Tasks.Find).OfType<TaskRecord>()
            .ToLookup(static task => task.FormerName, static task => task.Id, StringComparer.Ordinal);
        _byFormerName[set] = tasks;
        return tasks;
    }

    private bool CanBeRenamedConflict(TaskRecord candidate, string set)
    {
        if (!IsPeriodicAndNotFromFile(candidate) || SetOf(candidate.Definition) != set)
            return false;

        // The candidate must have been created in place of the task of the file. If it is older than the backup, or the
        // file has its name too, both existed at the same time. It is then another task, whose name only happens to
        // match.
        var existedBeside = candidate.CreateTimeMs <= BackupMs || _readNames.Contains(candidate.Definition.Name);
        return !existedBeside;
    }

    private bool IsPeriodicAndNotFromFile(TaskRecord task) =>
        task.Definition.Type == TaskType.Periodic && !_readIds.Contains(task.Id.Value);
}
