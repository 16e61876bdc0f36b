namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>What the three rules say about a day. They use no code of the product.</summary>
internal sealed class DayVerdict
{
    public DayVerdict(DayRecord day)
    {
        var silence = new SilenceRule(day);
        var quiet = new QuietDayRule(day);
        var allClears = new AllClearRule(day);
        FailingServices = silence.FailingServices;
        LostRuns = day.Runs.Sum(static runs => runs.Count(static run => run.IsLost));
        MissedAlerts = [.. silence.FindViolations()];
        IsQuietDay = quiet.Applies;
        FalseAlerts = [.. quiet.FindViolations()];
        JudgedAllClears = allClears.Judged;
        UnknownAllClears = [.. allClears.Unknown];
        UntrueAllClears = [.. allClears.FindViolations()];
    }

    public int FailingServices { get; }

    public int LostRuns { get; }

    public string[] MissedAlerts { get; }

    public bool IsQuietDay { get; }

    public string[] FalseAlerts { get; }

    public int JudgedAllClears { get; }

    public ReceivedNotification[] UnknownAllClears { get; }

    public string[] UntrueAllClears { get; }

    public IEnumerable<string> Violations =>
    [
        .. MissedAlerts.Select(static text => $"missed alert: {text}"),
        .. FalseAlerts.Select(static text => $"false alert: {text}"),
        .. UntrueAllClears.Select(static text => $"untrue all-clear: {text}"),
    ];
}
