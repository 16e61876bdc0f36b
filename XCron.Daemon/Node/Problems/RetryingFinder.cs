using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Finds runs_retrying for each family. <see cref="RetryingRuns"/> has decided which runs are a problem, and only these
/// begin an alert. The alert then stays open until the other runs of its family are done too.
/// </summary>
internal static class RetryingFinder
{
    public static IEnumerable<Finding> Find(ProblemScope scope)
    {
        var query = new IncompleteQuery(IncompleteKind.Retrying)
        {
            LateAfter = scope.LateAfter(), AlsoSuspended = true, Limits = scope.Limits,
        };
        return from part in scope.Runs.FindIncomplete(query)
               group part by (part.Name, part.IsSingle, IsPeriodic: part.Name is not null && part.IsPeriodic) into parts
               from found in FindOf([.. parts], scope)
               select parts.All(static part => part.IsUnlisted) ? FamilyFindings.Unlist(found) : found;
    }

    private static IEnumerable<Finding> FindOf(IncompleteFamily[] parts, ProblemScope scope)
    {
        var nowMs = scope.NowMs;
        var lateAfter = scope.LateAfter();
        var problem = Join(IncompletePart.Problem);
        var active = Join(IncompletePart.Problem, IncompletePart.Notice);
        var all = Join(IncompletePart.Problem, IncompletePart.Notice, IncompletePart.Suspended);
        var muted = Join(IncompletePart.Muted);

        // The alert describes the runs that are a problem, and counts all that are retrying, as status does.
        if (problem.Count > 0)
        {
            yield return Of(problem, scope) with
            {
                Severity = new(Listing.None, AlertNeed.Begin),
                Count = active.Count,
                Causes = active.Causes.Largest,
                OtherCauses = active.Causes.Others,
                ProblemCount = problem.Count,
                ProblemCauses = problem.Causes.Largest,
                ActiveCount = 0,
            };
        }

        if (all.Count > 0)
        {
            var alert = all.IsProblem || KeepsAlertOpen(all) ? AlertNeed.Keep : AlertNeed.None;
            var severity = new Severity(ListingOf(active), alert) { IsProblemWhileAlerted = KeepsAlertOpen(active) };
            yield return Of(active.Count > 0 ? active : all, scope) with
            {
                Severity = severity, ActiveCount = all.Count - all.Paused,
            };
        }

        if (ListingOf(muted) != Listing.None)
            yield return Of(muted, scope) with { Severity = Severity.Notice, WithoutAlert = true };

        IncompleteFamily Join(params IncompletePart[] wanted) =>
            IncompleteFamily.Join(parts.Where(one => wanted.Contains(one.Part)));

        // Retries that are no problem are worth a notice if xcron holds them back, or if they have taken late_after.
        Listing ListingOf(IncompleteFamily runs)
        {
            if (runs.IsProblem)
                return Listing.Problem;
            return runs.AreRetriesHeldBack(nowMs) || HasLasted(runs, lateAfter) ? Listing.Notice : Listing.None;
        }

        // Runs that have only just begun to fail do not. A busy service with one bad instance always has some of those.
        bool KeepsAlertOpen(IncompleteFamily runs) => HasLasted(runs, lateAfter / 4);

        bool HasLasted(IncompleteFamily runs, TimeSpan length) => nowMs - runs.SinceMs >= length.TotalMilliseconds;
    }

    private static Finding Of(IncompleteFamily family, ProblemScope scope)
    {
        var found = FamilyFindings.Of(TaskProblems.RunsRetrying, family);

        // In the first minute of an outage, the successes from before it still count as evidence. They keep the runs
        // from being a problem, but the notice must not say that the service works.
        var hasJustGoneDown = !family.IsProblem && family.Traits.HasFlag(IncompleteTraits.ServiceFailsNow);
        var works = !family.Traits.HasFlag(IncompleteTraits.ServiceMayBeDown) && !hasJustGoneDown;
        return WithTryNow(found, family, scope) with
        {
            Detail = ResponseValue.OrNull(family.Example.Last?.Error ?? ""),
            Endpoint = family.Example.Endpoint,
            Answer = family.Answer,
            UrlChanged = family.IsExampleAtFormerUrl,
            Sparing = family.AreRetriesHeldBack(scope.NowMs),
            ServiceWorks = works,
            CatchingUp = works && !family.IsProblem,
        };
    }

    /// <summary>
    /// For a periodic task. Nothing else may call its service, so xcron would not notice that the service is back.
    /// After a lost contact, the task stands still until the next attempt, so the finding has that time too.
    /// </summary>
    private static Finding WithTryNow(Finding found, IncompleteFamily family, ProblemScope scope)
    {
        if (!family.IsSingle || family.Example.Last is not { } last
            || scope.Tasks.Find(family.Example.Task) is not { } task)
            return found;

        var hasLostContact = AttemptFailure.MayWorkUntilMs(task, last) != 0;
        var nextMs = task.Runs.Find(last.Sequence)?.NextAttemptMs ?? 0;
        if (hasLostContact && nextMs == 0)
            return found;

        var command = CommandLines.Retry(RunId.Format(task.Id, last.Sequence));
        return found with
        {
            Actions = [new() { Action = OtherActions.TryNow, Command = command }],
            Until = hasLostContact ? new Moment(nextMs) : null,
        };
    }
}
