using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>Turns the record of a task into its form in the API, for queryTask and listTasks.</summary>
internal sealed class TaskPresenter(StateAccess state, IClusterView clusterView, ApiSettings settings)
{
    private readonly RunPresenter _runs = new(state, clusterView, settings);
    private readonly RepairPresenter _repairs = new(state, only: null);

    public TaskResponse Of(TaskRecord record, Audience audience, bool showsLogs = false)
    {
        var definition = EncodedDefinition.Decode(record.DefinitionBytes);
        TaskId[] followers = [.. record.Followers.Where(state.Shows)];
        var view = state.ViewOf(record);
        var name = definition.Name;

        // RunPresenter shows the log of a run's worker only if it gets the view.
        var viewForLogs = showsLogs ? view : null;
        var isUnlinked = state.Tasks.Unlinked.Contains(record);
        var recent = view.NewestRows(EncodedDefinition.DefaultKeptRuns);
        return new TaskResponse
        {
            TaskId = record.Id.ToString(),
            CreateTime = new Moment(record.CreateTimeMs),
            Type = (int)definition.Type,
            Format = definition.Format,
            Description = ScheduleWords.Of(record, definition, audience.Language),
            State = TaskStates.Of(record, state.NowMs),
            RunCount = record.RunCount,
            FailCount = record.FailCount,
            NextRunTime = Moment.OrNull(TaskStates.NextRunMs(record)),
            DueTime = record.Definition.Type == TaskType.OneShot ? Moment.OrNull(record.NextDueMs) : null,
            NextAttemptTime = Moment.OrNull(
                record.Runs.Select(static run => run.NextAttemptMs).Where(static atMs => atMs != 0).Order()
                    .FirstOrDefault()),
            Paused = record.Phase == TaskPhase.Paused,
            PausedBy = ResponseValue.OrNull(record.Pause?.By ?? ""),
            PauseTime = Moment.OrNull(record.Pause?.TimeMs ?? 0),
            PauseUser = ResponseValue.OrNull(record.Pause?.User ?? ""),
            PauseNote = ResponseValue.OrNull(record.Pause?.Note ?? ""),
            PausedUntil = Moment.OrNull(record.Pause?.UntilMs ?? 0),
            QueuePaused = record.Queue is { Limits.IsPaused: true },
            Backfill = BackfillOf(record, audience),
            LastRun = record.LastRun is { } last ? _runs.Of(record.Id, name, last, viewForLogs) : null,
            OpenFailure = record.OpenFailure is { } failure ? _runs.Of(record.Id, name, failure, viewForLogs) : null,
            NextRepair = _repairs.NextRepairOf(view, audience.Language, settings.DefaultZone),
            WaitsFor = _repairs.WaitOf(record, record.Runs.FindNotBegun()?.ScheduledMs ?? record.NextDueMs),
            Watched = record.IsWatched,
            Outstanding = view.OutstandingCount,
            DismissedUntil = view.DismissedUntilMs > state.NowMs ? new Moment(view.DismissedUntilMs) : null,
            // Only long jobs are shown here. Of several, it is the one whose worker must report first.
            CurrentRun = record.Runs.FindFirstToExpire(outageEndMs: 0) is { } job
                ? _runs.Of(record.Id, name, job, viewForLogs)
                : null,
            Predecessor = record.IsFollower && !isUnlinked && state.Shows(record.Predecessor)
                ? record.Predecessor.ToString()
                : null,
            PredecessorMissing = isUnlinked,
            Followers = followers.Length == 0 ? null : followers.Select(static id => id.ToString()),
            Recent = recent.Select(static run => RunPresenter.StatusName(run.Status)),
            Slowdown = Slowdown.Of(recent) is var (durationMs, usualMs)
                ? new() { Duration = ResponseValue.Seconds(durationMs), Usual = ResponseValue.Seconds(usualMs) }
                : null,
            Owner = OwnerOf(record),
        }.WithOptions(record.DefinitionBytes, audience.SeesSecrets);
    }

    /// <summary>The progress of the backfill of which the task is a step, or else of its own last backfill.</summary>
    private BackfillProgress? BackfillOf(TaskRecord record, Audience audience)
    {
        var first = Backfills.FirstOf(record, state.Tasks) ?? record;
        if (first is not { Backfill.All: [_, ..] })
            return null;
        var reports = new RunReports(state.Tasks, state.Guard?.Prefix, settings.DefaultZone, state.NowMs);
        return reports.ProgressOf(first).WithWords(audience.Language);
    }

    /// <summary>The node that will run the task. Null if it has no future run or no owner.</summary>
    private string? OwnerOf(TaskRecord record)
    {
        var isOver = record is { Runs.IsEmpty: true, IsFinished: true };
        return isOver ? null : _runs.NameOf(state.Tasks.Ownership.Of(record).Node);
    }
}
