namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Two processes on one data directory, and a node of one cluster that is shown to another.
/// </summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
internal sealed class ForeignClusterTests : DaemonFixture
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    [Test]
    public async Task A_second_process_on_a_data_directory_is_refused_and_the_first_goes_on()
    {
        var first = await Daemons.StartOneAsync();
        var id = await first.CreateOneShotAsync(InAnHour(), "http://127.0.0.1:9/");

        await using var second = new DaemonProcess(first.Directory, Ports.Free());
        second.Start();
        var code = await second.WaitForExitAsync(Limit);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(code, Is.Not.Zero);
            Assert.That(second.Output, Does.Contain(first.Directory).And.Contain("in use by another process"));
            Assert.That(second.Output, Does.Not.Contain("   at XCron"), "in words");
            Assert.That(first.IsRunning);
        }

        await first.AssertHasTasksAsync([id]);
    }

    [Test]
    public async Task A_node_of_another_cluster_is_not_taken_in_and_neither_loses_anything()
    {
        var one = await Daemons.StartOneAsync();
        var other = await Daemons.StartOneAsync();
        var mine = await one.CreateOneShotAsync(InAnHour(), "http://127.0.0.1:9/");
        var theirs = await other.CreateOneShotAsync(InAnHour(), "http://127.0.0.1:9/");

        // On a loaded machine the other may take longer to say who it is than the first waits.
        var refusal = "";
        await Eventually.HoldsAsync(
            async () =>
            {
                var answer = await one.PostAsync("/xcron/addPeer", $$"""{"host":"{{other.Address}}"}""");
                refusal = answer.GetProperty("message").GetString()!;
                return refusal.Contains("belongs to another cluster", StringComparison.Ordinal);
            },
            () => refusal);
        var members = await one.MembersAsync();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(members.Select(static member => member.Host), Is.EqualTo([one.Address]));
            Assert.That(await one.HasTaskAsync(theirs), Is.False);
        }

        await one.AssertHasTasksAsync([mine]);
        await other.AssertHasTasksAsync([theirs]);
    }

    private static long InAnHour() => (NowMs / 1000) + 3600;
}
