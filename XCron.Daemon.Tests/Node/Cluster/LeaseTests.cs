using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Node.Cluster;

/// <summary>The rules of a session in the log; each test fails where its rule is left out.</summary>
internal sealed class LeaseTests
{
    [Test]
    public async Task A_renewal_that_is_in_the_state_but_was_not_heard_yet_is_not_ended()
    {
        var world = new SessionWorld(3);
        world.GoOn(3000);
        var (judge, other) = (world.Nodes[0], world.Nodes[1]);
        var clock = new Api.FixedTime();
        var late = new Liveness(judge, judge.State, judge.Lease, SessionWorld.OwnerTimeout, clock, Traces.None)
        {
            ClusterTime = new ClusterTime(clock),
        };
        late.SessionRenewed(judge.State.Ownership.Find(other.Self)!);
        world.GoOn(1200);
        clock.NowMs += 10_000;

        var ending = Task.CompletedTask;
        judge.Do(() => ending = late.EndSilentAsync());

        world.GoOn(100, () => Assert.That(world.Log.Tasks.Ownership.Live.Length, Is.EqualTo(3)));
        await ending;
    }

    [Test]
    public void A_session_is_renewed_four_times_in_an_owner_timeout()
    {
        var world = new SessionWorld(3);
        world.GoOn(10_000);

        Assert.That(world.Nodes.Select(static node => node.Proposed.Count), Is.All.InRange(18, 24));
        Assert.That(world.Nodes.Select(static node => node.Lease.MaySend), Is.All.True);
        Assert.That(OwnedBy(world), Is.EquivalentTo([85, 85, 86]));
    }

    [Test]
    public void It_sends_for_half_of_the_hold_after_it_proposed_its_last_renewal_and_others_wait_for_all_of_it()
    {
        var world = new SessionWorld(3);
        world.GoOn(5000);
        var cut = world.Nodes[2];
        cut.IsBehind = true;
        var lastMs = cut.Proposed[^1];
        long lostMs = 0;
        long endedMs = 0;

        world.GoOn(4000, () =>
        {
            lostMs = cut.Lease.MaySend ? world.NowMs : lostMs;
            endedMs = world.Log.Tasks.Ownership.IsAlive(cut.Session) ? world.NowMs : endedMs;
        });

        // One more was under way, or begun, when the log stayed out.
        Assert.That(lostMs - lastMs, Is.InRange(900, 1600));
        Assert.That(endedMs - lostMs, Is.GreaterThan(900), "half of the hold lies between");
        Assert.That(endedMs - lastMs, Is.LessThan(2800));
    }

    [Test]
    public void A_process_that_the_log_does_not_reach_does_not_go_on_to_look_alive()
    {
        var world = new SessionWorld(3);
        world.GoOn(5000);
        var cut = world.Nodes[1];
        cut.IsBehind = true;
        world.GoOn(20_000);

        Assert.That(world.Log.Tasks.Ownership.IsAlive(cut.Session), Is.False);
        Assert.That(cut.Proposed.Count(at => at > 6000), Is.Zero, "it proposes nothing that it would not hear of");

        cut.IsBehind = false;
        world.GoOn(6000);
        Assert.That(OwnedBy(world), Is.EquivalentTo([85, 85, 86]), "it is back");
    }

    [Test]
    public void A_former_member_with_a_long_hold_loses_its_shards_at_once_and_its_claims_after_the_hold()
    {
        var world = new SessionWorld(3) { FlushMs = 5000 };
        world.GoOn(40_000);
        var gone = world.Nodes[2];
        gone.IsPaused = true;
        world.GoOn(5000);
        Assert.That(world.Log.Tasks.Ownership.Owners, Has.Some.EqualTo(gone.Session));

        world.FlushMs = 5;
        world.Remove(gone);
        world.GoOn(2100);

        Assert.That(world.Log.Tasks.Ownership.Owners, Has.None.EqualTo(gone.Session));
        Assert.That(world.Log.Tasks.Ownership.IsAlive(gone.Session), Is.True, "it may still be sending");
        world.GoOn(30_000);
        Assert.That(world.Log.Tasks.Ownership.IsAlive(gone.Session), Is.False);
    }

