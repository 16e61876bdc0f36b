using System.Collections.Immutable;
using XCron.Daemon.State;
using XCron.Raft;

namespace XCron.Daemon.Tests.State;

internal sealed class OwnershipTests
{
    private const int Rounds = 2000;

    [Test]
    public void Shards_are_spread_evenly_with_the_fewest_moves_whoever_comes_and_goes()
    {
        const int Seed = 20260101;
        var random = new Random(Seed);
        var owners = Ownership.Nobody;
        for (var round = 0; round < Rounds; round++)
        {
            var before = owners;
            var session = Session((ulong)random.Next(1, 8), (ulong)random.Next(1, 4));
            owners = owners.Find(session.Node) is { } live && random.Next(2) == 0
                ? owners.End(live.Session, live.LastRenewal.Proposed)
                : owners.Renew(Sessions.Of(session));

            OwnerSession[] all = [.. owners.Live.Select(static live => live.Session)];
            var counts = all.Select(one => owners.Owners.Count(owner => owner == one)).ToArray();
            if (counts.Length == 0)
            {
                Assert.That(owners.Owners, Is.All.EqualTo(OwnerSession.None));
                continue;
            }

            var because = $"seed {Seed}, round {round}";
            Assert.That(counts.Sum(), Is.EqualTo(ShardId.Count), because);
            Assert.That(counts.Max() - counts.Min(), Is.LessThanOrEqualTo(1), because);
            Assert.That(Moves(before.Owners, owners.Owners), Is.EqualTo(FewestMoves(before.Owners, all)), because);
        }
    }

    [Test]
    public void A_process_that_restarts_ends_the_session_of_its_last_life_and_has_its_shards()
    {
        var owners = Of(Session(1), Session(2), Session(3));

        var after = owners.Renew(Sessions.Of(Session(2, 9)));

        Assert.That(after.IsAlive(Session(2)), Is.False);
        Assert.That(Moves(owners.Owners, after.Owners), Is.Zero);
        Assert.That(after.Owners.Count(static owner => owner == Session(2, 9)), Is.InRange(85, 86));
    }

    [Test]
    public void A_session_is_not_ended_where_a_newer_renewal_came_first()
    {
        var owners = Of(Session(1), Session(2)).Renew(Sessions.Of(Session(2), proposed: 2));

        Assert.That(owners.End(Session(2), proposed: 1).IsAlive(Session(2)), Is.True);
        Assert.That(owners.End(Session(2), proposed: 2).IsAlive(Session(2)), Is.False);
    }

    [TestCase(501, 100, false, ExpectedResult = false, TestName = "Over a quarter of the owner timeout it lags")]
    [TestCase(500, 100, false, ExpectedResult = true, TestName = "Up to a quarter it does not")]
    [TestCase(1200, 400, false, ExpectedResult = true, TestName = "Nor where the best takes a third of that")]
    [TestCase(1201, 400, false, ExpectedResult = false, TestName = "More than three times the best it does")]
    [TestCase(1, 1, true, ExpectedResult = false, TestName = "Nor does one own shards that lacks descriptors")]
    public bool Who_lags_owns_nothing(int slowestMs, int bestMs, bool isShort)
    {
        var (best, slow) = (Sessions.Of(Session(1)), Sessions.Of(Session(2)));
        best.SlowestMs = bestMs;
        (slow.SlowestMs, slow.Unfit) = (slowestMs, isShort);

        var owners = Ownership.Nobody.Renew(best).Renew(slow);

        Assert.That(owners.IsAlive(Session(2)), Is.True, "what it has claimed is its own");
        return owners.Owners.Contains(Session(2));
    }

    [Test]
    public void A_session_with_a_full_disk_owns_shards_only_if_the_others_cannot_run_them()
    {
        var (full, unfit) = (Sessions.Of(Session(1)), Sessions.Of(Session(2)));
        (full.DiskFull, unfit.Unfit) = (true, true);

        var two = Ownership.Nobody.Renew(full).Renew(unfit);
        var three = two.Renew(Sessions.Of(Session(3)));

        Assert.That(two.Owners, Has.All.EqualTo(Session(1)));
        Assert.That(three.Owners, Has.All.EqualTo(Session(3)));
    }

    [Test]
    public void Where_all_lag_all_own_and_one_that_has_just_come_is_no_measure()
    {
        var (first, second) = (Sessions.Of(Session(1)), Sessions.Of(Session(2)));
        (first.SlowestMs, second.SlowestMs) = (1500, 1400);
        var fresh = Sessions.Of(Session(3));
        fresh.SlowestMs = 0;

        var owners = Ownership.Nobody.Renew(first).Renew(second).Renew(fresh);

        Assert.That(owners.Owners.Distinct().Count(), Is.EqualTo(3));
    }

    [Test]
    public void One_that_is_to_leave_owns_nothing_for_so_many_renewals_and_then_its_share()
    {
        var owners = Of(Session(1), Session(2)).Drain(new NodeId(2), renewals: 2);
        var drained = owners.Owners.Contains(Session(2));
        owners = owners.Renew(Sessions.Of(Session(2), 2));
        var still = owners.Owners.Contains(Session(2));
        owners = owners.Renew(Sessions.Of(Session(2), 3));

        Assert.That((drained, still, owners.Owners.Contains(Session(2))), Is.EqualTo((false, false, true)));
    }

    [Test]
    public void Newer_rules_are_in_force_when_all_know_them_and_stop_whoever_does_not()
    {
        var (old, renewed) = (Sessions.Of(Session(1)), Sessions.Of(Session(2)));
        renewed.Rules = ShardRules.Newest + 1;
        var owners = Ownership.Nobody.Renew(old).Renew(renewed);
        var upgraded = Sessions.Of(Session(1, 2));
        upgraded.Rules = ShardRules.Newest + 1;

        Assert.That(owners.Rules, Is.EqualTo(ShardRules.Newest));
        Assert.That(
            () => owners.Renew(upgraded), Throws.TypeOf<InvalidDataException>().With.Message.Contains("version 2"));
    }

    private static Ownership Of(params OwnerSession[] sessions) =>
        sessions.Aggregate(Ownership.Nobody, static (owners, session) => owners.Renew(Sessions.Of(session)));

    private static OwnerSession Session(ulong node, ulong incarnation = 1) => new(new NodeId(node), incarnation);

    private static int Moves(ImmutableArray<OwnerSession> before, ImmutableArray<OwnerSession> after) =>
        before.Zip(after).Count(static pair => pair.First.Node != pair.Second.Node);

    /// <summary>
    /// The most that can stay, over every way to hand out the leftovers, is had by capping each node's shards at the
    /// larger share for as many nodes as there are leftovers, and at the smaller for the others.
    /// </summary>
    private static int FewestMoves(ImmutableArray<OwnerSession> owners, OwnerSession[] live)
    {
        var share = ShardId.Count / live.Length;
        var leftovers = ShardId.Count % live.Length;
        var held = live.Select(session => owners.Count(owner => owner.Node == session.Node)).ToArray();
        var staying = held.Sum(count => Math.Min(count, share));
        var gained = Math.Min(leftovers, held.Count(count => count > share));
        return ShardId.Count - staying - gained;
    }
}
