using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// The one way from a problem to an alert. It compares what a detector sees with the open incidents, and proposes the
/// differences. So nothing is lost if a node dies before it has reported a problem: the next one sees the same.
/// </summary>
internal sealed class ProblemWatch(IDetector detector, ITaskReader tasks, IReplica replica, TimeProvider time)
{
    // Since when each incident has needed this step.
    private Dictionary<(IncidentKind, ulong Subject, Step), long> _neededSince = [];

    private enum Step
    {
        None,
        Begin,
        Update,
        Replace,
        End,
    }

    /// <summary>Call this about once a second. A report that fails is repeated by the next call.</summary>
    public async Task TurnAsync()
    {
        var open = tasks.OpenIncidents.Where(static incident => !incident.IsOfTask())
            .ToDictionary(static incident => (incident.Kind, incident.Subject));
        var former = _neededSince;
        _neededSince = [];
        foreach (var reading in detector.Read(open))
        {
            var incident = open.GetValueOrDefault((reading.Kind, reading.Subject));
            var step = StepFor(reading, incident);
            if (step == Step.None)
                continue;

            var key = (reading.Kind, reading.Subject, step);
            var since = former.GetValueOrDefault(key, time.GetTimestamp());
            _neededSince[key] = since;
            if (time.GetElapsedTime(since) < reading.MustLast)
                continue;
            if (step == Step.Replace)
                await ProposeAsync(reading with { Ends = true, IsQuiet = true, Detail = incident!.Detail });
            await ProposeAsync(reading);
        }
    }

    private static Step StepFor(Reading reading, Incident? open)
    {
        if (open is null)
            return reading.Begins ? Step.Begin : Step.None;
        if (reading.Ends)
            return Step.End;
        if (reading.Replaces)
            return Step.Replace;
        return reading.Kind.FollowsDetail() && reading.Detail != open.Detail ? Step.Update : Step.None;
    }

    private async Task ProposeAsync(Reading reading) =>
        await replica.ProposeAsync(reading.Encode(time.GetUtcNow().ToUnixTimeMilliseconds()));
}

/// <summary>Detects problems of some kinds. It writes nothing.</summary>
internal interface IDetector
{
    /// <summary>
    /// Returns what the detector sees now. An open incident for which it returns no reading stays open. The caller
    /// awaits the proposal for one reading before it takes the next, so the state can change within an iterator.
    /// </summary>
    /// <param name="open">The open incidents of all kinds, except those of tasks.</param>
    IEnumerable<Reading> Read(IReadOnlyDictionary<(IncidentKind Kind, ulong Subject), Incident> open);
}

/// <summary>
/// What a detector sees of one possible problem. <c>Begins</c> opens an incident if there is none, and <c>Ends</c> ends
/// the open one. Both can be false, as when another problem causes this one. An open incident then stays open.
/// </summary>
internal sealed record Reading(IncidentKind Kind, ulong Subject, bool Begins, bool Ends)
{
    /// <summary>The host of a node, or the name of a calendar.</summary>
    public string Name { get; init; } = "";

    public string Detail { get; init; } = "";

    /// <summary>Whether the open incident is outdated. It then ends without a message, and begins anew.</summary>
    public bool Replaces { get; init; }

    /// <summary>Whether the end sends no message.</summary>
    public bool IsQuiet { get; init; }

    /// <summary>How long it must be so before the incident changes. A node that takes over waits again.</summary>
    public TimeSpan MustLast { get; init; }

    public byte[] Encode(long nowMs) => TaskCommands.EncodeIncident(new()
    {
        Kind = Kind, NodeId = Subject, Host = Name, Over = Ends, IsQuiet = Ends && IsQuiet, NowMs = nowMs,
        Detail = Detail,
    });
}
