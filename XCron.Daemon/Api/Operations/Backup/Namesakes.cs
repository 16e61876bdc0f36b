using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Finds the periodic task of the cluster that does the work of one in the file, under another id. Usually it has the
/// same name. If the application was upgraded or rolled back across a rename, one has the former name of the other.
/// </summary>
internal sealed class Namesakes(StateAccess state, IImportTarget target)
{
    // The periodic tasks of the file. None of them is a namesake, whatever name it has by now.
    private readonly HashSet<long> _readIds = [];
    private readonly HashSet<string> _readNames = new(StringComparer.Ordinal);

    // The tasks of the cluster, by set and former name.
    private readonly Dictionary<string, ILookup<string, TaskId>> _renamed = new(StringComparer.Ordinal);

    /// <summary>0 for an export.</summary>
    public long BackupMs { get; set; }

    public static ApiError RefuseRenamed(TaskRecordMessage task, TaskRecord other) => new(
        ApiCode.Conflict,
        $"\"{task.Definition.View.Name}\" exists under the name \"{other.Definition.Name}\", and both would run; "
        + "restore with replace, or delete that task",
        ApiReason.NameTaken);

    public void NoteRead(TaskRecordMessage task)
    {
        if (task.Definition.View.Type != TaskType.Periodic)
            return;
        _readIds.Add(task.TaskId);
        if (!task.Definition.View.Set.IsEmpty)
            _readNames.Add(task.Definition.View.Name);
    }

    public TaskRecord? Find(TaskRecordMessage task) =>
        task.Definition.View is { Type: TaskType.Periodic, Name: not "" and var name }
        && target.FindByName(name) is { } other ? (IsOther(other) ? other : null) : FindRenamed(task);

    /// <summary>The namesake, if it has another name.</summary>
    public TaskRecord? FindRenamed(TaskRecordMessage task)
    {
        var definition = task.Definition.View;
        if (definition.Type != TaskType.Periodic || definition.Set.IsEmpty
            || target.FindByName(definition.Name) is not null || target.Find(new TaskId(task.TaskId)) is not null)
            return null;

        var set = SetOf(definition);
        if (!_renamed.TryGetValue(set, out var renamed))
        {
            _renamed[set] = renamed = state.Tasks.Sets.Of(set).Order().Select(state.Tasks.Find).OfType<TaskRecord>()
                .ToLookup(static one => one.FormerName, static one => one.Id, StringComparer.Ordinal);
        }

        // A task that existed beside this one is another task, which has only taken a free name.
        return renamed[definition.Name].Select(target.Find)
            .Prepend(task.FormerName.Length == 0 ? null : target.FindByName(task.FormerName)).OfType<TaskRecord>()
            .FirstOrDefault(one => IsOther(one) && SetOf(one.Definition) == set && one.CreateTimeMs > BackupMs
                && !_readNames.Contains(one.Definition.Name));
    }

    private static string SetOf(EncodedDefinition definition) => Encoding.UTF8.GetString(definition.Set);

    private bool IsOther(TaskRecord task) =>
        task.Definition.Type == TaskType.Periodic && !_readIds.Contains(task.Id.Value);
}
