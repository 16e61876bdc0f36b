using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text.Errors;
using static XCron.Daemon.Node.Problems.FamilyFindings;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Turns the results of <see cref="IncompleteRuns"/> into the problems and notices of status, and adds the actions that
/// a person can take. Most are about a family: the tasks whose names differ only in ids, such as order/*/cancel. A
/// finding with Rest sums up the families that did not fit into the list.
/// </summary>
internal sealed class FamilyFinder(ProblemScope scope)
{
    /// <summary>Leaves out failed tasks, which <see cref="FindFailed"/> returns, and retrying ones.</summary>
    public IEnumerable<Finding> FindIncomplete() =>
    [
        .. Find(IncompleteKind.OnLateNode, OfWaiting),
        .. Find(IncompleteKind.Paused, OfPaused),
        .. Find(IncompleteKind.Expired, OfExpired),
        .. Find(IncompleteKind.FailedAgain, OfFailedRetry),
    ];

    public Finding[] FindFailed() =>
        Find(IncompleteKind.Failed, family => OfFailed(family) with { Severity = OfFailure(family) });

    /// <summary>Shows a family that has only one affected task as that task, with the actions of its run.</summary>
    private static Finding AsTask(Finding found, TaskTime? run) =>
        found with
        {
            Name = found.Tasks!.First().Name, Family = null, Match = null, Type = null, Run = run,
            Actions = run?.Actions,
        };

    private Finding[] Find(IncompleteKind what, Func<IncompleteFamily, Finding> describe)
    {
        var query =
            new IncompleteQuery(what) { LateAfter = scope.LateAfter(), Slots = scope.Slots, Limits = scope.Limits };
        return Array.ConvertAll(scope.Runs.FindIncomplete(query), family => Place(family, describe(family)));
    }

    /// <summary>The cause is a late node, which has its own alert. A team sees neither.</summary>
    private Finding OfWaiting(IncompleteFamily family) => Of(TaskProblems.RunsWaiting, family) with
    {
        Detail = family.Traits.HasFlag(IncompleteTraits.HostIsFull) ? Findings.OfHost : Findings.OfNode,
        Endpoint = family.Example.Endpoint,
        CausedBy = ClusterProblems.RunsLate.Name,
        Severity = family.Part switch
        {
            IncompletePart.Problem => scope.Team is null ? Severity.WithoutAlert : Severity.Problem,
            _ => Severity.Notice,
        },
    };

    private Finding OfPaused(IncompleteFamily family)
    {
        // A pause is a problem only if the time of its runs is running out.
        var found = Of(TaskProblems.RunsPaused, family) with { RunningOut = family.IsProblem };

        // The runs wait in a paused queue that this key cannot resume, so there is no action.
        if (family.Traits.HasFlag(IncompleteTraits.InForeignQueue))
            return found with { Detail = Findings.OfQueue, RunningOut = false };

        var isByRestore = family.Traits.HasFlag(IncompleteTraits.PausedByRestore);
        var pauses = family.Pauses;
        var resume = pauses.HoldFurtherTasks
            ? null
            : ActionOf(OtherActions.ResumeAll, "resume", IncompleteKind.Paused, family) ?? ResumeByName(family);
        return found with
        {
            Detail = isByRestore ? TaskWords.PausedByRestore : null,
            Until = Moment.OrNull(pauses.UntilMs),
            AtRisk = pauses.AtRisk,
            MatchSelectsSame = family.MatchSelectsSame,
            PausedWithOthers = pauses.HoldFurtherTasks,
            PauseTime = Moment.OrNull(pauses.OnlyPauseMs),
            Actions = resume is null ? null : [resume],
        };
    }

    /// <summary>Returns an action that lists the tasks one by one. Null if they are too many for a message.</summary>
    private static NextStep? ResumeByName(IncompleteFamily family) =>
        family.Name is null || family.Count > Findings.MaxNamedTasks ? null : new()
        {
            Action = OtherActions.ResumeAll,
            Command = CommandLines.ForTasks("resume", family.Tasks),
            Filter = new() { TaskIds = [.. family.Tasks.Select(static task => task.TaskId)] },
        };

