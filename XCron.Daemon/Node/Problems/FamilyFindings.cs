using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Problems;

/// <summary>What all finders do to make a finding of an <see cref="IncompleteFamily"/>.</summary>
internal static class FamilyFindings
{
    /// <summary>
    /// An <see cref="IncompleteFamily"/> is one of four things: a family, several families that a pattern joins
    /// (Match), a single periodic task, or the rest, which has no name.
    /// </summary>
    public static Finding Of(ProblemKind kind, IncompleteFamily family) => kind.About() with
    {
        Severity = Severity.Of(isProblem: family.Part == IncompletePart.Problem),
        Name = ResponseValue.OrNull(family.Name ?? ""),
        Family = family.IsSingle || family.IsPattern ? null : family.Name,
        Match = family.IsPattern ? family.Name : null,
        Type = family is { IsPeriodic: true, IsSingle: false, Name: not null } ? (int)TaskType.Periodic : null,
        FamilyKey = family.Name,
        Rest = family.Name is null,
        Count = family.Count,
        More = family.MayHaveMore,
        Since = new Moment(family.SinceMs),
        Error = family.Causes.AreSeveral ? null : ResponseValue.OrNull(family.Example.Last?.Error ?? ""),
        Causes = family.Causes.Largest,
        OtherCauses = family.Causes.Others,
        Tasks = family.Tasks,
    };

    /// <summary>
    /// For the kinds that describe one task in detail. A family or the rest has the run of that task as its example,
    /// but none of its actions.
    /// </summary>
    public static Finding WithExample(IncompleteFamily family, Finding example) => family.IsSingle ? example
        : Of(ProblemKinds.Of(example), family) with
        {
            Severity = example.Severity,
            Run = family.Name is null ? null : example.Run,
            WaitsFor = example.WaitsFor,
            Backfill = example.Backfill,
            Actions = [],
            CausedBy = family.CausedBy,
            CauseTaskId = family.Name is null ? null : example.CauseTaskId,
            CauseTaskName = example.CauseTaskName,
        };

    /// <summary>The last step for each finding: it applies "alert": false, and the limit of the list.</summary>
    public static Finding Place(IncompleteFamily family, Finding found)
    {
        if (family.IsUnlisted)
            return Unlist(found);
        return family.Part == IncompletePart.Muted
            ? found with { Severity = Severity.Notice, WithoutAlert = true }
            : found;
    }

    /// <summary>The finding leaves status and begins no alert, but still keeps an open one from ending.</summary>
    public static Finding Unlist(Finding found) => found with
    {
        Severity = found.Severity.Alert == AlertNeed.None ? new(Listing.None, AlertNeed.None) : Severity.Suspended,
    };

    /// <summary>A failure is always a problem. It begins an alert only if the applier has not.</summary>
    public static Severity OfFailure(IncompleteFamily family) =>
        family.Traits.HasFlag(IncompleteTraits.WithoutIncident) ? Severity.Problem : Severity.WithoutAlert;
}
