using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>Makes one cause one problem: each consequence names its cause, and follows it in the list.</summary>
internal static class Causes
{
    private const int MaxOfKind = Findings.MaxOfKind;

    /// <param name="problems">Those that need the tasks to know their cause have its kind already.</param>
    public static Finding[] Link(Finding[] problems)
    {
        int[] causes = [.. problems.Select(PlaceOfCause)];
        return [.. Below(-1)];

        // Of two problems of one kind, the earlier one is the cause.
        int PlaceOfCause(Finding found, int place) => Enumerable.Range(0, problems.Length).FirstOrDefault(
            other => (other < place || problems[other].Kind != found.Kind) && IsCause(problems[other], found), -1);

        IEnumerable<Finding> Below(int cause) =>
            from place in Enumerable.Range(0, problems.Length)
            where causes[place] == cause
            let own = problems[place] with { CausedBy = cause < 0 ? null : problems[cause].Kind }
            from found in Below(place).Prepend(own)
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
            if (found.CausedBy is null)
                isShown = found.Rest || (counts[found.Kind] = counts.GetValueOrDefault(found.Kind) + 1) <= MaxOfKind;
            if (isShown)
                shown.Add(found);
        }

        return
        [
            .. shown,
            .. from kind in counts
               where kind.Value > MaxOfKind
               select new Finding { Kind = FindingKinds.More, Detail = kind.Key, Count = kind.Value - MaxOfKind },
        ];
    }

    /// <summary>No kind may be the cause of a kind that causes it, or both would leave the list.</summary>
    private static bool IsCause(Finding cause, Finding found) => (cause.Kind, found.Kind) switch
    {
        (FindingKinds.ClockWrong or FindingKinds.DiskNearlyFull, FindingKinds.NodeNotReady) => cause.Name == found.Name,
        (FindingKinds.NodeDown, FindingKinds.RunsLate or FindingKinds.NodeCannotReach or FindingKinds.BackupFailing) =>
            cause.Name == found.Name,
        (FindingKinds.Stranger or FindingKinds.NodeNotReady, FindingKinds.NodeDown) => cause.Name == found.Name,
        (FindingKinds.NodeNotReady, FindingKinds.MemberGone) => cause.Name == found.Name,
        (FindingKinds.RunsLate, FindingKinds.QueueBacklog) => !found.RunningOut,
        (FindingKinds.KeysSwitchedOff, FindingKinds.KeysSwitchedOff) => true,
        (FindingKinds.KeysSwitchedOff, FindingKinds.KeysMissing) => cause.Name == found.Name,
        (FindingKinds.KeysMissing, FindingKinds.SettingsDiffer) => cause.Name == found.Name,
        (FindingKinds.NoLeader, FindingKinds.WritesFailing) => true,

        // A full memory refuses a create before it is proposed, so it does not explain a failed proposal.
        (FindingKinds.WritesRefused, FindingKinds.WritesFailing) => cause.Detail == Findings.OfDisk,
        (FindingKinds.NodeNotReady, FindingKinds.WritesFailing) =>
            cause.Kind == found.CausedBy && (found.Name is null || cause.Name == found.Name),
        (FindingKinds.WritesFailing, FindingKinds.RunsLate) => cause.Name is null || cause.Name == found.Name,
        (FindingKinds.WritesRefused, FindingKinds.DiskNearlyFull) => cause.Detail == Findings.OfDisk,
        (FindingKinds.WritesRefused, FindingKinds.MemoryNearlyFull) => cause.Detail == Findings.OfMemory,
        (FindingKinds.CertificateExpiring, FindingKinds.CertificateExpiring) => cause.Detail == found.Detail,
        (FindingKinds.LinkBroken, FindingKinds.LinkBroken) => cause.Name == found.Peer && cause.Peer == found.Name,
        (FindingKinds.QueuePaused, FindingKinds.TimesWaiting) =>
            cause.Kind == found.CausedBy && cause.Name == found.WaitsFor!.Queue,
        (FindingKinds.QueuePaused, FindingKinds.RunsOutstanding) =>
            cause.Kind == found.CausedBy && (found.Rest || cause.Name == found.Run!.Queue),
        _ => cause.Kind == found.CausedBy && (found.CauseTaskId is null || IsAbout(cause, found.CauseTaskId)),
    };

    /// <summary>A blocker of another team has no id, and an item for the rest names only some tasks.</summary>
    private static bool IsAbout(Finding found, string taskId) =>
        found.Rest || found.WaitsFor is { TaskId: null }
        || (found.WaitsFor ?? found.Backfill?.Run)?.TaskId == taskId
        || (found.WaitsFor is null && found.Tasks?.Any(task => task.TaskId == taskId) == true);
}
