using System.Globalization;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>An element of task_ids: an id, or "id:fingerprint" for a task as a dry run has seen it.</summary>
/// <param name="Id">The task.</param>
/// <param name="Fingerprint">Changes with an edit, a pause and a resume, but not with a run. Null for any.</param>
internal readonly record struct ListedTask(TaskId Id, long? Fingerprint)
{
    // The lowest bits stand for the time of a one-time task. An update can move it and leave the definition as it is.
    private const int TimeBits = 20;
    private const long TimeMask = (1L << TimeBits) - 1;

    public static ListedTask Of(TaskRecord task)
    {
        var content = StoredCalendar.HashOf(task.Definition.Bytes) ^ (task.Phase == TaskPhase.Paused ? 1 : 0)
            ^ ((task.Pause?.TimeMs ?? 0) << 1);
        var isWaitingOnce = task.NextDueMs != 0 && task.Definition.Type == TaskType.OneShot;
        return new(task.Id, (content << TimeBits) | (isWaitingOnce ? 1 + (task.NextDueMs % TimeMask) : 0));
    }

    /// <summary>Returns null if the text has neither form.</summary>
    public static ListedTask? Parse(string text)
    {
        var parts = text.Split(':', 2);
        if (!long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out var id) || id == 0)
            return null;
        return parts.Length == 1 ? new(new TaskId(id), null)
            : long.TryParse(parts[1], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var fingerprint)
                ? new(new TaskId(id), fingerprint)
            : null;
    }

    /// <summary>Whether nobody has edited the task. A one-time task that has fired has no time to compare.</summary>
    public bool Describes(TaskRecord task) => Fingerprint is not { } listed
        || (Of(task).Fingerprint is var now && (now == listed || now == (listed & ~TimeMask)));

    public override string ToString() => Fingerprint is { } fingerprint ? $"{Id}:{fingerprint:x}" : Id.ToString();
}