    private Finding OfExpired(IncompleteFamily family)
    {
        var found = Of(TaskProblems.RunsExpired, family);
        if (found.Rest)
            return found;

        var task = scope.Tasks.Find(family.Example.Task);
        found = found with { Queue = family.Queue, MatchSelectsSame = family.MatchSelectsSame };
        if (family.Tasks.Count == 1 && task is not null)
            return AsTask(found, ExampleRunOf(task, family));

        var dismiss = ActionOf(OtherActions.DismissAll, "dismiss", IncompleteKind.Expired, family);
        return found with { Actions = dismiss is null ? null : [dismiss] };
    }

    private Finding OfFailedRetry(IncompleteFamily family)
    {
        var found = Of(TaskProblems.RetryFailed, family);
        return !found.Rest && scope.Tasks.Find(family.Example.Task) is { } task
            ? AsTask(found, ExampleRunOf(task, family))
            : found;
    }

    private Finding OfFailed(IncompleteFamily family)
    {
        var found = Of(TaskProblems.TasksFailing, family);
        if (found.Rest)
            return found;

        var run = scope.Tasks.Find(family.Example.Task) is { } task ? FailedRunOf(task) : null;
        if (StoredErrors.Is(found.Error, RunErrors.NeverSent))
            found = found with { Queue = family.Queue };
        if (family.Count == 1)
            return AsTask(found, run);

        var retry = RetryAllOf(family, run);
        var dismiss = DismissAllOf(family, run);
        return found with
        {
            // Beside a command, the detail is the beginning that all names share, such as "order/".
            Detail = retry?.Command is null ? null : ResponseValue.OrNull(family.Name!.Split('*')[0]),
            Run = family.Causes.AreSeveral ? null : run,
            Actions = [.. new[] { retry, dismiss }.OfType<NextStep>()],
        };
    }

    /// <summary>
    /// If any run of the family can be retried, its example is such a run. So the example alone decides.
    /// </summary>
    private NextStep? RetryAllOf(IncompleteFamily family, TaskTime? example)
    {
        if (example is not ({ Next.Action: NextActions.Retry } or { Caution: Cautions.InDoubt }))
            return null;

        // If a person must decide first, the action has its filter, but no command to paste.
        var mayBeDone = family.Traits.HasFlag(IncompleteTraits.InDoubt);
        var retry = ActionOf(OtherActions.RetryAll, "retry", IncompleteKind.Failed, family, includesUnknown: mayBeDone);
        var needsDecision = family.Traits.HasFlag(IncompleteTraits.NeedsDecision);
        return retry is not null && needsDecision ? retry with { Command = null } : retry;
    }

    private NextStep? DismissAllOf(IncompleteFamily family, TaskTime? example)
    {
        // Monday's run may be past its deadline while Tuesday's run is still needed. A person who wants to dismiss
        // Monday's run must not dismiss Tuesday's run with it.
        var isMixed = family.Traits.HasFlag(IncompleteTraits.PastDeadline | IncompleteTraits.InTime);
        var canDismiss = !isMixed && example is { Repair: not RepairWords.Wait };
        return canDismiss ? ActionOf(OtherActions.DismissAll, "dismiss", IncompleteKind.Failed, family) : null;
    }

    private TaskTime ExampleRunOf(TaskRecord task, IncompleteFamily family) =>
        scope.Reports.Of(task, scope.Tasks.ViewOf(task).At(family.Example.Last!.ScheduledMs));

    private TaskTime? FailedRunOf(TaskRecord task) => scope.Reports.OfFailure(scope.Tasks.ViewOf(task));

    /// <summary>
    /// Returns an action for a whole family, or null if it would reach other tasks too. The command includes the team's
    /// prefix, because somebody with a wider key may type the command from a team's alert.
    /// </summary>
    private NextStep? ActionOf(
        string action, string verb, IncompleteKind what, IncompleteFamily family, bool includesUnknown = false)
    {
        if (IncompleteFilters.Of(what, family) is not { } filter)
            return null;

        filter = filter with { IncludeUnknown = includesUnknown };
        return new()
        {
            Action = action,
            Command = CommandLines.ForFamily(
                verb, family.MatchSelectsSame ? filter with { Match = family.Name } : filter, scope.Team?.Text),
            Filter = filter,
        };
    }
}
