using XCron.Daemon.Tests.Schedules;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>
/// Of three daemons one has another TZ, and one takes Tokyo's clock for Berlin's and New York's. A next
/// due time is computed once and stands in the log: on every node it is the same, whoever leads.
/// </summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
internal sealed class OtherZoneDataTests : DaemonFixture
{
    private const string ZoneData = "/usr/share/zoneinfo";

    [SetUp]
    public void RequireZoneData()
    {
        if (!File.Exists(Path.Combine(ZoneData, "Asia/Tokyo")))
            Assert.Ignore($"this machine keeps its zone data elsewhere than in {ZoneData}");
    }

    [Test]
    public async Task Other_nodes_run_the_tasks_of_a_node_that_lacks_their_zone()
    {
        const int Tasks = 40;
        var newer = Directory.CreateTempSubdirectory("xcron-zones-");
        try
        {
            await File.WriteAllBytesAsync(Path.Combine(newer.FullName, "Atlantis"), ZoneTests.FileOf("AAA-1"));
            await Daemons.StartThreeAsync(
                static _ => ["--default_timezone", "UTC"],
                (daemon, place) => daemon.Environment["TZDIR"] = place == 2 ? ZoneData : newer.FullName);
            var task = $$"""
                {"type":1,"timezone":"Atlantis","format":"@every 2s","max_runs":1,
                "callback":{"url":"{{Receiver.Url}}"} }
                """;

            for (var i = 0; i < Tasks; i++)
                await Daemons[0].PostAsync("/xcron/createTask", task);

            await Receiver.WaitForAsync(Tasks, TimeSpan.FromSeconds(30));
        }
        finally
        {
            newer.Delete(recursive: true);
        }
    }

    [Test]
    public async Task With_another_TZ_and_other_zone_data_on_two_nodes_the_next_due_time_is_the_same_after_a_failover()
    {
        var wrong = Directory.CreateTempSubdirectory("xcron-zones-");
        try
        {
            MakeWrongZoneData(wrong.FullName);
            await Daemons.StartThreeAsync(prepare: (daemon, place) =>
            {
                if (place == 1)
                    daemon.Environment["TZ"] = "America/New_York";
                if (place == 2)
                    daemon.Environment["TZDIR"] = wrong.FullName;
            });
            await MoveLeadershipAsync(Daemons[0]);
            var ids = new List<string>();
            foreach (var zone in (string[])["Europe/Berlin", "America/New_York", "UTC"])
                ids.Add(await CreateNightlyAsync(Daemons[0], zone));
            var ofWrong = await CreateNightlyAsync(Daemons[2], "Europe/Berlin");
            var before = await NextRunsAsync(Daemons[0], [.. ids, ofWrong]);

            await MoveLeadershipAsync(Daemons[2]);
            await Daemons[0].KillAsync();
            await Eventually.HoldsAsync(
                async () => (await Daemons[1].GetAsync($"/xcron/queryTask?task_id={ids[0]}")).GetProperty("code")
                    .GetInt32() == 0,
                () => Daemons[1].Output);
            var afterwards = await NextRunsAsync(Daemons[2], [.. ids, ofWrong]);
            var elsewhere = await NextRunsAsync(Daemons[1], [.. ids, ofWrong]);
            await Daemons[2].KillAsync();
            Daemons[0].Start();
            await Daemons[0].WaitUntilReadyAsync();
            var restarted = await NextRunsAsync(Daemons[0], [.. ids, ofWrong]);

            using (Assert.EnterMultipleScope())
            {
                Assert.That(afterwards, Is.EqualTo(before));
                Assert.That(elsewhere, Is.EqualTo(before));
                Assert.That(restarted, Is.EqualTo(before));
                Assert.That(before[3], Is.Not.EqualTo(before[0]), "the other zone data is in use");
            }
        }
        finally
        {
            wrong.Delete(recursive: true);
        }
    }

    private static void MakeWrongZoneData(string directory)
    {
        foreach (var zone in (string[])["Europe/Berlin", "America/New_York", "Asia/Tokyo", "UTC", "Etc/UTC"])
        {
            var path = Path.Combine(directory, zone);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.Copy(Path.Combine(ZoneData, zone.Contains("UTC") ? zone : "Asia/Tokyo"), path);
        }

        foreach (var table in (string[])["tzdata.zi", "zone.tab", "zone1970.tab", "iso3166.tab"])
        {
            if (File.Exists(Path.Combine(ZoneData, table)))
                File.Copy(Path.Combine(ZoneData, table), Path.Combine(directory, table));
        }
    }

    private async Task MoveLeadershipAsync(DaemonProcess target)
    {
        await Eventually.HoldsAsync(
            async () =>
            {
                await target.PostAsync("/xcron/transferLeader", $$"""{"host":"{{target.Address}}"}""");
                return (await Daemons.LeaderAsync(target)).Leader == target;
            },
            () => target.Output);
    }

    private static async Task<string> CreateNightlyAsync(DaemonProcess daemon, string timezone)
    {
        var answer = await daemon.PostAsync(
            "/xcron/createTask",
            $$"""{"timezone":"{{timezone}}","format":"30 3 * * *","callback":{"url":"http://127.0.0.1:9/"} }""");
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
        return answer.GetProperty("data").GetProperty("task_id").GetString()!;
    }

    private static async Task<string[]> NextRunsAsync(DaemonProcess daemon, string[] ids)
    {
        var times = new List<string>();
        foreach (var id in ids)
        {
            var answer = await daemon.GetAsync($"/xcron/queryTask?task_id={id}");
            var data = answer.GetProperty("data");
            times.Add($"{data.GetProperty("next_run_time")} {data.GetProperty("timezone")}");
        }

        return [.. times];
    }
}
