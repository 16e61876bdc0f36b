namespace XCron.Daemon.Tests.Soak;

/// <summary>A request of a watched task, and whether the service answered it with a success.</summary>
internal sealed record WatchedCall(string Task, string RunId, long ScheduledMs, bool IsOk);

/// <summary>A row of listRuns. A row for missed times reaches up to a later time.</summary>
internal sealed record WatchedRow(
    string RunId, long ScheduledMs, long UntilMs, string Status, string Work, int Attempt);

/// <summary>What the API showed of a task. Its history was read before its outstanding times.</summary>
internal sealed record WatchedSight(string Task, WatchedRow[] Rows, long[] Outstanding, bool HasIncident);

/// <summary>A change takes effect somewhere between the first request for it and its acknowledgement.</summary>
internal readonly record struct Between(long FromMs, long ToMs)
{
    public static readonly Between Never = new(long.MaxValue, long.MaxValue);
}

/// <summary>What an operator did with a watched task. It is due every 2 s, and after its edit every 3 s.</summary>
internal sealed record WatchedStory
{
    public required Between Created { get; init; }

    /// <summary>When it got done_within.</summary>
    public required Between Watched { get; init; }

    public Between Edited { get; init; } = Between.Never;

    /// <summary>Whether done_within was removed again.</summary>
    public bool IsUnwatched { get; init; }

    public bool OnlyLatest { get; init; }

    /// <summary>The times whose dismissal was acknowledged.</summary>
    public IReadOnlyList<long> Dismissed { get; init; } = [];

    /// <summary>The task goes on. The times up to this one are judged, and their deadlines have passed.</summary>
    public required long UntilMs { get; init; }
}

/// <summary>
/// Checks that every due time of a watched task is accounted for, as far as that can be seen from outside. It computes
/// the due times itself. Pure.
/// </summary>
internal sealed class SoakDebtChecker(WatchedStory story, IReadOnlyCollection<WatchedCall> calls)
{
    private const long FirstEveryMs = 2000;
    private const long LaterEveryMs = 3000;

    private readonly List<string> _findings = [];

    /// <summary>The times that were certainly due.</summary>
    public IEnumerable<long> DueTimes()
    {
        for (var timeMs = (story.Created.ToMs / 1000 * 1000) + 1000; timeMs <= story.UntilMs; timeMs += 1000)
        {
            var (isOld, isNew) = (timeMs % FirstEveryMs == 0, timeMs % LaterEveryMs == 0);
            if ((isOld && (isNew || timeMs < story.Edited.FromMs)) || (isNew && timeMs > story.Edited.ToMs))
                yield return timeMs;
        }
    }

    /// <summary>A sentence for each broken promise.</summary>
    public List<string> Check(WatchedSight task, WatchedSight follower)
    {
        foreach (var timeMs in DueTimes().Where(timeMs => !IsShown(task, timeMs)))
            _findings.Add($"{task.Task}: {timeMs} was due, and has no run and no row");
        long[] owed = [.. DueTimes().Where(timeMs => timeMs > story.Watched.ToMs && !story.IsUnwatched)];
        CheckDebts(task, owed.Except(story.Dismissed));
        foreach (var timeMs in task.Outstanding.Intersect(story.Dismissed))
            _findings.Add($"{task.Task}: {timeMs} is outstanding falsely: it was dismissed");

        CheckDebts(follower, owed.Where(timeMs => HasSucceeded(task, timeMs) || story.Dismissed.Contains(timeMs)));
        foreach (var timeMs in follower.Outstanding.Except(story.Dismissed).Where(timeMs => !calls.Any(
            call => call.Task == task.Task && call.ScheduledMs == timeMs && call.IsOk)))
            _findings.Add($"{follower.Task}: {timeMs} is outstanding falsely: its predecessor has not succeeded");
        CheckRuns(task);
        CheckRuns(follower);
        return _findings;
    }

    private static bool IsShown(WatchedSight task, long timeMs) =>
        Array.Exists(task.Rows, row => row.ScheduledMs <= timeMs && timeMs <= row.UntilMs);

    private static bool HasSucceeded(WatchedSight task, long timeMs) =>
        Array.Exists(task.Rows, row => row.Status == "ok" && row.ScheduledMs == timeMs);

    private bool IsPaid(WatchedSight task, long timeMs) => story.OnlyLatest
        ? Array.Exists(task.Rows, row => row.Status == "ok" && row.ScheduledMs >= timeMs)
        : HasSucceeded(task, timeMs);

    private bool MayBeOwed(long timeMs) => !story.IsUnwatched && timeMs > story.Watched.FromMs
        && ((timeMs % FirstEveryMs == 0 && timeMs <= story.Edited.ToMs)
            || (timeMs % LaterEveryMs == 0 && timeMs > story.Edited.FromMs));

    private void CheckDebts(WatchedSight task, IEnumerable<long> owed)
    {
        foreach (var timeMs in owed.Where(timeMs => !IsPaid(task, timeMs)))
        {
            if (story.OnlyLatest ? task.Outstanding.Length != 1 : !task.Outstanding.Contains(timeMs))
                _findings.Add($"{task.Task}: {timeMs} has not succeeded, was not dismissed, and is not outstanding");
        }

        foreach (var timeMs in task.Outstanding.Where(timeMs => IsPaid(task, timeMs) || !MayBeOwed(timeMs)))
            _findings.Add($"{task.Task}: {timeMs} is outstanding falsely");
        if (task.HasIncident != task.Outstanding.Length > 0)
            _findings.Add($"{task.Task}: {task.Outstanding.Length} times are outstanding; incident {task.HasIncident}");
    }

    private void CheckRuns(WatchedSight task)
    {
        var own = calls.Where(call => call.Task == task.Task).ToList();
        foreach (var row in task.Rows)
        {
            if (row.Work == "not_started" && own.Exists(call => call.RunId == row.RunId))
                _findings.Add($"{task.Task}: run {row.RunId} is not_started, and its service saw it");
            if (row.Status == "ok" && !own.Exists(call => call.RunId == row.RunId && call.IsOk))
                _findings.Add($"{task.Task}: run {row.RunId} is ok, and its service never said so");
        }

        // Nobody uses "again" here.
        var ids = own.Select(static call => (call.ScheduledMs, call.RunId))
            .Union(task.Rows.Select(static row => (row.ScheduledMs, row.RunId)))
            .Where(static id => id.RunId.Length > 0);
        foreach (var (timeMs, count) in ids.CountBy(static id => id.ScheduledMs).Where(static time => time.Value > 1))
            _findings.Add($"{task.Task}: {timeMs} has {count} run ids");
    }
}
