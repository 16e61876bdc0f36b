using System.Collections.Immutable;
using Google.Protobuf;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The bodies that runTask has given to extra runs. Each is a piece of work of its own, with a scheduled time that no
/// other work has. All runs for that time send the body, and only they can end its failure. The history cannot keep
/// this, because the runs of the schedule push it out. Immutable.
/// </summary>
/// <param name="All">Oldest first. Invariant: not empty, each time once, and every open run has its body here.</param>
internal sealed record OwnBodies(ImmutableArray<OwnBody> All)
{
    /// <summary>More than a task can have open, so that there is always one to forget.</summary>
    public const int MaxKept = 2 * OpenRuns.Most;

    public const int MaxBodyBytes = 64 * 1024;

    /// <summary>The failures that are neither repaired nor dismissed.</summary>
    public IEnumerable<FinishedRun> Failures => All.Select(static own => own.Failure).OfType<FinishedRun>();

    public FinishedRun? LatestFailure => Failures.Reverse().MaxBy(static failure => failure.EndMs);

    public int BodyBytes => All.Sum(static own => own.Body.Length);

    /// <summary>If there is no room, this forgets the oldest body without an open run, a failed one last.</summary>
    public static OwnBodies Add(OwnBodies? before, OwnBody added, OpenRuns open)
    {
        var kept = before?.All.RemoveAll(own => own.ScheduledMs == added.ScheduledMs) ?? [];
        if (kept.Length >= MaxKept)
        {
            kept = kept.Remove(
                kept.MinBy(own => (open.FindAt(own.ScheduledMs) is not null, own.Failure is not null))!);
        }

        return new(kept.Add(added));
    }

    public OwnBody? Find(long scheduledMs) => All.FirstOrDefault(own => own.ScheduledMs == scheduledMs);

    /// <summary>Begins or ends the failure of the run's body. Only the latest failure keeps its log.</summary>
    public OwnBodies NoteEnd(FinishedRun run)
    {
        if (!run.HasOwnBody || (run.Status != RunStatus.Ok && !run.IsFailure))
            return this;
        var failure = run.IsFailure && !run.IsDismissed
            ? run with { Status = RunStatus.Failed, Marks = run.Marks & ~RunMarks.HadFailed, Message = "" }
            : null;
        var others = failure is null ? this : MapFailures(static other => other with { Log = "", Answer = "" });
        return new([.. others.All.Select(own =>
            own.ScheduledMs == run.ScheduledMs ? own with { Failure = failure } : own)]);
    }

    /// <param name="change">Returns null to end a failure.</param>
    public OwnBodies MapFailures(Func<FinishedRun, FinishedRun?> change) =>
        new([.. All.Select(own => own.Failure is null ? own : own with { Failure = change(own.Failure) })]);
}

/// <param name="ScheduledMs">That of its runs.</param>
/// <param name="Body">As a definition stores it.</param>
/// <param name="Failure">Its last failed run, until a run of it succeeds or is dismissed.</param>
internal sealed record OwnBody(long ScheduledMs, ByteString Body, FinishedRun? Failure = null);
