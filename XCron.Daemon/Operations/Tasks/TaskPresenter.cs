using System.Diagnostics;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Operations.Runs;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Runs;
using XCron.Daemon.Tasks.Store;

namespace XCron.Daemon.Operations.Tasks;

/// <summary>Shows a task.</summary>
internal sealed class TaskPresenter(ApiServices services)
{
    private const string Waiting = "waiting";

    private readonly RunPresenter _runs = new(services);

    public TaskResponse Of(TaskRecord record, Audience audience)
    {
        var definition = EncodedDefinition.Decode(record.Definition);
        TaskId[] followers = [.. record.Followers.Where(services.Shows)];
        var isUnlinked = services.Tasks.Unlinked.Contains(record);
        return new TaskResponse
        {
            TaskId = record.Id.ToString(),
            CreateTime = new Moment(record.CreateTimeMs),
            Type = (int)definition.Type,
            Format = definition.Format,
            Description = ScheduleWords.Of(record, definition, audience.Language),
            State = StateOf(record, services.Time),
            RunCount = record.RunCount,
            FailCount = record.FailCount,
            NextRunTime = Moment.OrNull(NextRunMs(record)),
            Paused = record.Phase == TaskPhase.Paused,
            LastRun = record.LastRun is { } last ? _runs.Of(record.Id, last) : null,
            OpenFailure = record.OpenFailure is { } failure ? _runs.Of(record.Id, failure) : null,
            CurrentRun = record.Runs?.FindFirstToExpire(outageEndMs: 0) is { } job ? _runs.Of(record.Id, job) : null,
            Predecessor = record.IsFollower && !isUnlinked && services.Shows(record.Predecessor)
                ? record.Predecessor.ToString()
                : null,
            PredecessorMissing = isUnlinked,
            Followers = followers.Length == 0 ? null : followers.Select(static id => id.ToString()),
            Recent = record.History?.ToList(EncodedDefinition.DefaultKeptRuns).Select(static run => RunPresenter.StatusName(run.Status))
                ?? [],
            Owner = OwnerOf(record),
        }.WithOptions(record.Definition, audience.SeesSecrets);
    }

    /// <summary>The state of a task in the API, including whether it is waiting for its queue now.</summary>
    public static string StateOf(TaskRecord task, TimeProvider time) => task switch
    {
        { HasOnlyHeldRuns: true } => StateOf(TaskPhase.Paused, isRunning: false),
        { Runs.AreWaiting: true } => Waiting,
        _ => StateOf(task.Definition, task.Phase, task.Runs is not null, NextRunMs(task), time),
    };

    /// <inheritdoc cref="StateOf(TaskRecord, TimeProvider)"/>
    public static string StateOf(in TaskFrame task, TimeProvider time) => task.IsRunning
        ? StateOf(task.ToRecord(queue: null), time)
        : StateOf(task.Definition, task.Phase, isRunning: false, NextRunMs(task), time);

    private static string StateOf(TaskPhase phase, bool isRunning) => isRunning ? "running" : phase switch
    {
        TaskPhase.Scheduled => "scheduled",
        TaskPhase.Paused => "paused",
        TaskPhase.Completed => "completed",
        TaskPhase.Failed => "failed",
        TaskPhase.Expired => "expired",
        _ => throw new UnreachableException($"No phase: {phase}."),
    };

    private static string StateOf(
        ReadOnlySpan<byte> definition, TaskPhase phase, bool isRunning, long nextRunMs, TimeProvider time)
    {
        var isWaiting = !isRunning && phase == TaskPhase.Scheduled && nextRunMs != 0
            && nextRunMs <= time.GetUtcNow().ToUnixTimeMilliseconds() && !EncodedDefinition.QueueOf(definition).IsEmpty;
        return isWaiting ? Waiting : StateOf(phase, isRunning);
    }

    /// <summary>When the task runs next, or 0.</summary>
    public static long NextRunMs(TaskRecord record) =>
        NextRunMs(record.Phase, record.QueuedDueMs, record.NextRunMs);

    public static long NextRunMs(in TaskFrame task) => NextRunMs(task.Phase, task.QueuedDueMs, task.NextRunMs);

    private static long NextRunMs(TaskPhase phase, long queuedDueMs, long nextRunMs) =>
        phase == TaskPhase.Paused ? 0 : queuedDueMs != 0 ? queuedDueMs : nextRunMs;

    /// <summary>The node that will run the task. Null if it has no future run or no owner.</summary>
    private string? OwnerOf(TaskRecord record)
    {
        var isOver = record is { Runs: null, IsFinished: true };
        return isOver ? null : _runs.NameOf(services.Tasks.Ownership.Of(record).Node);
    }
}
