using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Compares the findings with the open incidents, and proposes the differences, one command for each. So nothing is
/// lost if a node dies before it has reported a problem: the next one finds the same. No other part of a node begins or
/// ends an incident. The applier does, for the first tasks that fail (<see cref="TaskIncidents"/>).
/// </summary>
/// <remarks>
/// The <em>watcher</em> is the owner of <see cref="Notifier.Shard"/>. An alert address with a prefix, such as "pay/",
/// has separate incidents for the problems of that team. They are its <em>share</em>.
/// </remarks>
internal sealed class Reconciler
{
    /// <summary>If a family of periodic tasks or the rest has grown, its alert is sent again after this time.</summary>
    private static readonly TimeSpan GrowthIsToldAfter = TimeSpan.FromHours(1);

    private readonly ProblemScope _scope;
    private readonly IReplica _replica;
    private readonly OwnerSession _self;
    private readonly AlertOptions _options;
    private readonly Finders _finders;
    private readonly ReusedResults<Audience, Finding[]> _ofState;
    private readonly IncidentMemory _memory = new();

    // Since when each incident has needed this step.
    private Dictionary<(IncidentKey Key, Step Step), long> _neededSince = [];

    public Reconciler(ProblemScope scope, IReplica replica, OwnerSession self, AlertOptions options)
    {
        _scope = scope;
        _replica = replica;
        _self = self;
        _options = options;
        _finders = new(scope);
        _ofState = new(to => (to.Team is null ? _finders : new(scope.For(to.Team))).FindOfState(), scope.Time);
    }

    private enum Step
    {
        Begin,

        /// <summary>The incident gets another detail, and is sent again later.</summary>
        Update,

        /// <summary>The incident ends without a message, and begins anew.</summary>
        Replace,
        End,
        EndQuietly,
    }

    /// <summary>Returns an outage that this node has noticed, and that is not in the state yet.</summary>
    public Func<Finding?> UnreportedOutage { private get; init; } = static () => null;

    private ITaskReader Tasks => _scope.Tasks;

    /// <summary>Call this every few seconds. A report that fails is repeated by the next call.</summary>
    /// <param name="isUpToDate">Asked again before each report, because the one before it can have taken long.</param>
    public async Task RunOnceAsync(ClusterStats cluster, Func<bool> isUpToDate)
    {
        if (UnreportedOutage() is { } outage)
            await ProposeAsync(new(StoredFindings.KeyOf(outage, share: ""), Step.Begin, outage));

        var former = _neededSince;
        _neededSince = [];
        foreach (var change in cluster.Members.Any(member => member.Id == _self.Node) ? Plan(cluster) : [])
        {
            var since = former.GetValueOrDefault((change.Key, change.Step), _scope.Time.GetTimestamp());
            _neededSince[(change.Key, change.Step)] = since;

            // A stale node may believe that a job is still its own, and its commands could still reach the log.
            var needsOwnNotification =
                change.Step == Step.Begin && ProblemKinds.Of(change.Found).Reporter == Reporter.ItsNode;
            var mayPropose = needsOwnNotification || (cluster.IsUpToDate && isUpToDate());
            if (mayPropose && _scope.Time.GetElapsedTime(since) >= change.Delay)
                await ProposeAsync(change);
        }
    }

    private List<Change> Plan(ClusterStats cluster)
    {
        OpenIncident[] open = [.. Tasks.OpenIncidents.Select(static one => new OpenIncident(one, one.ToFinding()))];
        _memory.KeepOnly(open);
        var watcher = Tasks.Ownership.Of(Notifier.Shard);

        // After a restart, the finders know the failed tasks only when the recent runs are seeded.
        var seesAllTasks = cluster.IsUpToDate && _scope.Runs.Seeded.IsCompletedSuccessfully;
        var isWatcher = watcher == _self && seesAllTasks;

        var everybody = new Audience(Team: null, Share: "");
        Finding[] found = [.. _finders.FindOfMembers(cluster), .. isWatcher ? _ofState.Find(everybody) : []];
        List<Change> changes = [.. Compare(everybody, found, open, cluster).Where(IsOwnJob)];
        foreach (var to in seesAllTasks ? _options.To : [])
        {
            var team = new Audience(to.Tasks, StoredFindings.ShareOf(to.Hash));
            if (team.Team is not null && Notifier.SenderOf(to.Hash, Tasks) == _self)
                changes.AddRange(Compare(team, _ofState.Find(team), open, cluster));
        }

        var listed = Tasks.Alerts.Routes.Select(static route => StoredFindings.ShareOf(route.Address));
        var withoutAddress = open.Where(one => isWatcher && one.Stored.IsShare() && !listed.Contains(one.Share));
        return [.. changes, .. withoutAddress.Select(static one => new Change(one.Key, Step.EndQuietly, one.Reported))];

        bool IsOwnJob(Change change) => ProblemKinds.Of(change.Found).Reporter switch
        {
            Reporter.Watcher => isWatcher,
            Reporter.ItsNode => change.Key.Subject == _self.Node.Value || (isWatcher && IsRemoved(change.Key, cluster)),
            Reporter.OtherNodes => isWatcher || (watcher != _self && change.Key.Subject == watcher.Node.Value),
        };
    }

