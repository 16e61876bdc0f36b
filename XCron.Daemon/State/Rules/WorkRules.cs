using Google.Protobuf;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Keeps track of what a service may have done for a run. An attempt leaves a run in three ways: it fails and the run
/// stays open, it is lost, or the run ends. Each passes through here. Pure functions.
/// </summary>
internal static class WorkRules
{
    private static readonly string Lost = RunErrors.NodeLost.English;

    /// <summary>A new run gets the id of its scheduled time, which a run that is now forgotten may have had.</summary>
    public static OpenRun Begin(TaskAccount account, OpenRun run)
    {
        if (run.Work == Work.None || run.Sequence != run.ScheduledMs || run.ScheduledMs > account.ForgottenUntilMs)
            return run;
        var work = account.Task.Ledger?.Find(run.ScheduledMs)?.Work ?? Work.Unknown;
        return run with { Work = (Work)Math.Max((int)run.Work, (int)work) };
    }

    /// <summary>Returns the run with this as its last attempt.</summary>
    public static OpenRun Fail(OpenRun run, FinishedRun attempt)
    {
        if (run.Work == Work.None)
            return run with { LastAttempt = WithoutWork(attempt) };
        return attempt.Work >= run.Work
            ? run with { LastAttempt = attempt, Work = attempt.Work, DecidingAttempt = null }
            : run with { LastAttempt = attempt, DecidingAttempt = DeciderOf(run) };
    }

    /// <summary>The current attempt will never get a result, and another one follows.</summary>
    public static OpenRun Lose(OpenRun run, long nowMs)
    {
        // An accepted run is sent again only after an attempt that has failed without a response.
        if (run.Work is Work.None or Work.InDoubt || run.IsWithWorker || OfAbandoned(run) == Work.NotStarted)
            return run;
        return run with { Work = Work.Unknown, DecidingAttempt = LostAttemptOf(run, nowMs) };
    }

    public static FinishedRun LostAttemptOf(OpenRun run, long nowMs) =>
        run.EndedAs(RunStatus.Failed, nowMs) with { Error = Lost, Work = Work.Unknown };

    /// <summary>The end of a run that is cancelled now, with the work that its current attempt may have done.</summary>
    public static FinishedRun AsCancelled(OpenRun run, long endMs) =>
        run.EndedAs(RunStatus.Cancelled, endMs) with { Work = OfAbandoned(run) };

    /// <summary>The work of the current attempt, if the run goes on or ends without its result.</summary>
    public static Work OfAbandoned(OpenRun run) => run.State switch
    {
        RunState.NotBegun or RunState.AwaitingRetry => Work.NotStarted,
        RunState.Claimed or RunState.GivenBack => run.IsUnsent || run.IsReturned ? Work.NotStarted : Work.Unknown,
        RunState.Accepted or RunState.Stopping => Work.Unknown,
    };

    /// <summary>Returns the result of a run, given that of its last attempt.</summary>
    public static FinishedRun End(OpenRun run, FinishedRun last) =>
        run.Work == Work.None || last.Status == RunStatus.Ok ? WithoutWork(last)
        : last.Work >= run.Work ? last
        : last with { Work = run.Work, DecidingAttempt = DeciderOf(run) };

    public static FinishedRun WithoutWork(FinishedRun run) =>
        run is { Work: Work.None, ProgressMillionths: 0, DecidingAttempt: null }
            ? run
            : run with { Work = Work.None, ProgressMillionths = 0, DecidingAttempt = null };

    /// <summary>It stays in the history, so its texts are as short as an error.</summary>
    private static FinishedRun? DeciderOf(OpenRun run) =>
        run.Work == Work.NotStarted || (run.DecidingAttempt ?? run.LastAttempt) is not { } attempt ? null : attempt with
        {
            Answer = RunEnding.Cut(attempt.Answer, RunEnding.MostErrorCharacters),
            Message = RunEnding.Cut(attempt.Message, RunEnding.MostErrorCharacters),
            Secrets = ByteString.Empty,
            AfterRun = "",
            Log = "",
            HasHungUp = false,
            DecidingAttempt = null,
        };
}
