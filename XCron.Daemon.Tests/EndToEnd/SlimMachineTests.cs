namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Machines that lack what a slim image leaves out: time zones, and the library for TLS.</summary>
[Category("EndToEnd")]
[Platform("Linux", Reason = "Other systems bring both.")]
internal sealed class SlimMachineTests : DaemonFixture
{
    private DirectoryInfo _directory = null!;

    [SetUp]
    public void MakeDirectory() => _directory = Directory.CreateTempSubdirectory("xcron-slim-");

    [TearDown]
    public void DeleteDirectory() => _directory.Delete(recursive: true);

    [Test]
    public async Task Without_a_time_zone_database_it_does_not_start_and_names_the_package()
    {
        var daemon = Daemons.Add();
        daemon.Environment["TZDIR"] = _directory.FullName;

        daemon.Start();

        Assert.That(await daemon.WaitForExitAsync(TimeSpan.FromSeconds(30)), Is.EqualTo(2));
        await Eventually.HoldsAsync(
            () => Task.FromResult(daemon.Output.Contains("package tzdata")), () => daemon.Output);
    }

    [Test]
    public async Task A_task_whose_zone_is_not_in_this_machines_database_is_named_before_it_is_due()
    {
        var daemon = await Daemons.StartOneAsync(["--default_timezone", "UTC"]);
        var created = await daemon.PostAsync(
            "/xcron/createTask",
            """{"type":1,"format":"0 1 1 1 *","timezone":"Asia/Shanghai","callback":{"url":"http://127.0.0.1:9/"}}""");
        var id = created.GetProperty("data").GetProperty("task_id").GetString();
        await daemon.KillAsync();

        Directory.CreateDirectory(Path.Combine(_directory.FullName, "Asia"));
        File.Copy("/usr/share/zoneinfo/Asia/Tokyo", Path.Combine(_directory.FullName, "Asia/Tokyo"));
        daemon.Environment["TZDIR"] = _directory.FullName;
        daemon.Start();

        var reason = "";
        await Eventually.HoldsAsync(
            async () => (reason = await daemon.ReadinessAsync()).Contains("Asia/Shanghai"),
            () => $"{reason}\n{daemon.Output}");
        Assert.That(reason, Does.StartWith($"task {id} cannot run here").And.Contain("tzdata"));
    }

    [Test]
    public async Task Without_libssl_three_nodes_serve_and_a_callback_to_https_waits_for_it()
    {
        foreach (var library in (string[])["libssl.so.3", "libssl.so.1.1"])
            await File.WriteAllTextAsync(Path.Combine(_directory.FullName, library), "");
        await Daemons.StartThreeAsync(
            static _ => ["--peer.shared_secret", "between us"],
            (daemon, _) => daemon.Environment["LD_LIBRARY_PATH"] = _directory.FullName);

        var now = NowMs / 1000;
        await Daemons[0].CreateOneShotAsync(now, Receiver.Url);
        var encrypted = await Daemons[1].CreateOneShotAsync(now, Receiver.Url.Replace("http:", "https:"));

        await Receiver.WaitForAsync(1, TimeSpan.FromSeconds(20));
        await Eventually.HoldsAsync(
            () => Task.FromResult(Daemons.All.Any(static daemon => daemon.Output.Contains("package libssl3"))),
            () => Daemons[0].Output);
        var waiting = await Daemons[2].GetAsync($"/xcron/queryTask?task_id={encrypted}");
        Assert.That(waiting.GetProperty("data").GetProperty("state").GetString(), Is.EqualTo("running"));

        // After 10 s, a node would read the root certificates.
        await Task.Delay(TimeSpan.FromSeconds(11), TimeProvider.System);
        Assert.That(Daemons.All.Select(static daemon => daemon.IsRunning), Is.All.True);
    }
}
