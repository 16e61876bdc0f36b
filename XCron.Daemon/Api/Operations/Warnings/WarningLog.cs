using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>Logs each warning about a task once, when the task gets it.</summary>
internal sealed class WarningLog(Action<TaskId, string> log)
{
    /// <summary>For a dry run.</summary>
    public static WarningLog Silent { get; } = new(static (_, _) => { });

    /// <summary>
    /// Returns the warnings of a definition that was just stored, and logs the warnings that are new.
    /// </summary>
    /// <param name="before">The task's definition before the call, or empty if the task is new.</param>
    public Wording[] Report(TaskId task, EncodedDefinition definition, EncodedDefinition before = default)
    {
        var warnings = TaskWarnings.Of(definition);
        var mayHaveOldWarnings = warnings.Length > 0 && !before.IsEmpty;
        var newWarnings = mayHaveOldWarnings ? [.. warnings.Except(TaskWarnings.Of(before))] : warnings;
        foreach (var warning in newWarnings)
            log(task, warning.English);
        return warnings;
    }
}
