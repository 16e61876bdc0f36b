
namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Real daemons that come, go and hand over while tasks are created.</summary>
[Category("EndToEnd")]
[NonParallelizable]
[Category("Slow")]
internal sealed class GrowingClusterTests : DaemonFixture
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private static long InAnHour => (NowMs / 1000) + 3600;

    [Test]
    public async Task A_fourth_node_joins_by_configuration_alone_under_load_and_is_removed_again()
    {
        await Daemons.StartThreeAsync();
        using var stopping = new CancellationTokenSource();
        var load = LoadAsync(Daemons[0], stopping.Token);

        var fourth = await Daemons.StartOneAsync(["--peer.join", Daemons[1].Address]);
        var grown = await Daemons[0].UntilMembersAsync(static members => Voters(members) == 4);

        var removed = await Daemons[2].PostAsync("/xcron/removePeer", $$"""{"host":"{{fourth.Address}}"}""");
        Assert.That(removed.GetProperty("code").GetInt32(), Is.Zero, removed.ToString());
        var shrunk = await Daemons[0].UntilMembersAsync(static members => members.Length == 3);
        await stopping.CancelAsync();
        var ids = await load;

        Assert.That(grown, Has.Length.EqualTo(4));
        Assert.That(shrunk.Select(static member => member.Host), Has.None.EqualTo(fourth.Address));
        Assert.That(ids, Is.Not.Empty, "creates went on, and none was refused");
        await Daemons[1].AssertHasTasksAsync(ids);
    }

    [Test]
    public async Task A_node_that_stays_a_learner_sends_callbacks_and_is_not_needed_for_a_majority()
    {
        var voter = await Daemons.StartOneAsync();
        var learner = await Daemons.StartOneAsync(["--peer.join", voter.Address, "--peer.learner", "true"]);
        for (var i = 0; i < 40; i++)
            await learner.CreateOneShotAsync((NowMs / 1000) + 2, Receiver.Url);

        await Eventually.HoldsAsync(
            async () => (await voter.GetAsync("/xcron/listRuns?status=ok")).GetProperty("data").GetProperty("runs")
                .EnumerateArray().Any(run => run.GetProperty("node").GetString() == learner.Address),
            () => learner.Output);
        await learner.KillAsync();

        await voter.AssertHasTasksAsync([await voter.CreateOneShotAsync(InAnHour, Receiver.Url)]);
        Assert.That(Voters(await voter.MembersAsync()), Is.EqualTo(1));
    }

    [Test]
    [Category("Smoke")]
    public async Task One_node_grows_to_three_without_a_restart_and_survives_its_own_loss()
    {
        var first = await Daemons.StartOneAsync();
        var id = await first.CreateOneShotAsync(InAnHour, "http://127.0.0.1:9/");

        var second = Daemons.Add("--peer.join", first.Address);
        var third = Daemons.Add("--peer.join", first.Address);
        second.Start();
        third.Start();
        await second.WaitUntilReadyAsync();
        await third.WaitUntilReadyAsync();
        await first.UntilMembersAsync(static members => Voters(members) == 3);
        await first.KillAsync();

        await third.AssertHasTasksAsync([id]);
    }

    [Test]
    public async Task A_node_whose_directory_was_wiped_comes_back_as_a_new_one_in_its_place()
    {
        await Daemons.StartThreeAsync();
        var id = await Daemons[0].CreateOneShotAsync(InAnHour, "http://127.0.0.1:9/");
        var victim = Daemons[2];
        var former = (await Daemons[0].MembersAsync()).Single(member => member.Host == victim.Address);
        await victim.KillAsync();
        Directory.Delete(victim.Directory, recursive: true);
        Directory.CreateDirectory(victim.Directory);

        victim.Start();
        await victim.WaitUntilReadyAsync();
        var members = await Daemons[0].UntilMembersAsync(members =>
            members.Length == 3 && Voters(members) == 3 && !members.Any(member => member.Id == former.Id));

        Assert.That(members.Select(static member => member.Host), Does.Contain(victim.Address));
        await victim.AssertHasTasksAsync([id]);
    }

    [Test]
    public async Task A_leader_that_is_told_to_stop_hands_over_first()
    {
        await Daemons.StartThreeAsync();
        var (leader, term) = await Daemons.LeaderAsync(Daemons[0]);
        var other = Daemons.All.First(daemon => daemon != leader);
        using var stopping = new CancellationTokenSource();
        var load = LoadAsync(other, stopping.Token);

        var code = await leader.StopAsync(Limit);
        var (successor, nextTerm) = await Daemons.LeaderAsync(other);
        await stopping.CancelAsync();
        var ids = await load;

        Assert.That(code, Is.Zero);
        Assert.That(leader.Output, Does.Contain("Handover of the leadership: Transferred"));
        Assert.That(successor, Is.Not.SameAs(leader));
        Assert.That(nextTerm, Is.EqualTo(term + 1), "nobody had to stand twice");
        await other.AssertHasTasksAsync(ids);
    }

    [Test]
    public async Task Leadership_goes_where_it_is_asked_to_go()
    {
        await Daemons.StartThreeAsync();
        var (leader, _) = await Daemons.LeaderAsync(Daemons[0]);
        var target = Daemons.All.First(daemon => daemon != leader);

        var answer = await target.PostAsync("/xcron/transferLeader", $$"""{"host":"{{target.Address}}"}""");
        var (successor, _) = await Daemons.LeaderAsync(target);

        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
        Assert.That(successor, Is.SameAs(target));
    }

    private static int Voters(ClusterMember[] members) => members.Count(static member => member.IsVoter);

    /// <summary>Creates one task after the other; each must be taken. The longest wait between two answers.</summary>
    private static async Task<List<string>> LoadAsync(DaemonProcess daemon, CancellationToken stopping)
    {
        var ids = new List<string>();
        while (!stopping.IsCancellationRequested)
        {
            ids.Add(await daemon.CreateOneShotAsync(InAnHour, "http://127.0.0.1:9/"));
            await Task.Delay(TimeSpan.FromMilliseconds(5), TimeProvider.System, CancellationToken.None);
        }

        return ids;
    }
}