    /// <summary>If the log stops at once, the process never sees that its shards have gone to others.</summary>
    [TestCase(1000, 20_000, 28_500)]
    [TestCase(1000, int.MaxValue, 45_000)]
    [TestCase(0, 20_000, 28_500)]
    public void A_process_whose_full_disk_stops_its_log_keeps_its_session_for_its_last_callbacks(
        int followsForMs, int callMs, int endedByMs)
    {
        var world = new SessionWorld(3);
        world.GoOn(5000);
        var full = world.Nodes[1];
        (full.IsDiskLow, full.IsCalling) = (true, true);
        world.GoOn(followsForMs);
        full.IsBehind = true;
        var (startMs, firstEndedMs, lastSendMs) = (world.NowMs, long.MaxValue, 0L);

        world.GoOn(50_000, () =>
        {
            var sinceMs = world.NowMs - startMs;
            full.IsCalling = sinceMs < callMs;
            lastSendMs = full.Lease.MaySend ? sinceMs : lastSendMs;
            if (!world.Log.Tasks.Ownership.IsAlive(full.Session))
                firstEndedMs = Math.Min(firstEndedMs, sinceMs);
            if (sinceMs == 10_000)
                (world.Nodes[0].IsDiskLow, world.Nodes[2].IsDiskLow) = (true, true);
            if (sinceMs == 15_000)
                Assert.That(world.Log.Tasks.Ownership.Owners, Has.None.EqualTo(full.Session), "it would not know");
        });

        Assert.That(firstEndedMs, Is.InRange(Math.Min(callMs, 30_000) + 3000, endedByMs), "the result needs time");
        Assert.That(lastSendMs, Is.LessThanOrEqualTo(4000), "it starts nothing with an old state");
    }

    [TestCase(600)]
    [TestCase(1200)]
    [TestCase(5000)]
    [Category("Slow")]
    public void Where_every_flush_takes_long_sessions_hold_longer_and_nobody_falls_silent(int flushMs)
    {
        var world = new SessionWorld(3) { FlushMs = flushMs };
        world.GoOn(6L * flushMs);
        var (moments, held) = (0, 0);
        var ended = 0;

        world.GoOn(30_000, () =>
        {
            moments += 3;
            held += world.Nodes.Count(static node => node.Lease.MaySend);
            ended += 3 - world.Log.Tasks.Ownership.Live.Length;
        });

        Assert.That((double)held / moments, Is.GreaterThan(0.95));
        Assert.That(ended, Is.Zero);
    }

    [Test]
    public void When_all_disks_become_slow_every_node_may_send_again_after_its_second_renewal()
    {
        var world = new SessionWorld(3);
        world.GoOn(5000);

        world.FlushMs = 4500;
        world.GoOn(9000);

        Assert.That(world.Nodes.Select(static node => node.Lease.MaySend), Is.All.True);
    }

    [Test]
    public void A_session_holds_for_thirty_seconds_at_most()
    {
        var world = new SessionWorld(3) { FlushMs = 10_000 };

        world.GoOn(25_000);

        Assert.That(world.Log.Tasks.Ownership.Live.Max(static live => live.LastRenewal.HoldMs), Is.EqualTo(30_000));
    }

    [Test]
    public void Rejected_renewals_do_not_make_the_next_one_hold_longer()
    {
        var world = new SessionWorld(3);
        world.GoOn(5000);
        var node = world.Nodes[1];
        node.IsDiskFull = true;
        world.GoOn(10_000);
        node.IsDiskFull = false;
        var longestMs = 0L;

        world.GoOn(1000, () =>
            longestMs = Math.Max(longestMs, world.Log.Tasks.Ownership.Find(node.Self)?.LastRenewal.HoldMs ?? 0));

        Assert.That(longestMs, Is.EqualTo(2000));
    }

