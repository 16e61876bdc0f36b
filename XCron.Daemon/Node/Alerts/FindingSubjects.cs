using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Finds the incident of each problem, although the problem's name can change. For example, order/abc/cancel fails.
/// Then more orders fail, and the problem is merged into order/*/cancel. At last only order/xyz/cancel still fails. All
/// three have the same incident. Not thread-safe.
/// </summary>
internal sealed class FindingSubjects
{
    // By the number of each open incident: the pattern for which it has stood. A node that takes over begins again.
    private readonly Dictionary<long, string> _patterns = [];

    /// <summary>Whether the problem that was found has a pattern that covers the name of the reported one.</summary>
    public static bool Includes(Finding found, Finding reported) =>
        found.Kind == reported.Kind && Covers(found.Match, reported.Name);

    public void KeepOnly(IEnumerable<Incident> open)
    {
        foreach (var number in _patterns.Keys.Except(open.Select(static one => one.Opened)).ToArray())
            _patterns.Remove(number);
    }

    /// <summary>The subject of the incident for a problem. That incident may not be open yet.</summary>
    /// <param name="current">All problems.</param>
    /// <param name="open">The incidents of the share, with what they have reported.</param>
    /// <param name="share">Empty unless it is the share of an address with a prefix.</param>
    public ulong Of(Finding found, Finding[] current, List<(Incident Incident, Finding Reported)> open, string share)
    {
        var own = StoredFindings.SubjectOf(found, share);
        Incident? incident = open.Find(one => one.Incident.Subject == own).Incident
            ?? open.Find(one => Includes(found, one.Reported) || IsRemainderOf(one.Incident, one.Reported)).Incident;
        if (incident is not null && found.Match is { } pattern)
            _patterns[incident.Opened] = pattern;
        return incident?.Subject ?? own;

        // Whether the problem is what remains after the merged problem of the incident has fallen apart.
        bool IsRemainderOf(Incident former, Finding reported)
        {
            if (found.Kind != reported.Kind)
                return false;

            var merged = _patterns.GetValueOrDefault(former.Opened) ?? reported.Match;
            if (!Covers(merged, found.Name))
                return false;

            // If the merged problem still exists, this one is not its remainder. It only has a name that fits the
            // pattern, and calls another endpoint.
            return !Array.Exists(current, other => other.Kind == found.Kind && other.Match == merged);
        }
    }

    private static bool Covers(string? pattern, string? name) =>
        pattern is not null && name is not null && NamePattern.Matches(pattern, name);
}
