using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>Logs each warning about a task once, when the task gets it.</summary>
internal sealed class WarningLog(Action<TaskId, string> log)
{
    /// <summary>For a dry run.</summary>
    public static WarningLog Silent { get; } = new(static (_, _) => { });

    /// <summary>Returns the warnings of a definition that was just stored, and logs those that are new.</summary>
    /// <param name="task">The task.</param>
    /// <param name="definition">Its encoded definition.</param>
    /// <param name="before">Its definition before the call, or empty if it is a new task.</param>
    public Wording[] Report(TaskId task, EncodedDefinition definition, EncodedDefinition before = default)
    {
        var warnings = TaskWarnings.Of(definition);
        var isAllNew = warnings.Length == 0 || before.IsEmpty;
        foreach (var warning in isAllNew ? warnings : [.. warnings.Except(TaskWarnings.Of(before))])
            log(task, warning.English);
        return warnings;
    }
}