    [Test]
    public void A_renewal_under_way_that_holds_less_than_the_last_one_shortens_the_right_to_send()
    {
        var world = new SessionWorld(3) { FlushMs = 2500 };
        world.GoOn(15_000);
        var cut = world.Nodes[2];
        world.FlushMs = 5;

        // It applies its last long renewal. Only the others apply the short one that follows.
        for (var asked = cut.Proposed.Count; cut.Proposed.Count < asked + 2;)
            world.GoOn(1);
        cut.IsBehind = true;
        var hasEnded = false;

        world.GoOn(6000, () =>
        {
            hasEnded |= !world.Log.Tasks.Ownership.IsAlive(cut.Session);
            Assert.That(hasEnded && cut.Lease.MaySend, Is.False, "it may send although its session has ended");
        });
        Assert.That(hasEnded);
    }

    [Test]
    public void After_all_nodes_were_paused_the_first_one_that_goes_on_waits_for_the_others()
    {
        var world = new SessionWorld(3);
        world.GoOn(5100);
        foreach (var node in world.Nodes)
            node.IsPaused = true;
        world.GoOn(10_000);

        world.Nodes[0].IsPaused = false;

        world.GoOn(900, () => Assert.That(world.Log.Tasks.Ownership.Live, Has.Length.EqualTo(3)));
        world.GoOn(600);
        Assert.That(world.Log.Tasks.Ownership.Live, Has.Length.EqualTo(1), "but only for half an owner timeout");
    }

    [Test]
    public void One_that_was_paused_takes_nobody_for_silent_whose_renewals_it_has_not_read()
    {
        var world = new SessionWorld(3);
        world.GoOn(5000);
        var paused = world.Nodes[0];
        paused.IsPaused = true;
        world.GoOn(10_000);
        (paused.IsPaused, paused.IsBehind) = (false, true);
        world.GoOn(1500);
        paused.IsBehind = false;
        var ended = 0;
        world.GoOn(5000, () => ended += world.Log.Tasks.Ownership.Live.Length < 2 ? 1 : 0);

        Assert.That(ended, Is.Zero);
        Assert.That(OwnedBy(world), Is.EquivalentTo([85, 85, 86]));
    }

    [Test]
    public void Whoever_is_alone_needs_no_renewals_and_sends_nothing_when_others_come_before_it_has_renewed()
    {
        var world = new SessionWorld(1);
        var node = world.Nodes[0];
        node.IsAlone = true;
        world.GoOn(60_000);
        var (renewals, wasHeld) = (node.Proposed.Count, node.Lease.MaySend);

        node.IsAlone = false;
        var atOnce = node.Lease.MaySend;
        node.Do(node.Lease.MembersChanged);
        world.GoOn(50);

        Assert.That((renewals, wasHeld, atOnce, node.Lease.MaySend), Is.EqualTo((1, true, false, true)));
    }

