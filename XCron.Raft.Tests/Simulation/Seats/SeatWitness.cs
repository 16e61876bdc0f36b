using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using XCron.Raft.Core;
using XCron.Raft.Storage;

namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>
/// Sees which process has really said what. It checks each election, commit and read against the rule for quorums,
/// without the product's code for that rule, and checks that the logs and leaders of each cluster agree.
/// </summary>
internal sealed class SeatWitness(SeatWorld world)
{
    private readonly Dictionary<(Guid?, LogIndex), (Term Term, ulong Hash)> _applied = [];
    private readonly Dictionary<(Guid?, Term), string> _leaders = [];
    private readonly Dictionary<(SeatProcess Voter, Term Term), string?> _votes = [];
    private readonly HashSet<(SeatMachine, string Why)> _exits = [];
    private readonly ConditionalWeakTable<SeatProcess, Heard> _heard = [];

    public int[] Counts { get; } = new int[Enum.GetValues<SeatEvent>().Length];

    /// <summary>The cluster that the operators mean, from when it has its first leader.</summary>
    public Guid? Main { get; set; }

    /// <summary>The newest membership that a leader of <see cref="Main"/> has committed.</summary>
    public (LogIndex Index, Membership? Membership) Committed { get; private set; }

    /// <summary>False from the moment at which a directory has gone back in time at its own address.</summary>
    public bool IsSafe { get; set; } = true;

    public static void Require([DoesNotReturnIf(false)] bool holds, string otherwise)
    {
        if (!holds)
            throw new InvalidOperationException(otherwise);
    }

    public void Count(SeatEvent happened) => Counts[(int)happened]++;

    public void Applied(SeatProcess process, LogEntry entry, ulong hash)
    {
        var key = (process.Cluster ?? process.Host.Identity.InitialMembership?.ClusterId
            ?? process.Host.Identity.Told!.ClusterId, entry.Index);
        if (IsSafe && !_applied.TryAdd(key, (entry.Term, hash)) && _applied[key] != (entry.Term, hash))
            Require(false, $"{process.Machine.Address} applies another entry {entry.Index} than others did");
    }

    public void Connected(SeatProcess caller, Member meant, SeatProcess called)
    {
        Require(called.Id == meant.Id && called.Cluster == caller.Cluster, "a stream leads to a stranger");
        if (world.Machines.Count(machine => machine.Process is { Raft: not null } other && other.Id == caller.Id) > 1)
            Count(SeatEvent.TwoProcessesOfOneNode);
    }

    public void Refused(SeatProcess caller, string seat, SeatProcess called)
    {
        Count(SeatEvent.StrangerRefused);
        if (caller.Cluster == called.Cluster || seat != called.Machine.Address)
            return;

        Count(SeatEvent.SecondClusterNoticed);
        Require(called.Host.WhySecondCluster is not null, $"{seat} is a second cluster in silence");
        Require(
            called.Host.Fitness.AgainstProposals is not null && called.WhyNotReady is not null,
            $"{seat} is a second cluster and takes data");
    }

    public void Sent(SeatProcess from, SeatProcess to, Message message)
    {
        Require(!from.Machine.IsClone, $"{from.Machine.RealAddress} takes part in place of {from.Machine.Address}");
        if (message is Message.TimeoutNow && from.Core!.Role is Leader { GivesWay: true })
            Count(SeatEvent.LeaderGaveWay);

        // Even after a revert, a node must not confirm a log as its own that has another history.
        if (message is Message.AppendResponse { Accepted: true } accepted && accepted.Match >= from.State.Applied
            && to.Core!.Role is Leader && to.Core.Term == message.Term)
        {
            Require(
                AreOneHistory(from.State.Commands, to.State.Commands),
                $"{from.Machine.Address} follows {to.Machine.Address}, which has another history");
        }

        if (message is Message.VoteResponse { PreVote: false, Granted: true } vote
            && !_votes.TryAdd((from, vote.Term), vote.Receiver))
            Require(_votes[(from, vote.Term)] == vote.Receiver, $"{from.Machine.Address} votes for two processes");
    }

