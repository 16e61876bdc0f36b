using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Store;

/// <summary>What the index keeps of each task, so that a scan can skip the task without reading it.</summary>
/// <param name="EarliestRunMs">See <see cref="TaskFrame.EarliestRunMs"/>.</param>
internal readonly record struct ScanKeys(long EarliestRunMs, bool IsPeriodic)
{
    public static ScanKeys Of(in TaskFrame task) =>
        new(task.EarliestRunMs, task.Definition.Type == TaskType.Periodic);

    public static ScanKeys Of(TaskRecord task) =>
        new(TaskFrame.EarliestRunOf(task), task.Definition.Type == TaskType.Periodic);
}
