using XCron.Daemon.Contract;
using XCron.Daemon.Tests.Jobs;
using static XCron.Daemon.Tests.Simulation.HurriedShop;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Judges the <see cref="HurriedOperator"/> by what the service got and the person was told.</summary>
internal sealed class HurriedChecker(History history, HurriedOperator person)
{
    private static readonly string[] WarningsOfSecondRun = ["second time", "twice", "may have succeeded", "two runs"];

    public SimulationReport Judge() => new()
    {
        Wrongs =
        [
            .. history.Operations.Where(static call => call.Code is 1099).Select(static call => $"a defect: {call}"),
            .. PaidTwice(),
            .. AfterDismissals(),
            .. AfterDeadlines(),
            .. person.Problems.Select(static found => $"the advice does not end this: {found}"),
            .. RefusedBackups(),
        ],
        Sent = history.Calls.Count,
        Operations = history.Operations.Count,
        Debts = new Dictionary<string, int>
        {
            ["advised"] = person.Advised,
            ["paid nights"] = history.Calls.Count(static call => call is { Story: Night, IsOk: true }),
            ["paid months"] = history.Calls.Count(static call => call is { Story: Month, IsOk: true }),
            ["pointed to a retry"] = person.Nights.Redirected,
            ["backups"] = person.Backups.Count,
            ["warned of a deadline"] = history.Operations.Count(static call => Says(call, "deadline of this run")),
            ["dismissed payouts"] = Dismissals().Count(),
        },
    };

    private static bool Says(ClientOperation call, string text) => call.IsAcknowledged
        && call.Data.TryGetProperty("warnings", out var warnings) && $"{warnings}".Contains(text);

    private static bool MayHaveWarned(ClientOperation call) =>
        call.IsInDoubt || Array.Exists(WarningsOfSecondRun, text => Says(call, text));

    private static bool Opens(ClientOperation call) => call.IsInDoubt || (call.IsAcknowledged && !call.IsExisting);

    /// <summary>An edit can give a task in order a time in the past, which it then sends.</summary>
    private static bool NamesBefore(ClientOperation edit, TargetCall run) =>
        run.StartMs >= edit.InvokedMs && Says(edit, $"at {PeriodOf(Night, run.ScheduledMs)}");

    private IEnumerable<string> PaidTwice() =>
        from call in history.Calls
        where call.IsOk && call.Story is Night or Month or Settle && !IsExtra(call)
        group call by (call.Story, Period: PeriodOf(call.Story, call.ScheduledMs)) into calls
        let runs = calls.DistinctBy(static call => call.Run).ToList()
        where runs.Count > 1 && !history.Operations.Exists(call => Excuses(call, runs))
        select $"{NameOf(calls.Key.Story)} of {calls.Key.Period} is paid twice: {string.Join("; ", runs)}";

    /// <summary>
    /// A slow call of runTask can arrive when the night is done. Or the node's clock is behind, so that the night is
    /// not due yet. The call then asks for a second run.
    /// </summary>
    private bool IsExtra(TargetCall call)
    {
        if (call.Story != Settle || call.ScheduledMs % HourMs == 0)
            return false;
        if (call.ScheduledMs % DayMs < HurriedNights.Hour * HourMs)
            return true;
        var firstMs = history.Calls.Find(one => one.Story == Settle && one.Run == call.Run)!.StartMs;
        return history.Calls.Exists(one => one is { Story: Settle, IsOk: true } && one.StartMs < firstMs
            && PeriodOf(Settle, one.ScheduledMs) == PeriodOf(Settle, call.ScheduledMs));
    }