    public void Arrives(SeatProcess from, SeatProcess to, Message message)
    {
        var heard = _heard.GetOrCreateValue(to);
        var key = (from, message.Term);
        if (message is Message.VoteResponse { PreVote: false, Granted: true } && _votes[key] == to.Machine.Address)
            heard.Votes.Add(key);
        else if (message is Message.AppendResponse { Accepted: true } append)
            heard.Matches[key] = LogIndex.Max(heard.Matches.GetValueOrDefault(key), append.Match);
        else if (message is Message.HeartbeatResponse)
            heard.AnsweredMs[from] = world.NowMs;
    }

    /// <summary>Checks what a process decides in one turn of its executors.</summary>
    public bool Watch(SeatProcess process, Func<bool> turn)
    {
        var core = process.Core!;
        var (before, commit, term) = (RulesOf(core), core.Log.Commit, core.Role is Leader ? core.Term : default);
        var openIndex = core.Log.MembershipIndex > commit ? core.Log.MembershipIndex : new LogIndex(long.MaxValue);
        var did = turn();
        var heard = _heard.GetOrCreateValue(process);
        KeepsItsCommands(process, heard);
        if (core.Role is not Leader)
            return did;

        if (term != core.Term)
            Elected(process, heard, before);
        if (core.Log.Commit > commit && term == core.Term)
        {
            var index = LogIndex.Min(core.Log.Commit, openIndex);
            var stored = heard.Matches.Where(match => match.Key.Term == term && match.Value >= index)
                .Select(static match => match.Key.Process).Append(process).ToArray();
            Require(
                before.AreMetBy(stored) || RulesOf(core).AreMetBy(stored),
                $"{process.Machine.Address} commits {index} without a quorum");
            if (!before.Members.Outgoing.IsEmpty && Array.Exists(stored, one => !before.IsUnmoved(one)))
                Count(SeatEvent.MovedVoterInJointChange);
        }

        NoteCommitted(process);
        return did;
    }

    /// <summary>Returns the check for the end of a read that begins now on this process.</summary>
    public Action ReadBegins(SeatProcess process)
    {
        var (core, beganMs) = (process.Core!, world.NowMs);
        var (rules, term) = (RulesOf(core), core.Role is Leader ? core.Term : default);
        return () =>
        {
            var answered = _heard.GetOrCreateValue(process).AnsweredMs.Where(answer => answer.Value >= beganMs)
                .Select(static answer => answer.Key).Append(process).ToArray();
            Require(
                core.Term != term || RulesOf(core) != rules || rules.AreMetBy(answered),
                $"{process.Machine.Address} answers a read without a quorum");
        };
    }

    public void Exited(SeatMachine machine, Exception exit)
    {
        if (_exits.Add((machine, exit.Message)))
            world.Tell($"{machine.Address} exits: {exit.Message}");
        if (machine.IsClone)
        {
            Require(exit is FormationException, $"{machine.RealAddress} has heard a leader");
        }
        else if (exit is not FormationException)
        {
            Require(!IsSafe, $"{machine.Address} distrusts its log, although no directory was reverted");
            Count(exit is LogDivergedException ? SeatEvent.Diverged : SeatEvent.Outdated);
        }
        else if (machine.Notes is { Loss: SeatLoss.Retired, Asked: var asked })
        {
            var others = world.Machines.Count(other => other != machine && other.Id == machine.Id);
            Require(!IsSafe || others > 0, $"{machine.Address} retires, although it has the only directory");
            Count(asked.Contains(machine.Address) ? SeatEvent.OldCopyRefused : SeatEvent.OriginalRetired);
        }
        else
        {
            Count(SeatEvent.CopyStopped);
        }
    }

    private static Rules RulesOf(RaftCore core) => new(core.Membership, core.Log.LastCommitted.Membership);