    [Test]
    public void A_delete_or_pause_is_answered_when_whoever_has_an_attempt_knows_or_may_not_send_any_more(
        [Values] bool isBehind, [Values] bool isPause)
    {
        var world = new SessionWorld(2);
        world.GoOn(5000);
        var holder = world.Nodes[1];
        var id = Claimed(world, holder.Session);
        holder.IsBehind = isBehind;
        if (isPause)
            world.Log.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = $"queue-{id}", Paused = true }));
        else
            world.Log.Delete(id);
        var deletedMs = world.NowMs;
        world.GoOn(1);
        Task? answered = null;
        world.Nodes[0].Do(() => answered = world.Nodes[0].SendBarriers.WaitAsync(default));
        var answeredMs = 0L;

        world.GoOn(3000, () =>
        {
            if (answeredMs == 0 && answered!.IsCompletedSuccessfully)
            {
                answeredMs = world.NowMs - deletedMs;
                Assert.That(isBehind && holder.Lease.MaySend, Is.False, "it may still send");
            }
        });

        Assert.That(answeredMs, isBehind ? Is.InRange(1240, 1270) : Is.InRange(5, 30));
    }

    [Test]
    public void A_process_that_stops_owns_nothing_at_once_and_what_it_had_claimed_when_it_ends()
    {
        var world = new SessionWorld(2);
        world.GoOn(5000);
        var leaving = world.Nodes[0];
        Task<bool>? drained = null;
        leaving.Do(() => drained = leaving.Lease.DrainAsync(default));
        world.GoOn(30);
        var owners = world.Log.Tasks.Ownership;
        Task? ended = null;
        leaving.Do(() => ended = leaving.Lease.EndAsync());
        world.GoOn(5000);

        Assert.That(drained!.IsCompletedSuccessfully && new ValueTask<bool>(drained).Result, Is.True);
        Assert.That(owners.Owners, Does.Not.Contain(leaving.Session));
        Assert.That(owners.IsAlive(leaving.Session));
        Assert.That(ended!.IsCompletedSuccessfully);
        Assert.That(world.Log.Tasks.Ownership.IsAlive(leaving.Session), Is.False, "and it does not come back");
    }

    [TestCase(new[] { 0, 0, 30_000 }, new[] { 128, 128, 0 })]
    [TestCase(new[] { -2000, 0, 0 }, new[] { 0, 128, 128 })]
    [TestCase(new[] { -2000, 0, 2000 }, new[] { 0, 256, 0 })]
    [TestCase(new[] { 0, 0, 200 }, new[] { 85, 85, 86 })]
    [TestCase(new[] { 0, 30_000 }, new[] { 128, 128 })]
    public void A_node_whose_clock_differs_from_those_of_most_nodes_gives_its_shards_to_them(int[] aheadMs, int[] owned)
    {
        var world = new SessionWorld(aheadMs.Length);
        world.GoOn(5000);
        foreach (var (node, ms) in world.Nodes.Zip(aheadMs))
            node.Machine.Set(ms);
        world.GoOn(3000);
        var during = OwnedBy(world);
        foreach (var node in world.Nodes)
            node.Machine.Set(0);
        world.GoOn(3000);

        Assert.That(during, Is.EquivalentTo(owned));
        Assert.That(OwnedBy(world).Min(), Is.EqualTo(256 / aheadMs.Length), "each gets its share back");
    }

    [Test]
    public void Clocks_do_not_look_wrong_while_the_log_stands_still()
    {
        var world = new SessionWorld(3);
        world.GoOn(5000);
        world.FlushMs = 1500;
        world.GoOn(500);
        world.FlushMs = 5;

        world.GoOn(10_000, () => Assert.That(world.Nodes.Any(static node => node.Liveness.IsClockSuspect), Is.False));
    }

    [Test]
    public void A_delete_of_attempts_on_two_nodes_waits_for_the_slower_one()
    {
        var world = new SessionWorld(3);
        world.GoOn(5000);
        var (quick, slow) = (world.Nodes[1], world.Nodes[2]);
        TaskId[] ids = [Claimed(world, quick.Session), Claimed(world, slow.Session)];
        slow.IsBehind = true;
        foreach (var id in ids)
            world.Log.Delete(id);
        world.GoOn(1);

        Task? answered = null;
        world.Nodes[0].Do(() => answered = world.Nodes[0].SendBarriers.WaitAsync(default));
        world.GoOn(3000, () => Assert.That(answered!.IsCompleted && slow.Lease.MaySend, Is.False, "it may still send"));

        Assert.That(answered!.IsCompletedSuccessfully, Is.True);
    }

    private static TaskId Claimed(SessionWorld world, OwnerSession session)
    {
        for (var number = 1; ; number++)
        {
            var definition = Sample.OneShot();
            definition.Queue = $"queue-{number}";
            world.Log.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = definition.Queue }));
            var id = world.Log.Create(number, 1000, definition);
            var claim = new ClaimRun { TaskId = number, Revision = 1, Action = ClaimAction.Start, ScheduledMs = 1000 };
            if (world.Log.Apply(TaskCommands.EncodeClaims(session, 1000, [claim])).Result.Code == 1)
                return id;
        }
    }

    private static int[] OwnedBy(SessionWorld world) =>
        [.. world.Nodes.Select(node => world.Log.Tasks.Ownership.Owners.Count(owner => owner == node.Session))];
}
