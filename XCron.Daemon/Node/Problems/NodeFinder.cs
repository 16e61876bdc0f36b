using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.StatusMessages;
using static XCron.Daemon.StatusMessages.ClusterProblems;

namespace XCron.Daemon.Node.Problems;

/// <summary>
/// Finds the problems and notices of each member. The limit for the end of a problem differs from that for its
/// beginning. Otherwise, a value near the limit would cause a message every minute.
/// </summary>
internal static class NodeFinder
{
    private const double NearlyFullPercent = 10;
    private const double SpaceAgainPercent = 12;
    private const int FailedBackups = 2;
    private const int OnTimeDivisor = 2;
    private const decimal MaxClockOffsetSeconds = 1;

    public static IEnumerable<Finding> Find(ClusterStats cluster, ProblemScope scope) =>
        from member in cluster.Members
        from found in FindOfPresence(member, scope).Concat(FindOfWork(member, scope))
            .Concat(FindOfSettings(member, cluster))
        select found with
        {
            Name = member.Host,
            NodeId = member.Id.Value,
            Detail = ProblemKinds.Of(found).Figures?.Invoke(found)?.English ?? found.Detail,
        };

    private static IEnumerable<Finding> FindOfPresence(MemberStats member, ProblemScope scope)
    {
        var shown = member.Shown;
        if (!shown.Up || member.Presence != Presence.Heard)
            yield return OfSilence(member, scope);
        if (member.ClaimedFrom is { } other)
            yield return NodeCloned.About(detail: other);
        if (shown.Stranger is { } stranger)
            yield return Stranger.About(detail: stranger);
        if (shown.SecondCluster is { } advice)
            yield return SecondCluster.About(detail: advice);

        // A node that stops in order gets the alert member_gone if it stays down, and needs none before.
        if (shown.NotReady is { } cause && cause != shown.SecondCluster)
        {
            var severity = cause == Findings.Stopping ? Severity.WithoutAlert : Severity.Problem;
            yield return NodeNotReady.About(detail: cause) with { Severity = severity };
        }

        var offset = Math.Abs(shown.ClockOffset ?? 0);
        if (offset - shown.ClockOffsetError > MaxClockOffsetSeconds)
            yield return ClockWrong.About(detail: offset.ToString("0.#", CultureInfo.InvariantCulture));
        if (shown.Drained == true)
            yield return NodeDrained.About() with { Severity = Severity.Notice };
    }

    private static Finding OfSilence(MemberStats member, ProblemScope scope)
    {
        // A node that has stopped can no longer say that it holds lost changes. Only its alert still knows.
        var holdsLostChanges = member.Presence == Presence.HoldsLostChanges || scope.OpenAlerts.Any(alert =>
            alert.Is(MemberGone) && alert.Name == member.Host && alert.Detail == Findings.HoldsLostChanges);
        var isGone = member.Presence is not (Presence.Heard or Presence.InDoubt);
        var isUp = member.Shown.Up;
        var isDown = isGone ? member.Presence == Presence.Down : !isUp;
        var detail = isDown ? null : Findings.NotDown;
        var early = isUp ? Severity.Fading : Severity.WithoutAlert;
        return (isUp ? MemberGone : NodeDown).About() with
        {
            Detail = holdsLostChanges ? Findings.HoldsLostChanges : detail,
            Since = isUp ? null : member.Shown.Since,
            Severity = isGone ? Severity.Problem : early,
        };
    }

    /// <summary>What a member has not said is fading, because nobody knows whether it has ended.</summary>
    private static IEnumerable<Finding> FindOfWork(MemberStats member, ProblemScope scope)
    {
        var said = member.Condition;
        var free = 100.0 * member.Shown.Machine?.DiskFree / member.Shown.Machine?.DiskTotal;
        if (free is not >= SpaceAgainPercent)
        {
            var percent = free >= 0 ? Math.Round(free.Value, 1) : (double?)null;
            yield return ProblemOrFading(DiskNearlyFull.About() with { Percent = percent }, free < NearlyFullPercent);
        }

        var late = RunsLate.About() with { Endpoint = ResponseValue.OrNull(said?.FullHost ?? "") };
        var lateMs = said is { LateMs: > 0 } ? said.LateMs : said?.OldestOverdueMs;
        var isOnTime = lateMs <= scope.LateAfter().TotalMilliseconds / OnTimeDivisor;
        if (!isOnTime || said!.MayBeLate)
        {
            var seconds = lateMs is { } ms ? OutageCatchUp.OwnSecondsOf(ms, scope.Tasks, scope.NowMs) : (long?)null;
            yield return ProblemOrFading(late with { Seconds = seconds }, said?.LateMs > 0);
        }
        else if (said.QuietLateMs > 0)
        {
            yield return late with
            {
                Seconds = said.QuietLateMs / 1000, Severity = Severity.Notice, WithoutAlert = true,
            };
        }

        var missed = ResponseValue.OrNull(said?.MissedServices ?? "");
        if (missed is not null || said is null)
            yield return ProblemOrFading(NodeCannotReach.About(detail: missed), missed is not null);

        var doBackupsWork = said is { Backups: null } or { Backups: { HasFailures: true, Failures: 0 } };
        var failing = BackupFailing.About(detail: member.Shown.Backups?.Error);
        if (!doBackupsWork)
            yield return ProblemOrFading(failing, said?.Backups?.Failures >= FailedBackups);

        if (said?.HistoryTrouble is { } history)
        {
            yield return new()
            {
                Kind = history.Kind,
                Detail = ResponseValue.OrNull(history.Detail),
                Until = Moment.OrNull(history.UntilMs),
                Severity = Severity.Notice,
            };
        }
    }

    private static IEnumerable<Finding> FindOfSettings(MemberStats member, ClusterStats cluster)
    {
        // A node without keys is the wrong one even if most nodes are like it.
        if (member.IsApiGuarded == false && cluster.Members.Any(static other => other.IsApiGuarded == true))
            yield return KeysMissing.About(detail: Findings.NoKeys);

        // Settings differ while somebody changes them node by node, so that is only a notice until it alerts.
        var noticeAtFirst = new Severity(Listing.Notice, AlertNeed.Begin) { IsProblemWhileAlerted = true };
        if (member.Condition is not { AreSettingsUnknown: false })
            yield return SettingsDiffer.About() with { Severity = Severity.Fading };
        else if (member.Shown.SettingsDiffer is { } odd)
            yield return SettingsDiffer.About(detail: string.Join(", ", odd)) with { Severity = noticeAtFirst };

        if (member.Condition?.RefusedAddresses is { Count: > 0 } refused)
            yield return AddressesRefused.About(detail: string.Join(", ", refused)) with { Severity = Severity.Notice };

        if (member.Condition is { NamesNoPeers: true } && cluster.Members.Count > 1)
        {
            var others = from other in cluster.Members where other.Id != member.Id select $"\"{other.Host}\"";
            var line = $"join = [{string.Join(", ", others)}]";
            yield return JoinMissing.About(detail: line) with { Severity = Severity.Notice };
        }
    }

    private static Finding ProblemOrFading(Finding found, bool isProblem) =>
        found with { Severity = isProblem ? Severity.Problem : Severity.Fading };
}
