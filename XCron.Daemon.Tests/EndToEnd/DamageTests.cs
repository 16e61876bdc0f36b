namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Real daemons whose files were damaged or lost, and the way back of each.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class DamageTests : DaemonFixture
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Test]
    [Category("Release")]
    public async Task A_member_with_a_flipped_byte_repairs_itself_from_the_others_and_keeps_the_damaged_file()
    {
        await Daemons.StartThreeAsync();
        var ids = await CreateAsync(Daemons[0], 20);
        var victim = Daemons[2];
        var former = (await Daemons[0].MembersAsync()).Single(member => member.Host == victim.Address);
        await victim.KillAsync();
        ids.AddRange(await CreateAsync(Daemons[0], 5));
        var damaged = FlipInTheMiddleOfTheLog(victim);

        victim.Start();
        await victim.WaitUntilReadyAsync();
        var members = await Daemons[0].UntilMembersAsync(members =>
            AreThreeVoters(members) && !members.Any(member => member.Id == former.Id));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(members.Select(static member => member.Host), Does.Contain(victim.Address));
            Assert.That(victim.Output, Does.Contain(damaged.Name).And.Contain("is damaged at byte"));
            Assert.That(victim.Output, Does.Not.Contain("   at XCron"), "no stack trace");
            var aside = Path.Combine(victim.Directory, "damaged-001", damaged.Name);
            Assert.That(File.ReadAllBytes(aside), Is.EqualTo(damaged.Bytes));
        }

        await victim.AssertHasTasksAsync(ids);

        var second = Daemons[1];
        await second.KillAsync();
        Flip(Path.Combine(second.Directory, "identity"), 20);
        second.Start();
        await second.WaitUntilReadyAsync();
        await Daemons[0].UntilMembersAsync(AreThreeVoters);
        Assert.That(second.Output, Does.Contain("identity is damaged at byte"), "whose it was is in its log");
        await second.AssertHasTasksAsync(ids);
    }

    [Test]
    [Category("Release")]
    public async Task Without_a_majority_a_damaged_member_stays_in_quarantine_and_throws_nothing_away()
    {
        await Daemons.StartThreeAsync();
        var ids = await CreateAsync(Daemons[0], 5);
        foreach (var daemon in Daemons.All)
            await daemon.KillAsync();
        var damaged = FlipInTheMiddleOfTheLog(Daemons[2]);
        Daemons[0].Start();
        Daemons[2].Start();

        var reason = await UntilNotReadyBecauseAsync(Daemons[2], "nobody leads");
        Assert.That(reason, Does.Contain("in quarantine").And.Contain(damaged.Name));
        Assert.That(Directory.GetDirectories(Daemons[2].Directory).Select(Path.GetFileName), Is.EqualTo(["history"]));
        Assert.That(File.ReadAllBytes(Path.Combine(Daemons[2].Directory, damaged.Name)), Is.EqualTo(damaged.Bytes));

        Daemons[1].Start();
        await Daemons[2].WaitUntilReadyAsync();
        await Daemons[2].AssertHasTasksAsync(ids);
    }

    [Test]
    public async Task A_single_node_says_what_is_lost_and_goes_on_by_the_documented_way()
    {
        var daemon = await Daemons.StartOneAsync();
        var ids = await CreateAsync(daemon, 20);
        await daemon.KillAsync();
        var damaged = FlipInTheMiddleOfTheLog(daemon);

        daemon.Start();
        var code = await daemon.WaitForExitAsync(Limit);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(code, Is.EqualTo(1));
            Assert.That(daemon.Output, Does.Contain("The data of this node is damaged.")
                .And.Contain(damaged.Name).And.Contain("lost here").And.Contain("recover --cut-damage"));
            Assert.That(daemon.Output, Does.Not.Contain("   at "), "no stack trace");
        }

        var (asked, _) = await daemon.RunAsync("recover", "--cut-damage");
        Assert.That(asked, Is.EqualTo(1), "not without --yes");
        var (cut, said) = await daemon.RunAsync("recover", "--cut-damage", "--yes");
        Assert.That(cut, Is.Zero, said);

        daemon.Start();
        await daemon.WaitUntilReadyAsync();
        var there = 0;
        foreach (var id in ids)
            there += await daemon.HasTaskAsync(id) ? 1 : 0;
        Assert.That(there, Is.InRange(1, 19), "what lay before the damage");
        Assert.That(await daemon.HasTaskAsync(ids[0]), Is.True);
    }

    [Test]
    [Category("Release")]
    public async Task A_survivor_of_a_lost_quorum_goes_on_alone_under_a_new_epoch_and_the_old_side_is_refused()
    {
        await Daemons.StartThreeAsync();
        var ids = await CreateAsync(Daemons[0], 10);
        var due = (NowMs / 1000) + 12;
        var fires = await Daemons[1].CreateOneShotAsync(due, Receiver.Url);
        await Daemons[2].AssertHasTasksAsync([.. ids, fires]);
        foreach (var daemon in Daemons.All)
            await daemon.KillAsync();
        var (survivor, returning) = (Daemons[2], Daemons[1]);
        Directory.Delete(Daemons[0].Directory, recursive: true);
        Directory.CreateDirectory(Daemons[0].Directory);

        var (shown, text) = await survivor.RunAsync("recover", "--show");
        Assert.That(shown, Is.Zero, text);
        Assert.That(text, Does.Contain("epoch 0").And.Contain(returning.Address));
        var (forced, said) = await survivor.RunAsync("recover", "--force-new-cluster", "--yes");
        Assert.That(forced, Is.Zero, said);
        survivor.Start();
        await survivor.WaitUntilReadyAsync();
        await survivor.AssertHasTasksAsync([.. ids, fires]);
        await Receiver.WaitForAsync(1);

        returning.Start();
        var stopped = await returning.WaitForExitAsync(Limit);
        var alone = await survivor.MembersAsync();
        Assert.That(stopped, Is.EqualTo(1), "there must not be two of them");
        Assert.That(returning.Output, Does.Contain("now has epoch 1").And.Contain("recover --rejoin"));
        Assert.That(alone.Select(static member => member.Host), Is.EqualTo([survivor.Address]));

        var (left, why) = await returning.RunAsync("recover", "--rejoin", "--yes");
        Assert.That(left, Is.Zero, why);
        returning.Start();
        await returning.WaitUntilReadyAsync();
        await survivor.UntilMembersAsync(members => members.Count(static member => member.IsVoter) == 2);
        await returning.AssertHasTasksAsync([.. ids, fires]);
    }

    private static bool AreThreeVoters(ClusterMember[] members) =>
        members.Length == 3 && members.All(static member => member.IsVoter);

    private static (string Name, byte[] Bytes) FlipInTheMiddleOfTheLog(DaemonProcess daemon)
    {
        var path = Directory.GetFiles(daemon.Directory, "log-*").Order(StringComparer.Ordinal).First();
        var end = Array.FindLastIndex(File.ReadAllBytes(path), static value => value != 0);
        return (Path.GetFileName(path), Flip(path, end / 2));
    }

    private static byte[] Flip(string path, int at)
    {
        var bytes = File.ReadAllBytes(path);
        bytes[at] ^= 0x10;
        File.WriteAllBytes(path, bytes);
        return bytes;
    }

    private static async Task<List<string>> CreateAsync(DaemonProcess daemon, int count)
    {
        var ids = new List<string>();
        await Eventually.HoldsAsync(
            async () =>
            {
                if (await TryCreateAsync(daemon) is { } id)
                    ids.Add(id);
                return ids.Count == count;
            },
            () => $"{ids.Count} of {count} creates were acknowledged\n{daemon.Output}");
        return ids;
    }

    /// <summary>Null: not acknowledged, since the leader has just been killed.</summary>
    private static async Task<string?> TryCreateAsync(DaemonProcess daemon)
    {
        var answer = await daemon.PostAsync(
            "/xcron/createTask",
            $$$"""{"type":2,"format":"{{{(NowMs / 1000) + 3600}}}","callback":{"url":"http://127.0.0.1:9/"}}""");
        return answer.GetProperty("code").GetInt32() == 0
            ? answer.GetProperty("data").GetProperty("task_id").GetString()
            : null;
    }

    private static async Task<string> UntilNotReadyBecauseAsync(DaemonProcess daemon, string expected)
    {
        var reason = "";
        await Eventually.HoldsAsync(
            async () => (reason = await daemon.ReadinessAsync()).Contains(expected, StringComparison.Ordinal),
            () => $"readyz says {reason}");
        return reason;
    }
}
