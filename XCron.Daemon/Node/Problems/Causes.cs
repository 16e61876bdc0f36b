using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Links the problems of status to their causes, so that people see one problem for one cause. Each consequence names
/// its cause, and follows it in the list. For example, a node that is down is followed by its late runs.
/// </summary>
internal static class Causes
{
    private const int MaxOfKind = Findings.MaxOfKind;
    private const int NoCause = -1;

    /// <summary>Returns the problems in their new order, each with the kind of its cause in CausedBy.</summary>
    /// <param name="problems">Here, CausedBy is only a hint: a finder sets it where one must read the tasks to find
    /// the kind of the cause. In the result, it is the kind of the cause that the list really has, or null.</param>
    public static Finding[] Link(Finding[] problems)
    {
        int[] causes = [.. problems.Select(IndexOfCause)];
        return [.. ConsequencesOf(NoCause)];

        int IndexOfCause(Finding found, int index)
        {
            for (var other = 0; other < problems.Length; other++)
            {
                // Of two problems of one kind, only the earlier one can be the cause.
                var mayBeCause = other < index || problems[other].Kind != found.Kind;
                if (mayBeCause && IsCause(problems[other], found))
                    return other;
            }

            return NoCause;
        }

        // Lists each problem that has this cause, followed by its own consequences.
        IEnumerable<Finding> ConsequencesOf(int cause) =>
            from index in Enumerable.Range(0, problems.Length)
            where causes[index] == cause
            let linked = problems[index] with { CausedBy = cause == NoCause ? null : problems[cause].Kind }
            from found in ConsequencesOf(index).Prepend(linked)
            select found;
    }

    /// <summary>Keeps the first causes of each kind with their consequences, and counts the other causes.</summary>
    /// <param name="linked">A consequence follows its cause.</param>
    public static Finding[] Shorten(IEnumerable<Finding> linked)
    {
        var shown = new List<Finding>();
        var counts = new OrderedDictionary<string, int>();
        var isShown = true;
        foreach (var found in linked)
        {
            // A consequence is shown if its cause is, so it leaves isShown as it is. An item with Rest already sums up
            // what did not fit into a list, so it is always shown.
            if (found is { CausedBy: null, Rest: true })
            {
                isShown = true;
            }
            else if (found.CausedBy is null)
            {
                counts[found.Kind] = counts.GetValueOrDefault(found.Kind) + 1;
                isShown = counts[found.Kind] <= MaxOfKind;
            }

            if (isShown)
                shown.Add(found);
        }

        return
        [
            .. shown,
            .. from kind in counts
               where kind.Value > MaxOfKind
               select ClusterProblems.More.About(detail: kind.Key) with { Count = kind.Value - MaxOfKind },
        ];
    }

    private static bool IsCause(Finding cause, Finding found)
    {
        var kind = ProblemKinds.Of(found);
        if (cause.Is(kind))
            return kind.StandsFor?.Invoke(cause, found) == true;
        if (kind.Causes.FirstOrDefault(declared => cause.Is(declared.Kind)) is { } rule)
            return rule.When(cause, found);

        // In all other cases, the finder has named the kind of the cause in CausedBy, and perhaps its task.
        return cause.Kind == found.CausedBy && (found.CauseTaskId is null || IsAbout(cause, found.CauseTaskId)
            || cause.Covers(found.CauseTaskName));
    }

    /// <summary>Whether a problem may be about this task, which a consequence names in CauseTaskId.</summary>
    private static bool IsAbout(Finding cause, string taskId)
    {
        // The item for the rest names only some of its tasks, and a blocking run of another team has no task id.
        var mayBeAboutAnyTask = cause.Rest || cause.WaitsFor is { TaskId: null };
        if (mayBeAboutAnyTask)
            return true;

        var blocker = cause.WaitsFor ?? cause.Backfill?.Run;
        if (blocker?.TaskId == taskId)
            return true;

        // With WaitsFor, Tasks has the tasks that wait, and the problem is only about the one that blocks them.
        return cause.WaitsFor is null && cause.Tasks is { } tasks && tasks.Any(task => task.TaskId == taskId);
    }
}