    private IEnumerable<Change> Compare(Audience audience, Finding[] all, OpenIncident[] open, ClusterStats cluster)
    {
        var current = Array.FindAll(_finders.Weigh(all), static found => found.Severity.Alert != AlertNeed.None);
        var own = Array.FindAll(open, one => one.Share == audience.Share && !one.Stored.IsByApplier());
        var known = Array.FindAll(open, one => IsKnownTo(audience, one));
        var unmatched = own.ToDictionary(static one => one.Key);
        HashSet<string> kindsWithUntold = [];
        foreach (var same in _memory.Match(current, own, audience.Share))
        {
            if (!unmatched.ContainsKey(same.Key) && same.All(static one => one.Severity.Listing != Listing.Problem))
                kindsWithUntold.Add(same.First().Kind);
            var found = same.FirstOrDefault(one => BeginsAlert(one, known));
            var activeCount = same.Sum(static one => one.ActiveCount ?? one.Count);
            var reported = unmatched.Remove(same.Key, out var stored) ? _memory.AtLowest(stored, activeCount) : null;
            if (found is not null && StepFor(found, reported, stored?.Stored) is { } step)
            {
                var delay = step == Step.Update ? TimeSpan.Zero : ProblemKinds.Of(found).BeginsAfter;
                yield return new(same.Key, step, found, delay, audience.Share);
            }
        }

        // A member can answer calls although it is gone from the log, as when its disk hangs.
        var keys = open.Select(static one => one.Key).ToHashSet();
        var silent = cluster.Members
            .Where(member => member.Condition is null || keys.Contains(new(IncidentKind.MemberGone, member.Id.Value)))
            .Select(static string? (member) => member.Host).ToHashSet();
        foreach (var (key, incident) in unmatched)
        {
            var gone = incident.Reported;
            var kind = ProblemKinds.Of(gone);
            if (kind.MayHide?.Invoke(gone, silent) == true)
                continue;

            // Runs can leave the rest while they are not well, and not bad enough for an alert of their own.
            if (gone.Rest && kindsWithUntold.Contains(gone.Kind))
            {
                _memory.AtLowest(incident, activeCount: 0);
                continue;
            }

            // There is no all-clear for a problem that is now part of a merged one.
            var isQuiet = kind.EndsQuietly || current.Any(found => StoredFindings.Includes(found, gone));
            var detail = IsRemoved(key, cluster) ? Findings.Removed : null;
            yield return new(key, isQuiet ? Step.EndQuietly : Step.End, gone with { Detail = detail }, kind.EndsAfter);
        }
    }

    /// <summary>Whether the addresses of a team, or those for everybody, have got the alert.</summary>
    private static bool IsKnownTo(Audience audience, OpenIncident open)
    {
        var team = audience.Team;
        if (open.Stored.IsShare())
            return open.Share == audience.Share;
        if (open.Stored.IsOfTask())
            return team?.Covers(open.Stored.Name) != false;
        return team is null || open.Reported.ForTeams() is not null;
    }

    private static bool BeginsAlert(Finding found, OpenIncident[] open)
    {
        var kind = ProblemKinds.Of(found);
        return found.Severity.Alert == AlertNeed.Begin && (found.CausedBy is null || kind.AlertsDespiteCause)
            && !(kind.IsCoveredBy is { } isCovered && open.Any(one => isCovered(found, one.Reported)));
    }

    /// <param name="reported">What the open incident has reported, with the lowest count since, or null.</param>
    private Step? StepFor(Finding found, Finding? reported, Incident? stored)
    {
        if (reported is null || stored is null)
            return Step.Begin;

        // An incident that only paused runs have kept open alerts again at any count.
        var wasSuspended = found.ActiveCount is not null && reported.Count == 0;
        var needsNotification = ProblemKinds.Of(found).NeedsNotification?.Invoke(found, reported) == true;
        var count = found.ProblemCount ?? found.Count;

        // Each periodic task is a job of its own, so somebody must hear that further ones are in trouble.
        var hasGrown = found is { Type: not null } or { Rest: true } && count > reported.Count
            && _scope.NowMs - stored.BeganMs >= GrowthIsToldAfter.TotalMilliseconds;

        // The alert has named one periodic task, and says nothing about the others of its family.
        var isNowFamily = found.Type is not null && reported.Type is null;
        if (needsNotification || wasSuspended || hasGrown || isNowFamily || Findings.IsMuchWorse(count, reported.Count))
            return Step.Replace;
        return stored.Kind.FollowsDetail() && found.Detail != reported.Detail ? Step.Update : null;
    }

    private static bool IsRemoved(IncidentKey key, ClusterStats cluster) =>
        key.Kind.IsOfNode() && cluster.Members.All(member => member.Id.Value != key.Subject);

    private async Task ProposeAsync(Change change)
    {
        if (change.Step is Step.End or Step.EndQuietly)
        {
            // The all-clear of the kind Finding is worded from its detail. That of the others says how they have ended.
            var keepsDetail = change.Key.Kind == IncidentKind.Finding || change.Step != Step.End;
            var stored = Tasks.OpenIncidents.FirstOrDefault(one => one.Key() == change.Key);
            if (stored is null)
                return;
            await _replica.ProposeAsync(TaskCommands.EncodeIncident(new()
            {
                Kind = change.Key.Kind,
                NodeId = change.Key.Subject,
                NowMs = _scope.NowMs,
                Over = true,
                IsQuiet = change.Step != Step.End,
                Detail = keepsDetail ? stored.Detail : change.Found.Detail ?? "",
            }));
        }

        if (change.Step is Step.Begin or Step.Update or Step.Replace)
        {
            var replaces = change.Step == Step.Replace;
            await _replica.ProposeAsync(
                StoredFindings.EncodeReport(change.Found, change.Key, change.Share, _scope.NowMs, replaces));
        }
    }

    /// <param name="Team">Null for all tasks and the nodes.</param>
    /// <param name="Share">The name of its incidents, or empty.</param>
    private sealed record Audience(NamePrefix? Team, string Share);

    /// <param name="Delay">How long the step must have been needed.</param>
    private sealed record Change(
        IncidentKey Key, Step Step, Finding Found, TimeSpan Delay = default, string Share = "");
}
