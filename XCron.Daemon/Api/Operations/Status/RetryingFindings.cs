using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>
/// Builds the finding runs_retrying for each family. <see cref="RetryingRuns"/> has decided which runs are a problem,
/// and only these open an alert. An open alert then stays until the other runs of its family are done too.
/// </summary>
internal sealed class RetryingFindings(StateAccess state, IRecentRuns recentRuns, UndoneQuery query)
{
    /// <summary>
    /// Retries that are no problem are worth a notice if xcron holds them back, or if they have taken late_after.
    /// </summary>
    public IEnumerable<(bool IsProblem, Finding Found)> FindForStatus()
    {
        foreach (var (problem, all) in FindFamilies(query))
        {
            var isOfOpenAlert = all.HasOpenAlert && KeepsAlertOpen(all);
            if (isOfOpenAlert)
                yield return (IsProblem: true, Of(all, isCatchingUp: problem is null));
            else if (problem is not null)
                yield return (IsProblem: true, Of(problem, isCatchingUp: false));
            else if (all.AreRetriesHeldBack(state.NowMs) || AgeOf(all) >= query.LateAfter)
                yield return (IsProblem: false, Of(all, isCatchingUp: true));
        }
    }

    /// <summary>Runs that are paused or with a worker keep their alert open too, because they are not done.</summary>
    public IEnumerable<Finding> FindForAlerts() =>
        from family in FindFamilies(query with { AlsoSuspended = true })
        where family.Problem is not null || KeepsAlertOpen(family.All)
        select Of(family.Problem ?? family.All, isCatchingUp: false) with
        {
            OnlyKeepsAlertOpen = family.Problem is null,
            ActiveCount = family.All.Count - family.All.Paused,
        };

    /// <summary>For each family: its runs that are a problem, or null, and all its runs.</summary>
    private IEnumerable<(UndoneFamily? Problem, UndoneFamily All)> FindFamilies(UndoneQuery wanted) =>
        from part in recentRuns.FindUndone(wanted)
        group part by part.Name into parts
        select (parts.FirstOrDefault(static part => part.IsProblem), UndoneFamily.Join(parts));

    /// <summary>
    /// Runs that have only just begun to fail do not. A busy service with one bad instance always has some of those.
    /// </summary>
    private bool KeepsAlertOpen(UndoneFamily family) => AgeOf(family) >= query.LateAfter / 4;

    private TimeSpan AgeOf(UndoneFamily family) => TimeSpan.FromMilliseconds(state.NowMs - family.SinceMs);

    private Finding Of(UndoneFamily family, bool isCatchingUp)
    {
        var found = FamilyFindings.Of(FindingKinds.RunsRetrying, family);
        var works = !family.Traits.HasFlag(UndoneTraits.ServiceMayBeDown);
        return found with
        {
            Detail = ResponseValue.OrNull(family.Example.Last?.Error ?? ""),
            Endpoint = family.Example.Endpoint,
            UrlChanged = family.IsExampleAtFormerUrl,
            Sparing = family.AreRetriesHeldBack(state.NowMs),
            ServiceWorks = works,
            CatchingUp = works && isCatchingUp,
        };
    }
}
