using XCron.Daemon.Contract;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>
/// Limits the size of a task and of its line in an export. A single request cannot create a larger task. But without
/// this limit, several updates or a manually written line could, and the line could then not be imported.
/// </summary>
internal static class TaskSize
{
    /// <summary>
    /// How much larger a definition can be than its request: a time zone and other defaults, and a few bytes for each
    /// of 64 headers and 16 tags.
    /// </summary>
    private const int BeyondRequestBytes = 1024;

    /// <summary>A single byte, DEL in the text of a body, becomes \u007F in a line.</summary>
    private const int MaxEscaped = 6;

    /// <summary>The size of all field names, numbers and times of the task and its open runs.</summary>
    private const int BeyondDefinitionBytes = 16 * 1024;

    /// <summary>A restore writes a task as one log entry, which also needs room for its history.</summary>
    private const int MaxBytesWithRuns = ApiLimits.MaxEntryBytes - (2 * 1024 * 1024);

    public static int MostDefinitionBytes(int maxRequestBytes) => maxRequestBytes + BeyondRequestBytes;

    /// <summary>Each open run can have its own body.</summary>
    public static int MostLineBytes(int maxRequestBytes) =>
        ((MostDefinitionBytes(maxRequestBytes) + (OpenRuns.MaxCount * maxRequestBytes)) * MaxEscaped)
        + BeyondDefinitionBytes;

    /// <summary>
    /// Returns an error if the update makes the task too large for a restore, or null. Its open runs can keep the
    /// former body beside the new one. A task that is already too large may change, but not grow.
    /// </summary>
    public static ApiError? CheckUpdate(TaskRecord task, EncodedDefinition definition)
    {
        if (task.Runs.IsEmpty)
            return null;

        var beforeBytes = BytesWithRuns(task);
        var afterBytes = beforeBytes - task.DefinitionBytes.Length + definition.Bytes.Length
            + TaskGrowth.OfKeptBodies(task, definition);
        return afterBytes <= Math.Max(beforeBytes, MaxBytesWithRuns)
            ? null
            : new ApiError(ApiCode.TooLarge, TaskRefusals.TooLargeWithRuns(afterBytes, MaxBytesWithRuns));
    }

    /// <summary>Like <see cref="CheckUpdate"/>, for a new run with a body of its own.</summary>
    public static ApiError? CheckRun(TaskRecord task, int bodyBytes)
    {
        var bytes = BytesWithRuns(task) + bodyBytes;
        return bytes <= MaxBytesWithRuns ? null : new ApiError(
            ApiCode.TooLarge,
            TaskRefusals.TooLargeWithBodies(bytes, MaxBytesWithRuns));
    }

    /// <summary>Returns an error if the definition is too large, or null.</summary>
    public static ApiError? Check(int definitionBytes, int maxRequestBytes)
    {
        var most = MostDefinitionBytes(maxRequestBytes);
        return definitionBytes <= most
            ? null
            : new ApiError(
                ApiCode.TooLarge,
                TaskRefusals.TooLarge(definitionBytes, most, maxRequestBytes, BeyondRequestBytes));
    }

    private static int BytesWithRuns(TaskRecord task)
    {
        var bytes = task.DefinitionBytes.Length + (task.OwnBodies?.BodyBytes ?? 0);
        foreach (var run in task.Runs)
            bytes += run.Body?.Length ?? 0;
        return bytes;
    }
}
