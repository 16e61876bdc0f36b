using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Messages;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>The problems and notices about families of one-time tasks, and about runs that have expired.</summary>
internal sealed class FamilyFindings(StateAccess state, IRecentRuns recentRuns, ApiSettings settings)
{
    /// <summary>Whether to leave out the tasks with "alert": false.</summary>
    public bool OnlyAlerting { get; init; }

    private RunReports Reports => new(state.Tasks, state.Guard?.Prefix, settings.DefaultZone, state.NowMs);

    /// <summary>The runs that are retrying, waiting, paused or expired, and whether that is a problem.</summary>
    public IEnumerable<(bool IsProblem, Finding Found)> FindUndone() => FindRetrying()
        .Concat(Find(Undone.Waiting).Select(family => (family.IsProblem, Found: OfWaiting(family))))
        .Concat(Find(Undone.Paused).Select(family => (family.IsProblem, Found: OfPaused(family))))
        .Concat(Find(Undone.Expired).Select(family => (family.IsProblem, Found: OfExpired(family))));

    public long CountLateRetries() =>
        Find(Undone.Retrying).Where(static family => family.IsProblem).Sum(static family => family.Count);

    public IEnumerable<Finding> FindFailed() => Find(Undone.Failed).Select(OfFailed);

    private static Finding Of(string kind, UndoneFamily family) => new()
    {
        Kind = kind,
        Name = ResponseValue.OrNull(family.Name ?? ""),
        Family = family.IsPeriodic ? null : family.Name,
        FamilyKey = family.Name,
        Rest = family.Name is null,
        Count = family.Count,
        Since = new Moment(family.SinceMs),
        Error = ResponseValue.OrNull(family.Example.Last?.Error ?? ""),
        Tasks = family.Tasks,
    };

    /// <summary>A family with only one such task is shown as that task, with the actions of its run.</summary>
    private static Finding AsTask(Finding found, TaskTime? run) =>
        found with { Name = found.Tasks!.First().Name, Family = null, Run = run, Actions = run?.Actions };

    private UndoneFamily[] Find(Undone what) => recentRuns.FindUndone(new(what)
    {
        LateAfter = what is Undone.Retrying or Undone.Waiting ? settings.LateAfter : TimeSpan.Zero,
        Places = settings.Places,
        OnlyAlerting = OnlyAlerting,
    });

    /// <summary>Before they are late, retries are worth a notice only if xcron holds them back.</summary>
    private IEnumerable<(bool IsProblem, Finding Found)> FindRetrying() =>
        from family in Find(Undone.Retrying).DistinctBy(static family => family.Name)
        let isSparing = family.AreRetriesHeldBack(state.NowMs)
        where family.IsProblem || isSparing
        let found = Of(FindingKinds.RunsRetrying, family)
        select (family.IsProblem, found with
        {
            Detail = found.Error, Endpoint = family.Example.Endpoint, Sparing = isSparing,
        });

    /// <summary>A team does not see the problems of nodes, so for a team this is a problem of its own.</summary>
    private Finding OfWaiting(UndoneFamily family) => Of(FindingKinds.RunsWaiting, family) with
    {
        Detail = family.Traits.HasFlag(UndoneTraits.HostIsFull) ? Findings.OfHost : Findings.OfNode,
        Endpoint = family.Example.Endpoint,
        CausedBy = state.Guard is null ? FindingKinds.RunsLate : null,
    };

    private Finding OfPaused(UndoneFamily family)
    {
        var found = Of(FindingKinds.RunsPaused, family) with { RunningOut = family.IsProblem };
        if (family.Traits.HasFlag(UndoneTraits.InForeignQueue))
            return found with { Detail = Findings.OfQueue, RunningOut = false };

        var isByRestore = family.Traits.HasFlag(UndoneTraits.PausedByRestore);
        return found with
        {
            Detail = isByRestore ? TaskWords.PausedByRestore : null,
            Actions = found.Rest ? null : [StepOf(OtherActions.ResumeAll, "resume", family)],
        };
    }

    private Finding OfExpired(UndoneFamily family)
    {
        var found = Of(FindingKinds.RunsExpired, family);
        if (found.Rest)
            return found;

        var task = state.Tasks.Find(family.Example.Task);
        found = found with { Queue = task?.Queue?.Name };
        if (family.Tasks.Count == 1 && task is not null)
            return AsTask(found, Reports.Of(task, state.AccountOf(task).At(family.Example.Last!.ScheduledMs)));

        var dismiss = StepOf(OtherActions.DismissAll, "dismiss", family);
        return found with { Actions = [dismiss with { Command = $"{dismiss.Command} --state expired" }] };
    }

    /// <summary>A late run can do harm, so a family with a deadline is advised run by run.</summary>
    private Finding OfFailed(UndoneFamily family)
    {
        var found = Of(FindingKinds.TasksFailing, family);
        var run = !found.Rest && state.Tasks.Find(family.Example.Task) is { } task ? FailedRunOf(task) : null;
        if (!found.Rest && found.Error == RetryWindow.NeverSent)
            found = found with { Queue = state.Tasks.Find(family.Example.Task)?.Queue?.Name };
        if (found.Rest || family.Count == 1)
            return found.Rest ? found : AsTask(found, run);

        var isSafe = !family.Traits.HasFlag(UndoneTraits.HasDeadline) && run?.Next?.Action == NextActions.Retry;
        var retry = StepOf(OtherActions.RetryAll, "retry", family);
        return found with
        {
            Detail = isSafe ? ResponseValue.OrNull(family.Name!.Split('*')[0]) : null,
            Run = run,
            Actions =
                [isSafe ? retry : retry with { Command = null }, StepOf(OtherActions.DismissAll, "dismiss", family)],
        };
    }

    private TaskTime? FailedRunOf(TaskRecord task) => Reports.OfFailure(state.AccountOf(task));

    /// <summary>Somebody with a wider key may type the command of a team's alert.</summary>
    private NextStep StepOf(string action, string verb, UndoneFamily family) => new()
    {
        Action = action,
        Command = CommandLines.ForFamily(verb, family.Name!, state.Guard?.Prefix.Text),
    };
}
