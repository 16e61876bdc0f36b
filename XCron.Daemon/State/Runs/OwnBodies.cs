using System.Collections.Immutable;
using Google.Protobuf;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The request bodies that callers of runTask have given to extra runs, instead of the task's body. Each body is
/// separate work, and is identified by a scheduled time that no other work has. All runs for that time send the body,
/// and only these runs can repair its failure. The history cannot keep the bodies, because the runs of the schedule
/// would push them out. Immutable.
/// </summary>
/// <param name="All">Oldest first. Invariant: not empty, each time once, and every open run with its own body has that
/// body here.</param>
internal sealed record OwnBodies(ImmutableArray<OwnBody> All)
{
    /// <summary>
    /// How many bodies a task keeps. It has fewer open runs with a body, so <see cref="Add"/> always finds a body that
    /// no open run needs.
    /// </summary>
    public const int MaxKept = 2 * OpenRuns.MaxCount;

    public const int MaxBodyBytes = 64 * 1024;

    /// <summary>The failures that are neither repaired nor dismissed.</summary>
    public IEnumerable<FinishedRun> Failures => All.Select(static own => own.Failure).OfType<FinishedRun>();

    public FinishedRun? LatestFailure => Failures.Reverse().MaxBy(static failure => failure.EndMs);

    public int BodyBytes => All.Sum(static own => own.Body.Length);

    /// <summary>
    /// Adds a body. If there is no room, this forgets the oldest body that has neither an open run nor a failure. If
    /// there is no such body, it forgets the oldest body without an open run.
    /// </summary>
    public static OwnBodies Add(OwnBodies? before, OwnBody added, OpenRuns open)
    {
        var kept = before?.All.RemoveAll(own => own.ScheduledMs == added.ScheduledMs) ?? [];
        if (kept.Length >= MaxKept)
        {
            // False sorts before true, and MinBy returns the first of equal elements.
            var leastNeeded = kept.MinBy(
                own => (IsOpen: open.FindAt(own.ScheduledMs) is not null, HasFailed: own.Failure is not null));
            kept = kept.Remove(leastNeeded!);
        }

        return new(kept.Add(added));
    }

    public OwnBody? Find(long scheduledMs) => All.FirstOrDefault(own => own.ScheduledMs == scheduledMs);

    /// <summary>
    /// Records how a run with its own body has ended. A failure is stored with the body, and a success or a dismissed
    /// failure clears it. Only the latest failure keeps its log and its response.
    /// </summary>
    public OwnBodies NoteEnd(FinishedRun run)
    {
        var hasResult = run.Status == RunStatus.Ok || run.IsFailure;
        if (!run.HasOwnBody || !hasResult)
            return this;
        if (!run.IsFailure || run.IsDismissed)
            return WithFailure(run.ScheduledMs, failure: null);

        // A failed run whose retry was cancelled is stored as a plain failure.
        var failure = run with { Status = RunStatus.Failed, Flags = run.Flags & ~RunFlags.HadFailed, Message = "" };
        return MapFailures(static other => other with { Log = "", Answer = "" }).WithFailure(run.ScheduledMs, failure);
    }

    /// <summary>Changes each failure. The function returns null to end a failure.</summary>
    public OwnBodies MapFailures(Func<FinishedRun, FinishedRun?> change) =>
        new([.. All.Select(own => own.Failure is null ? own : own with { Failure = change(own.Failure) })]);

    private OwnBodies WithFailure(long scheduledMs, FinishedRun? failure) =>
        new([.. All.Select(own => own.ScheduledMs == scheduledMs ? own with { Failure = failure } : own)]);
}

/// <summary>
/// The body of the runs for one scheduled time, encoded as in a definition. <paramref name="Failure"/> is the last
/// failed run, until a run with this body succeeds or is dismissed.
/// </summary>
internal sealed record OwnBody(long ScheduledMs, ByteString Body, FinishedRun? Failure = null);
