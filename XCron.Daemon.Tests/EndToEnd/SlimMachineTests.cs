using XCron.Daemon.Tests.Schedules;
using XCron.Daemon.Tests.Upgrades;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Machines that lack what a slim image leaves out: time zones, and the library for TLS.</summary>
[Category("EndToEnd")]
[Platform("Linux", Reason = "Other systems bring both.")]
[Category("Slow")]
[Category("Release")]
internal sealed class SlimMachineTests : DaemonFixture
{
    private DirectoryInfo _directory = null!;

    [SetUp]
    public void MakeDirectory() => _directory = Directory.CreateTempSubdirectory("xcron-slim-");

    [TearDown]
    public void DeleteDirectory() => _directory.Delete(recursive: true);

    [Test]
    public async Task Without_time_zone_files_it_knows_the_zone_in_TZ()
    {
        var daemon = Daemons.Add();
        (daemon.Environment["TZDIR"], daemon.Environment["TZ"]) = (_directory.FullName, "Europe/Kiev");

        daemon.Start();
        await daemon.WaitUntilReadyAsync();

        var preview = await daemon.GetAsync("/xcron/previewSchedule?format=@daily&after=1814400000");
        Assert.That(preview.GetProperty("data").GetProperty("local_times")[0].GetString(), Does.EndWith("+03:00"));
    }

    [Test]
    public async Task A_task_whose_zone_is_not_in_this_machines_database_is_named_before_it_is_due()
    {
        var file = Path.Combine(_directory.FullName, "Atlantis");
        await File.WriteAllBytesAsync(file, ZoneTests.FileOf("AAA-1"));
        var daemon = Daemons.Add();
        (daemon.Environment["TZDIR"], daemon.Environment["TZ"]) = (_directory.FullName, "UTC");
        daemon.Start();
        await daemon.WaitUntilReadyAsync();
        var created = await daemon.PostAsync(
            "/xcron/createTask",
            """{"type":1,"format":"0 1 1 1 *","timezone":"Atlantis","callback":{"url":"http://127.0.0.1:9/"}}""");
        var id = created.GetProperty("data").GetProperty("task_id").GetString();
        await daemon.KillAsync();

        File.Delete(file);
        daemon.Start();

        var reason = "";
        await Eventually.HoldsAsync(
            async () => (reason = await daemon.ReadinessAsync()).Contains("Atlantis"),
            () => $"{reason}\n{daemon.Output}");
        Assert.That(reason, Does.StartWith($"task {id} cannot run here").And.Contain("tzdata"));

        await File.WriteAllBytesAsync(file, ZoneTests.FileOf("AAA-1"));
        await daemon.WaitUntilReadyAsync();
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

        await Receiver.WaitForAsync(1);
        await Eventually.HoldsAsync(
            () => Task.FromResult(Daemons.All.Any(static daemon => daemon.Output.Contains("package libssl3"))),
            () => Daemons[0].Output);
        var waiting = await Daemons[2].GetAsync($"/xcron/queryTask?task_id={encrypted}");
        Assert.That(waiting.GetProperty("data").GetProperty("state").GetString(), Is.EqualTo("running"));

        // Each of these calls computes a hash.
        await Daemons[0].CallAsync("setCalendar", """{"name":"office","off":["2027-01-01"]}""");
        await Daemons[0].CallAsync("apply", $$"""
            {"set":"a","tasks":[{"name":"night","format":"0 1 * * *","done_within":3600,
                                 "callback":{"url":"{{Receiver.Url}}"} }]}
            """);
        await Daemons[0].CallAsync(
            "backfill", $$"""{"name":"night","since":{{now - 200_000}},"until":{{now - 100_000}},"dry_run":true}""");

        // After 10 s, a node would read the root certificates.
        await Task.Delay(TimeSpan.FromSeconds(11), TimeProvider.System);
        Assert.That(Daemons.All.Select(static daemon => daemon.IsRunning), Is.All.True);
    }
}
