using XCron.Raft.Cluster.Wire;
using XCron.Raft.Storage;

namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>What operators do, step by step. The simulation's witness checks every step too.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SeatStoryTests
{
    private const int PatienceMs = 30_000;
    private const int Writes = 20;

    private SeatSimulation _simulation = null!;

    private SeatWorld World => _simulation.World;

    [Test]
    public void An_original_that_starts_again_elects_nobody_and_retires()
    {
        var (a, b, original) = FormThree();
        original.Kill();
        var copy = StartCopy(original.Disk);
        Until(() => copy.IsReady);
        b.Kill();
        Write(a);

        (a.PausedUntilMs, copy.PausedUntilMs) = (long.MaxValue, long.MaxValue);
        original.Start();
        b.Start();
        Until(() => original.Exit is not null);

        Assert.That(original.Exit!.Message, Does.Contain($"has moved to {copy.Address}"));
        World.GoOn(PatienceMs);
        Assert.That((original.Process?.Node, b.Process!.Raft!.Leader), Is.EqualTo(((RaftNode?)null, NodeId.None)));
        _simulation.Settle();
    }

    [Test]
    public void An_old_copy_beside_a_node_that_is_behind_waits_and_names_the_missing_node()
    {
        var (a, b, original) = FormThree();
        var old = original.Disk.Fork();
        b.Kill();
        Write(a);
        a.Kill();
        World.Scrap(original);

        b.Start();
        var copy = StartCopy(old);
        World.GoOn(PatienceMs);

        Assert.That(b.Process!.Raft!.Leader, Is.EqualTo(NodeId.None));
        Assert.That(copy.Process!.WhyNotReady, Does.Contain($"waits for {a.Address}.").And.Contain("TrustMove"));
        _simulation.Settle();
    }

    [Test]
    public void A_moved_node_also_names_a_missing_voter_that_only_another_log_has()
    {
        var (a, _, original) = FormThree();
        World.Scrap(original);
        var added = World.Build();
        added.Join = [a.Address];
        added.Start();
        Until(() => World.Witness.Committed.Membership is { Outgoing.IsEmpty: true, Voters.Length: 4 });
        World.GoOn(3000);
        a.Kill();
        added.Kill();

        var moved = StartCopy(original.Disk);
        World.GoOn(PatienceMs);

        Assert.That(moved.Process!.WhyNotReady, Does.Contain(a.Address).And.Contain(added.Address));
    }

    [Test]
    public void A_copy_that_was_refused_as_old_stays_out_under_the_next_leader()
    {
        var (a, _, original) = FormThree();
        var old = original.Disk.Fork();
        Write(a);
        original.Kill();
        var copy = StartCopy(old);
        Until(() => copy.Exit is not null);

        a.Kill();
        a.Start();
        World.GoOn(PatienceMs);

        Assert.That(copy.Notes.Cause, Does.Contain("old copy"));
        Assert.That(World.Witness.Committed.Membership!.Find(copy.Id)!.Address, Is.EqualTo(original.Address));
        _simulation.Settle();
    }

    [Test]
    public void An_old_copy_that_takes_the_seat_can_propose()
    {
        var (a, _, original) = FormThree();
        var old = original.Disk.Fork();
        for (var restarts = 0; restarts < 3; restarts++)
        {
            original.Kill();
            original.Start();
            Write(original);
        }

        World.Scrap(original);
        a.Kill();
        a.Start();
        var copy = StartCopy(old);

        Write(copy);
    }

    [Test]
    public void A_trusted_move_counts_beside_a_dead_node_and_only_once()
    {
        var (a, b, original) = FormThree();
        b.Kill();
        World.Scrap(original);
        var moved = StartCopy(original.Disk);
        Assert.That(World.GoOnUntil(() => moved.IsReady, PatienceMs), Is.False);

        moved.Recover(static recovery => recovery.TrustMove());
        moved.Start();

        Write(a);
        Until(() => moved.Notes is { IsTrusted: false } notes && notes.Address == moved.Address);
    }

    [Test]
    public void Any_number_of_nodes_move_at_once_with_their_old_configuration(
        [Range(2, 5)] int voters, [Values] bool areAllButOne)
    {
        var machines = Form(new SeatPlan { Seed = 1, Voters = voters, Learners = 1 });
        foreach (var machine in machines.Skip(1).Take(areAllButOne ? voters : 1))
        {
            World.Scrap(machine);
            StartCopy(machine.Disk, machine).StaysLearner = machine.StaysLearner;
        }

        Until(() => World.Machines.All(static machine => machine.IsReady));

        var addresses = World.Witness.Committed.Membership!.Members.Select(static member => member.Address);
        Assert.That(addresses, Is.EquivalentTo(World.Machines.Select(static machine => machine.Address)));
    }

    [Test]
    public void A_node_that_goes_back_before_it_hears_of_its_move_does_not_retire()
    {
        var (_, _, original) = FormThree();
        World.Scrap(original);
        var moved = StartCopy(original.Disk);
        Until(() => World.Witness.Committed.Membership!.Find(moved.Id)!.Address == moved.Address);
        World.Scrap(moved);

        var back = World.Build(original.Address);
        (back.Disk, back.Peers) = (moved.Disk, original.Peers);
        back.Start();

        Write(back);
    }

    [Test]
    public void A_node_that_went_back_while_its_move_is_in_another_log_says_what_it_waits_for()
    {
        var (a, b, original) = FormThree();
        World.Scrap(original);
        var moved = StartCopy(original.Disk);
        Until(() => a.Process!.Raft!.Membership.Find(moved.Id)!.Address == moved.Address);
        World.Scrap(moved);
        b.Kill();
        World.GoOn(PatienceMs);

        var back = World.Build(original.Address);
        (back.Disk, back.Peers) = (moved.Disk, original.Peers);
        back.Start();
        World.GoOn(PatienceMs);

        Assert.That(back.Process!.WhyNotReady, Does.Contain($"waits for {b.Address}.").And.Contain("TrustMove"));
    }

    [Test]
    public void A_copy_starts_beside_its_original_if_a_node_in_its_configuration_has_its_move()
    {
        var (a, b, original) = FormThree();
        original.Kill();
        var added = World.Build();
        added.Join = [a.Address];
        added.Start();
        Until(() => World.Witness.Committed.Membership is { Outgoing.IsEmpty: true, Voters.Length: 4 });
        var copy = StartCopy(original.Disk);
        Until(() => added.Process!.Raft!.Membership.Find(copy.Id)!.Address == copy.Address);
        Array.ForEach([a, b, copy], static one => one.Kill());
        World.Cut(original, added, 2 * PatienceMs);
        original.Start();
        World.GoOn(3000);

        (copy.Disk, copy.Peers, copy.Join) = (original.Disk.Fork(), [], [added.Address]);
        copy.Kill();
        copy.Start();

        Until(() => copy.Process?.Raft is not null);
    }

    [TestCase(false, false)]
    [TestCase(false, true)]
    [TestCase(true, true)]
    public void A_first_node_with_an_empty_disk_says_that_it_is_a_second_cluster(bool isGuarded, bool hasData)
    {
        var machines = Form(new SeatPlan { Seed = 1, Grows = true, IsGuarded = isGuarded });
        var (first, others) = (machines[0], machines[1..]);
        first.Kill();
        first.Disk = new SimulatedDisk();
        Array.ForEach(others, other => World.Cut(first, other, hasData ? PatienceMs : 0));
        first.Start();
        if (hasData)
            Write(first);

        World.Heal();
        Until(() => first.Process!.Host.WhySecondCluster is not null);
        Assert.That(first.IsReady, Is.False);

        Array.ForEach(others, static other => other.Kill());
        Assert.That(World.GoOnUntil(() => first.Process!.Host.WhySecondCluster is null, 59_000), Is.False);
        Until(() => first is { IsReady: true, Process.Host.WhySecondCluster: null });
    }

    [Test]
    public void A_reverted_node_replaces_itself()
    {
        var (a, _, c) = FormThree();
        var (old, id) = (c.Disk.Fork(), c.Id);
        Write(a);

        Revert(c, old);

        Until(() => c.Id != id);
        Write(c);
        Assert.That(c.Process!.State.Commands, Is.EqualTo(a.Process!.State.Commands).And.Count.EqualTo(2 * Writes));
    }

    [Test]
    public void A_former_leader_with_the_only_copy_of_changes_keeps_them_and_says_so()
    {
        var (a, b, c) = FormThree();
        var old = c.Disk.Fork();
        b.Kill();
        Write(a);
        var last = a.Process!.Raft!.LastIndex;
        a.Kill();
        Revert(c, old);
        b.Start();
        Write(b);

        a.Start();
        Until(() => a.Notes.Loss == SeatLoss.Diverged);
        World.GoOn(PatienceMs);

        Assert.That(a.Process!.WhyNotReady, Does.Contain("may hold changes").And.Contain("To save them"));
        Assert.That(DirectoryExamination.Examine(a.Disk).Last, Is.EqualTo(last));
        Write(b);
    }

    /// <summary>With a small log, B gets a snapshot in place of the entries that contradict its own.</summary>
    [Test]
    public void A_node_with_another_history_of_the_same_term_keeps_it_and_stops(
        [Values(1 << 10, 1 << 20)] int snapshotLogBytes)
    {
        var (a, b, c) = SplitHistory(new SeatPlan { Seed = 1, SnapshotLogBytes = snapshotLogBytes }, writesOfB: 1);
        for (var round = 0; round < 4; round++)
            Write(a);
        HandOver(a.Process!.Raft!.IsLeader ? a : c);
        var last = DirectoryExamination.Examine(b.Disk).Last;

        b.Start();
        Until(() => b.Process?.Host.Exclusion == Exclusion.Diverged);

        Assert.That(b.Process!.WhyNotReady, Does.Contain("may hold changes").And.Contain("two leaders"));
        Assert.That(DirectoryExamination.Examine(b.Disk).Last, Is.EqualTo(last));
        Write(a);
    }

    [Test]
    public void A_node_with_a_longer_second_history_gets_no_votes_and_the_majority_goes_on()
    {
        var (a, b, c) = SplitHistory(new SeatPlan { Seed = 1 }, writesOfB: 3);
        Write(a);
        a.Kill();
        c.Kill();

        b.Start();
        a.Start();
        World.GoOn(PatienceMs);
        Assert.That(a.Process!.WhyNotReady, Does.Contain($"does not vote for {b.Address}"));

        c.Start();
        Until(() => b.Notes.Loss == SeatLoss.Diverged);
        Write(a);
        Write(c);
    }

    [Test]
    public void A_clone_beside_a_node_that_is_behind_counts_for_nothing_and_is_named([Values] bool isKnownByItsAddress)
    {
        var (a, b, c) = FormThree();
        c.Kill();
        Write(a);
        var clone = World.Clone(b);
        Write(a);
        foreach (var other in (SeatMachine[])[a, b])
            Array.ForEach([c, clone], one => World.Cut(one, other, 2 * PatienceMs));
        if (isKnownByItsAddress)
            c.Peers = [.. c.Peers, clone.RealAddress];

        clone.Start();
        c.Start();
        World.GoOn(PatienceMs);

        Assert.That(c.Process!.Raft!.Leader, Is.EqualTo(NodeId.None));
        Assert.That(clone.Process!.WhyNotReady, Does.Contain($"no other node reaches this process at {b.Address}"));
        Assert.That(
            c.Process.Host.Claims.Lasting.Select(static claim => (claim.Member.Address, claim.From)),
            Is.EqualTo([(b.Address, clone.RealAddress)]));
        World.Scrap(clone);
        _simulation.Settle();
        Until(() => c.Process.Host.Claims.Lasting.Length == 0);
    }

    [Test]
    public void A_voter_that_only_a_node_with_an_old_log_can_elect_is_called_back()
    {
        var (a, b, c) = FormThree();
        b.Kill();
        var added = World.Build();
        added.Join = [a.Address];
        added.Start();
        Until(() => World.Witness.Committed.Membership is { Outgoing.IsEmpty: true, Voters.Length: 4 });
        var leader = a.Process!;
        leader.Run(() => leader.Host.ChangeAsync(MemberRequest.Types.Action.Remove, c.Address, default));
        Until(() => World.Witness.Committed.Membership is { Outgoing.IsEmpty: true, Voters.Length: 3 });
        Write(added);
        Array.ForEach([a, c, added], static one => one.Kill());

        added.Start();
        b.Start();

        Write(added);
    }

    [Test]
    public void The_old_disk_of_a_replaced_node_says_how_to_rejoin()
    {
        var (_, _, c) = FormThree();
        c.Kill();
        var old = c.Disk;
        c.Disk = new SimulatedDisk();
        c.Start();
        Write(c);

        c.Kill();
        c.Disk = old;
        c.Start();
        Until(() => c.Process!.Host.Exclusion == Exclusion.Removed);

        Assert.That(c.Process!.WhyNotReady, Does.Contain("replaced").And.Contain(new ClusterTerms().HowToRejoin));
    }

    [TestCase(3, true, true)]
    [TestCase(3, true, false)]
    [TestCase(3, false, true)]
    [TestCase(5, true, true)]
    public void A_leader_whose_large_packets_vanish_gives_way(int voters, bool isInward, bool isOutward)
    {
        var machines = Form(new SeatPlan { Seed = 1, Voters = voters });
        var term = machines[0].Process!.Raft!.Term;

        new GreyFailures(World, _simulation.Clients).NarrowLinksAtLeader(machines, isInward, isOutward);

        Assert.That(machines.Select(static one => one.Process!.Raft!.Term), Is.All.EqualTo(term.Next));
    }

    /// <summary>A and C elect a leader in the term in which B has led. B is down, and they lack its writes.</summary>
    private (SeatMachine A, SeatMachine B, SeatMachine C) SplitHistory(SeatPlan plan, int writesOfB)
    {
        var (a, b, c) = FormThree(plan);
        c.Kill();
        var old = a.Disk.Fork();
        HandOver(a, b.Id);
        var term = b.Process!.Raft!.Term;
        for (var round = 0; round < writesOfB; round++)
            Write(b);
        b.Kill();
        Revert(a, old);
        c.Start();
        Until(() => a.IsReady && c.IsReady);
        Assert.That(a.Process!.Raft!.Term, Is.EqualTo(term));
        return (a, b, c);
    }

    private void HandOver(SeatMachine leader, NodeId target = default)
    {
        var raft = leader.Process!.Raft!;
        leader.Process.Run(() => raft.TransferLeadershipAsync(target, CancellationToken.None));
        Until(() => raft.Leader != NodeId.None && !raft.IsLeader);
    }

    private SeatMachine[] Form(SeatPlan plan)
    {
        _simulation = new SeatSimulation(plan);
        Until(() => World.Machines.All(static machine => machine.IsReady)
            && World.Witness.Committed.Membership is { Outgoing.IsEmpty: true } members
            && members.Voters.Length == plan.Voters);
        World.GoOn(3000);
        return [.. World.Machines];
    }

    /// <summary>The first is the leader.</summary>
    private (SeatMachine A, SeatMachine B, SeatMachine C) FormThree(SeatPlan? plan = null)
    {
        plan ??= new SeatPlan { Seed = 1 };
        var machines = Form(plan).OrderBy(static one => !one.Process!.Raft!.IsLeader).ToArray();
        return (machines[0], machines[1], machines[2]);
    }

    /// <summary>Starts a copy of a disk at a new address, with the configuration of another machine.</summary>
    private SeatMachine StartCopy(SimulatedDisk disk, SeatMachine? like = null)
    {
        like ??= World.Machines[0];
        var copy = World.Build();
        (copy.Disk, copy.Peers, copy.Join) = (disk.Fork(), like.Peers, like.Join);
        copy.Kill();
        copy.Start();
        return copy;
    }

    private void Revert(SeatMachine machine, SimulatedDisk old)
    {
        World.Witness.IsSafe = false;
        machine.Kill();
        machine.Disk = old;
        machine.Kill();
        machine.Start();
    }

    private void Write(SeatMachine machine)
    {
        for (var written = 0; written < Writes; written++)
        {
            bool? isDone = null;
            Until(() => machine.IsReady);
            var process = machine.Process!;
            process.Run(async () => isDone = await _simulation.Clients.WriteAsync(process));
            Until(() => isDone is not null);
            Assert.That(isDone, Is.True, $"{machine}");
        }

        World.GoOn(200);
    }

    private void Until(Func<bool> holds) =>
        Assert.That(World.GoOnUntil(holds, PatienceMs), () => string.Join('\n', World.Machines));
}
