namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>Compares the alerts that two sets of rules have sent on the same days.</summary>
internal static class AlertComparison
{
    /// <summary>Returns each old alert that is gone, or comes more than late_after later.</summary>
    public static IEnumerable<ChangedAlert> Compare(IEnumerable<SentAlert> older, IEnumerable<SentAlert> newer)
    {
        var byWork = newer.ToLookup(static alert => (alert.Seed, alert.Team, alert.Subject));
        foreach (var old in older)
        {
            SentAlert[] ofWork = [.. byWork[(old.Seed, old.Team, old.Subject)]];

            // An alert that is still open tells as much as its repetition.
            SentAlert[] inTime = [.. ofWork.Where(alert =>
                alert.AtMs <= old.AtMs + DayPlan.LateAfterMs && alert.EndMs >= old.AtMs - DayRecord.GatherMs)];
            if (inTime.Any(alert => alert.Kind == old.Kind))
                continue;

            var later = ofWork.FirstOrDefault(alert => alert.Kind == old.Kind && alert.AtMs > old.AtMs);
            yield return new(old, later, inTime.FirstOrDefault());
        }
    }
}

/// <summary>A line of the file that --alerts writes.</summary>
/// <param name="Subject">The prefix of a group, or the name of a node.</param>
/// <param name="EndMs">When its all-clear came; long.MaxValue for never.</param>
/// <param name="ConcernsLoss">Whether it is about work that has failed for good or missed its deadline.</param>
internal sealed record SentAlert(
    int Seed, string Team, string Kind, string Subject, long AtMs, long EndMs, bool ConcernsLoss, string Text)
{
    /// <summary>The failed orders of a family in one message are one alert.</summary>
    public static IEnumerable<SentAlert> AllOf(DayRecord day) => day.Alerts
        .DistinctBy(alert => (alert.AtMs, alert.Team, alert.Kind, SubjectOf(alert, day)))
        .Select(alert => new SentAlert(
            day.Plan.Seed, alert.Team, alert.Kind, SubjectOf(alert, day), alert.AtMs, day.EndOf(alert),
            IsAboutLoss(alert, day), alert.Text));

    /// <summary>Late runs and an outage are about the same work: that of all tasks.</summary>
    private static string SubjectOf(ReceivedNotification alert, DayRecord day) =>
        alert.Kind is "runs_late" or "outage" ? "xcron" : day.GroupOf(alert)?.Prefix ?? alert.Name;

    /// <summary>
    /// An alert tells of a loss, or warns of runs that are lost later. An alert about a node concerns all tasks. A run
    /// that is still incomplete at the end of the day counts as lost, because a bad item outlasts the day.
    /// </summary>
    private static bool IsAboutLoss(ReceivedNotification alert, DayRecord day)
    {
        var runs = day.GroupOf(alert) is { } group ? day.Runs[group] : day.Runs.SelectMany(static all => all);
        var tellsOfLoss = alert.Kind is "task_failing" or "runs_expired" or "runs_outstanding";
        return runs.Any(run => (run.IsLost || run.DoneMs > DayPlan.LengthMs) && run.DueMs <= alert.AtMs
            && (tellsOfLoss || run.LostMs >= alert.AtMs - DayRecord.GatherMs)
            && (alert.Kind != "runs_retrying" || run.HasFailedBy(alert.AtMs)));
    }
}

/// <param name="Later">The same alert under the new rules, or null if it is gone.</param>
/// <param name="Instead">An alert of another kind about the same work, which the address has in time.</param>
internal sealed record ChangedAlert(SentAlert Old, SentAlert? Later, SentAlert? Instead)
{
    /// <summary>Work was lost, and the address has had no alert about it in time.</summary>
    public bool IsRegression => Old.ConcernsLoss && Instead is null;

    public override string ToString() =>
        $"seed {Old.Seed}: {Old.Kind} of {Old.Subject} to '{Old.Team}' at {Old.AtMs / 1000} s "
        + (Later is null ? "is gone" : $"comes at {Later.AtMs / 1000} s")
        + (Old.ConcernsLoss ? "; LOST WORK" : "; no work was lost")
        + (Instead is null ? "" : $"; {Instead.Kind} comes at {Instead.AtMs / 1000} s");
}
