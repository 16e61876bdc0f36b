using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Keeps track of what a service may have done for a run: its <see cref="Work"/>. The values rise from NotStarted to
/// InDoubt, and a run has the highest value of its attempts. For example, Monday's first attempt times out (Unknown),
/// and its second cannot connect (NotStarted). The run's work stays Unknown, and the first attempt is kept as the
/// deciding attempt. The other rules call <see cref="Fail"/>, <see cref="Lose"/> or <see cref="End"/> whenever an
/// attempt is over. An open run with Work.None began before release 0.4, and is not tracked. Pure functions.
/// </summary>
internal static class WorkRules
{
    private static readonly string Lost = RunErrors.NodeLost.English;

    /// <summary>
    /// Raises the work of a new run if a forgotten run may have had the same id. For example, a person asks for Monday,
    /// and the history no longer reaches back to Monday. What the service did then is in the ledger, or else unknown.
    /// </summary>
    public static OpenRun Begin(TaskRunsView view, OpenRun run)
    {
        if (run.Work == Work.None)
            return run;

        // The first run of a time has that time as its sequence, so it always gets the same id.
        var mayReuseForgottenId = run.Sequence == run.ScheduledMs && run.ScheduledMs <= view.ForgottenUntilMs;
        if (!mayReuseForgottenId)
            return run;

        var earlierWork = view.Task.Ledger?.Find(run.ScheduledMs)?.Work
            ?? view.Task.Unresolved?.Find(run.ScheduledMs)?.Work ?? Work.Unknown;
        return run with { Work = (Work)Math.Max((int)run.Work, (int)earlierWork) };
    }

    /// <summary>Records a failed attempt of a run that stays open.</summary>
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
        // None is not tracked, and InDoubt is already the highest value.
        if (run.Work is Work.None or Work.InDoubt)
            return run;

        // An accepted run is sent again only after a failed attempt, which is already recorded.
        if (run.IsWithWorker || OfAbandoned(run) == Work.NotStarted)
            return run;
        return run with { Work = Work.Unknown, DecidingAttempt = LostAttemptOf(run, nowMs) };
    }

    public static FinishedRun LostAttemptOf(OpenRun run, long nowMs) =>
        run.EndedAs(RunStatus.Failed, nowMs) with { Error = Lost, Work = Work.Unknown };

    /// <summary>
    /// Whether the run waits for its retry because the node of its last attempt was lost. A sender records every other
    /// failure, and that counts in <see cref="OpenRun.Failures"/>.
    /// </summary>
    public static bool WaitsOutLostNode(OpenRun run) =>
        run is { State: RunState.AwaitingRetry, Job: null, LastAttempt: { HttpStatus: 0, Work: Work.Unknown } }
        && run.Failures < run.Attempt;

    /// <summary>The end of a run that gets no further attempt after this one, which has failed earlier.</summary>
    public static FinishedRun AfterWait(OpenRun run, FinishedRun last, long nowMs, ClusterVersion version) => last with
    {
        Attempt = run.Attempt,
        EndMs = nowMs,
        WaitedMs = version.Has(Rule.StoredWaits) ? Math.Max(0, nowMs - last.AttemptEndMs) : 0,
    };

    /// <summary>The end of a run that is cancelled now, with the work that its current attempt may have done.</summary>
    public static FinishedRun AsCancelled(OpenRun run, long endMs) =>
        run.EndedAs(RunStatus.Cancelled, endMs) with { Work = OfAbandoned(run) };

    /// <summary>
    /// The work of the current attempt, if the run goes on or ends without its result. A claimed attempt may have been
    /// sent, unless the log shows that the run was never sent (IsUnsent), or that this attempt was not (IsReturned).
    /// </summary>
    public static Work OfAbandoned(OpenRun run) => run.State switch
    {
        RunState.NotBegun or RunState.AwaitingRetry => Work.NotStarted,
        RunState.Claimed or RunState.Requeued => run.IsUnsent || run.IsReturned ? Work.NotStarted : Work.Unknown,
        RunState.Accepted or RunState.Stopping => Work.Unknown,
    };

    /// <summary>Returns the result of a run, given the result of its last attempt.</summary>
    public static FinishedRun End(OpenRun run, FinishedRun last)
    {
        if (run.Work == Work.None || last.Status == RunStatus.Ok)
            return WithoutWork(last);
        if (last.Work >= run.Work)
            return last;
        return last with { Work = run.Work, DecidingAttempt = DeciderOf(run) };
    }

    public static FinishedRun WithoutWork(FinishedRun run) =>
        run is { Work: Work.None, ProgressMillionths: 0, DecidingAttempt: null }
            ? run
            : run with { Work = Work.None, ProgressMillionths = 0, DecidingAttempt = null };

    /// <summary>
    /// The attempt that gave the run its work, or null. The history keeps it, so its texts are cut. It may have only
    /// the fields of a DecidingAttemptMessage, or no node could read the snapshot that contains it.
    /// </summary>
    private static FinishedRun? DeciderOf(OpenRun run)
    {
        var attempt = run.DecidingAttempt ?? run.LastAttempt;
        if (run.Work == Work.NotStarted || attempt is null)
            return null;

        return new FinishedRun
        {
            Sequence = attempt.Sequence,
            ScheduledMs = attempt.ScheduledMs,
            Attempt = attempt.Attempt,
            Status = attempt.Status,
            HttpStatus = attempt.HttpStatus,
            Error = attempt.Error,
            StartMs = attempt.StartMs,
            EndMs = attempt.AttemptEndMs,
            NodeId = attempt.NodeId,
            Answer = RunEnding.Cut(attempt.Answer, RunEnding.MaxErrorCharacters),
            Message = RunEnding.Cut(attempt.Message, RunEnding.MaxErrorCharacters),
            Work = attempt.Work,
            ProgressMillionths = attempt.ProgressMillionths,
            Address = attempt.Address,
            Worker = attempt.Worker,
        };
    }
}
