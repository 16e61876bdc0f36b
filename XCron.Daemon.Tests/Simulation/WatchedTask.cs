using XCron.Daemon.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// What the owner of a task can know: what was asked for, what the service has done, and what the API has answered.
/// The log tells only when each request took effect. Nothing here follows the product's rules from step to step.
/// </summary>
internal sealed class WatchedTask
{
    /// <summary>Clocks that count as right differ by up to this much, and a run is claimed this early.</summary>
    public const long MarginMs = 2000;

    public WatchedTask(History history, List<DebtStep> steps, TaskId id, WatchedTask? before, ExpectedTimes expected)
    {
        var views = (from step in steps from task in step.Tasks where task.Id == id select (step, task)).ToList();
        (View, Predecessor, CreatedMs) = (views[^1].task, before, views[0].step.AtMs);
        GoneMs = View.IsGone ? views[^1].step.AtMs : long.MaxValue;
        DeletedMs = views[^1].step.Command.Claim is null ? GoneMs : long.MaxValue;
        RestoredMs = views.Find(static one => one.step.Command.Restore is not null).step?.AtMs ?? long.MaxValue;
        BackedUpMs = history.BackupOf(View.Name)?.TakenMs ?? long.MaxValue;
        Edits = before?.Edits ??
        [
            .. views.Where((one, index) => index == 0 || !one.task.Definition.Equals(views[index - 1].task.Definition))
                .Select(static one => Edit.Of(one.step, one.task)),
        ];
        var accepted = steps.FindAll(static step => step.IsAccepted);
        Calendars = accepted.FindAll(step => step.Command.SetCalendar?.Name == Edits[0].Definition.Calendar);
        Dismissals = accepted.FindAll(step =>
            step.Command.Dismiss?.TaskId == id.Value && (step.Dismissed > 0 || step.Command.Dismiss.UntilMs != 0));
        Corrections = accepted.FindAll(step => step.Command.Update is { CorrectedMs: not 0 } update
            && update.TaskId == id.Value);
        Successes = [.. SuccessesOf(history, id)];
        Confirmed = [.. DebtAuditor.SuccessesOf(history, id).Where(run => run.HeardMs <= BackedUpMs
            || !Successes.Exists(one => one.TimeMs == run.TimeMs && one.SaidMs < RestoredMs))];
        Audits = [.. DebtAuditor.AuditsOf(history, View.Name).Where(audit => CreatedMs < audit.AskedMs
            && audit.AnsweredMs < DeletedMs && (audit.AnsweredMs <= BackedUpMs || RestoredMs < audit.AskedMs))];
        DueTimes = before is null ? DueTime.AllOf(this, history, expected) : [];
    }

    /// <summary>The task at the end.</summary>
    public DebtView View { get; }

    /// <summary>Null for a task with a schedule.</summary>
    public WatchedTask? Predecessor { get; }

    public long CreatedMs { get; }

    /// <summary>The maximum unless it was deleted for good, or removed after it had finished.</summary>
    public long GoneMs { get; }

    /// <summary>The maximum unless somebody has deleted it for good.</summary>
    public long DeletedMs { get; }

    /// <summary>A restore undoes what happened between these two. Both are the maximum without a restore.</summary>
    public long BackedUpMs { get; }

    /// <inheritdoc cref="BackedUpMs"/>
    public long RestoredMs { get; }

    /// <summary>Those of the first task of its chain, beginning with the create.</summary>
    public List<Edit> Edits { get; }

    public List<DebtStep> Calendars { get; }

    /// <summary>Without those of one time whose answer said that nothing was dismissed.</summary>
    public List<DebtStep> Dismissals { get; }

    /// <summary>The updates that took its schedule back, because a clock had gone back.</summary>
    public List<DebtStep> Corrections { get; }

    /// <summary>Each time that the service has done, and when it said so. xcron may not have recorded it.</summary>
    public List<(long TimeMs, long SaidMs, long AnsweredMs)> Successes { get; }

    /// <summary>The successes that xcron has certainly recorded, and that no restore has undone.</summary>
    public List<ConfirmedRun> Confirmed { get; }

    public List<Audit> Audits { get; }

    /// <summary>A follower has none.</summary>
    public SortedDictionary<long, DueTime> DueTimes { get; }

    /// <summary>All times that it can come to owe.</summary>
    public IEnumerable<long> Times =>
        Predecessor?.Successes.Select(static one => one.TimeMs).Distinct() ?? DueTimes.Keys;

    /// <summary>Only the followers of successes inherit done_within.</summary>
    public bool IsWatchable =>
        Predecessor is null || (View.Definition.Format.Split(' ').Length == 2 && Predecessor.IsWatchable);

    /// <summary>The edit since which the chain has had done_within without a break, or null.</summary>
    public Edit? WatchAt(long atMs) => Edits.Where(edit => edit.AtMs <= atMs).Reverse()
        .TakeWhile(static edit => edit.Definition.DoneWithinMs != 0).LastOrDefault();

    /// <summary>The definitions that were in force at some moment of a span.</summary>
    public List<TaskDefinition> DefinitionsIn(long fromMs, long toMs) =>
    [
        .. Edits.Where((edit, index) => edit.AtMs <= toMs && !(Edits.ElementAtOrDefault(index + 1)?.AtMs < fromMs))
            .Select(static edit => edit.Definition),
    ];

    public IEnumerable<DueTime> Between(long firstMs, long lastMs) =>
        DueTimes.Values.SkipWhile(time => time.Ms < firstMs).TakeWhile(time => time.Ms <= lastMs);

    /// <summary>The number of the calendar that is in force, and since when. Both are 0 without a calendar.</summary>
    public (int Number, long SinceMs) CalendarAt(long atMs) =>
        Calendars.FindLastIndex(step => step.AtMs <= atMs) is >= 0 and var number
            ? (number, Calendars[number].AtMs)
            : default;

    /// <summary>The service says that it is done with its response, or with the report of a worker.</summary>
    private static IEnumerable<(long, long, long)> SuccessesOf(History history, TaskId id)
    {
        var calls = history.Calls.FindAll(call => call.Task == id);
        var reports =
            from report in history.Operations
            where report.Call == "reportRun" && report.Body.Contains("\"status\":\"ok\"", StringComparison.Ordinal)
            join call in calls.DistinctBy(static call => call.Token) on report.Body.Split('"')[3] equals call.Token
            select (call.ScheduledMs, report.InvokedMs, Math.Max(report.InvokedMs, report.EndedMs));
        return reports.Concat(from call in calls where call.IsOk
            select (call.ScheduledMs, call.AnsweredMs, call.AnsweredMs));
    }
}

/// <summary>A create or an update. Because clocks differ, it counts from somewhere between two times.</summary>
internal sealed record Edit(long AtMs, long EarliestMs, long LatestMs, TaskDefinition Definition, long NextDueMs)
{
    public static Edit Of(DebtStep step, DebtView task) => new(
        step.AtMs, Math.Min(task.EditedMs, step.AtMs), Math.Max(task.EditedMs, step.ClockMs) + WatchedTask.MarginMs,
        task.Definition, task.NextDueMs);
}