    /// <summary>The warning of an edit is about a time that is still to come. It does not cover a backfill, or a run
    /// that had already failed.</summary>
    private bool Excuses(ClientOperation call, List<TargetCall> runs)
    {
        var story = runs[0].Story;
        if ((call.Story != story && call.Story >= 0) || call.InvokedMs > runs[^1].StartMs || !MayHaveWarned(call))
            return false;

        if (call.Call is "updateTask" or "setCalendar")
        {
            var isRecent = call.InvokedMs > runs.Min(static run => run.ScheduledMs) - (story == Month ? 10 : 1) * DayMs;
            var isAboutComingRun = runs.Exists(run => run.ScheduledMs > call.InvokedMs || NamesBefore(call, run))
                && runs.Exists(run => run.ScheduledMs != runs[0].ScheduledMs);
            var failed = person.Seen.GetValueOrDefault(call) is { Runs.IsEmpty: true } task ? task.OpenFailure : null;
            return isRecent && isAboutComingRun && runs.TrueForAll(run => run.ScheduledMs != failed?.ScheduledMs);
        }

        var namesOne = runs.Exists(run => call.Body.Contains($"{run.ScheduledMs / 1000}") || $"{call.Data}".Contains(
            $"{run.ScheduledMs / 1000}") || call.RunId.EndsWith($"-{run.Run}", StringComparison.Ordinal));
        return call.Call is "retryRun" or "runTask" or "backfill" && namesOne;
    }

    /// <summary>Those that have ended the retries of a payout.</summary>
    private IEnumerable<ClientOperation> Dismissals() =>
        from call in history.Operations
        where call is { Call: "dismissRun", IsAcknowledged: true } && KindOf(call.Story) == Payout
        where person.Seen[call] is { Runs.IsEmpty: true, LastRun: { IsDismissed: true } last }
            && last.EndMs >= call.NodeWallMs && call.Data.GetProperty("dismissed").GetInt32() > 0
        select call;

    /// <summary>Only a retry by name takes a dismissal back.</summary>
    private IEnumerable<string> AfterDismissals() =>
        from dismissal in Dismissals()
        let retries = history.Operations.FindAll(call => call.Call == "retryRun" && call.Story == dismissal.Story)
        from call in history.Calls
        where call.Story == dismissal.Story || call.Story == dismissal.Story - Payout + Refund
        where call.StartMs > dismissal.EndedMs
        where !retries.Exists(retry => Opens(retry) && retry.InvokedMs <= call.StartMs)
        select $"{NameOf(call.Story)} is sent after the payout was dismissed: {call}";

    private IEnumerable<string> AfterDeadlines()
    {
        foreach (var (story, dueMs) in person.DueMs.Where(static one => KindOf(one.Key) is Sale or InsistentSale))
        {
            var deadlineMs = dueMs + DeadlineMs;
            var asked = history.Operations.FindAll(call => call.Call == "retryRun" && call.Story == story
                && Opens(call) && (call.EndedMs > deadlineMs || call.IsInDoubt));
            foreach (var call in asked.Where(call => call.IsAcknowledged && call.NodeWallMs > deadlineMs))
            {
                var wasOpen = person.Seen[call]?.Run is { IsReopened: false };
                if (!wasOpen && !Says(call, "deadline"))
                    yield return $"{NameOf(story)} is retried after its deadline without a warning: {call}";
            }

            // Counted attempts go on after the deadline. A node whose clock is behind sends late, as "Clocks" in
            // guarantees.md says.
            var late = history.Calls.Find(call => call.Story == story
                && call.StartMs + Math.Min(0, call.AheadMs) > deadlineMs + (HourMs / 60)
                && !asked.Exists(retry => retry.InvokedMs <= call.StartMs));
            if (late is not null && KindOf(story) == InsistentSale)
                yield return $"{NameOf(story)} is sent after its deadline: {late}";
        }
    }

    /// <summary>In the same cluster, a task that was edited since is a conflict, which a person decides.</summary>
    private IEnumerable<string> RefusedBackups() =>
    [
        .. from call in history.Operations
           where call is { Call: "import", Code: ApiCode.BadRequest }
           select $"the same cluster refuses a backup: {call.Text}",
        .. person.Backups.Select(Restore).OfType<string>(),
    ];

    private static string? Restore(string backup)
    {
        using var empty = new JobWorld();
#pragma warning disable RS0030 // The simulation has ended, and its thread has nothing else to do.
        var answer = Task.Run(() => empty.PostAsync("import", backup)).GetAwaiter().GetResult();
#pragma warning restore RS0030
        return answer.Code == 0 ? null : $"an empty cluster refuses a backup: {answer.Message}";
    }
}