    private static bool AreOneHistory(IReadOnlyList<long> one, IReadOnlyList<long> other) =>
        CollectionsMarshal.AsSpan((List<long>)one).CommonPrefixLength(CollectionsMarshal.AsSpan((List<long>)other))
        == Math.Min(one.Count, other.Count);

    /// <summary>The snapshot of a leader with another history would replace them.</summary>
    private static void KeepsItsCommands(SeatProcess process, Heard heard)
    {
        var commands = process.State.Commands;
        Require(
            heard.Restores == process.State.Restores
                || (commands.Count >= heard.Commands.Count && AreOneHistory(commands, heard.Commands)),
            $"{process.Machine.Address} drops writes that it has applied");
        heard.Restores = process.State.Restores;
        for (var i = heard.Commands.Count; i < commands.Count; i++)
            heard.Commands.Add(commands[i]);
    }

    private void Elected(SeatProcess process, Heard heard, Rules rules)
    {
        var (address, term) = (process.Machine.Address, process.Core!.Term);
        world.Tell($"{address} leads in term {term}");
        if (!_leaders.TryAdd((process.Cluster, term), address))
        {
            Require(!IsSafe, $"term {term} has two leaders");
            Count(SeatEvent.TermWithTwoLeaders);
        }

        SeatProcess[] voters = [process, .. heard.Votes.Where(vote => vote.Term == term).Select(vote => vote.Process)];
        Require(rules.AreMetBy(voters), $"{address} is elected in term {term} without a quorum");
        if (!rules.IsUnmoved(process))
            Count(SeatEvent.MovedNodeLeads);
        if (voters.Length > 1 && !rules.AreMetBy([.. voters.Where(rules.IsUnmoved)]))
            Count(SeatEvent.ElectedByEveryVoter);
    }

    private void NoteCommitted(SeatProcess leader)
    {
        Main ??= leader.Cluster;
        var (index, members) = leader.Core!.Log.LastCommitted;
        if (leader.Cluster != Main || index <= Committed.Index)
            return;

        world.Tell($"committed: {members}");
        if (members.Members.Any(now => Committed.Membership?.Find(now.Id) is { } was && was.Address != now.Address))
            Count(SeatEvent.MoveCommitted);
        Committed = (index, members);
    }

    /// <summary>The rule of docs/internals/raft.md, for one node's memberships.</summary>
    private sealed record Rules(Membership Members, Membership Committed)
    {
        public bool AreMetBy(SeatProcess[] processes) =>
            AreMet(Members.Voters, processes) && (Members.Outgoing.IsEmpty || AreMet(Members.Outgoing, processes));

        public bool IsUnmoved(SeatProcess process) => process.Transport.Origin!.IsTrusted
            || (IsIn(Members, process) && (Committed.Find(process.Id) is null || IsIn(Committed, process)));

        private static bool IsIn(Membership members, SeatProcess process) =>
            members.Find(process.Id)?.Address == process.Machine.Address;

        private bool AreMet(ImmutableArray<NodeId> voters, SeatProcess[] processes) =>
            voters.Count(id => processes.Any(one => one.Id == id && IsUnmoved(one))) > voters.Length / 2
            || voters.All(id => processes.Any(one => one.Id == id && !IsOld(one)));

        private bool IsOld(SeatProcess process) =>
            !IsIn(Members, process) && process.Transport.Origin is { IsMoving: false, IsTrusted: false };
    }

    /// <summary>What has reached one process.</summary>
    private sealed class Heard
    {
        public HashSet<(SeatProcess Process, Term Term)> Votes { get; } = [];

        public Dictionary<(SeatProcess Process, Term Term), LogIndex> Matches { get; } = [];

        public Dictionary<SeatProcess, long> AnsweredMs { get; } = [];

        /// <summary>What its state had after its last turn.</summary>
        public List<long> Commands { get; } = [];

        public int Restores { get; set; }
    }
}
