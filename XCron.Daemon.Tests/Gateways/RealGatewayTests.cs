using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Rehearsal;
using static XCron.Daemon.Tests.Soak.SoakTime;

namespace XCron.Daemon.Tests.Gateways;

/// <summary>Tasks with default settings behind real gateways. The judge knows only the service's own record.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
[Parallelizable(ParallelScope.All)]
[Platform("Linux")]
internal sealed class RealGatewayTests
{
    private const int ShortLimitSeconds = 12;
    private const int PatientLimitSeconds = 90;
    private const int JobSeconds = 40;
    private const long DeploymentMs = 30_000;

    /// <summary>A whole second, and late enough to create the tasks on a busy machine.</summary>
    private static long SoonMs => ((NowMs / 1000) + 10) * 1000;

    [Test]
    public Task A_night_and_an_order_outlast_a_deployment() =>
        BehindEachGatewayAsync(ShortLimitSeconds, static async (node, service) =>
        {
            var dueMs = SoonMs;
            var deployment = service.DeployAsync(untilMs: dueMs + DeploymentMs);
            await CreateAsync(
                node,
                Want(service, new($"{service.Name}/settle", "/settle", dueMs, IsNightly: true)),
                Want(service, new($"{service.Name}/order", "/cancel", dueMs, IsNightly: false)));

            await deployment;
            return await service.JudgeAsync();
        });

    [Test]
    public Task Work_that_outlasts_its_gateway_is_not_started_beside_itself() =>
        BehindEachGatewayAsync(ShortLimitSeconds, static async (node, service) =>
        {
            // Long enough for the second attempt of a one-time task, which comes after its timeout of two minutes.
            const long WatchMs = 150_000;
            var dueMs = SoonMs;
            var night = new WantedRun($"{service.Name}/settle", "/settle", dueMs, IsNightly: true);
            var export = new WantedRun($"{service.Name}/export", "/export", dueMs, IsNightly: false);
            await CreateAsync(
                node,
                Want(service, night with { Trait = Trait.OutlastsGateway }, JobSeconds),
                Want(service, export with { Trait = Trait.OutlastsGateway }, JobSeconds));

            return await service.JudgeAsync(dueMs + WatchMs);
        });

    [Test]
    public Task A_slow_mailing_and_a_slow_night_in_a_queue_of_one_are_done_once() =>
        BehindEachGatewayAsync(PatientLimitSeconds, static async (node, service) =>
        {
            await PostAsync(node, "setQueue", new() { ["name"] = service.Name, ["max_concurrent"] = 1 });
            var dueMs = SoonMs;
            var mailing = Want(service, new($"{service.Name}/mailing", "/mail", dueMs, IsNightly: false), JobSeconds);
            var night = Want(service, new($"{service.Name}/settle", "/settle", dueMs, IsNightly: true), JobSeconds);
            night["queue"] = service.Name;
            await CreateAsync(node, mailing, night);

            return await service.JudgeAsync();
        });

    [Test]
    public Task An_order_that_kills_its_worker_waits_longer_and_longer_while_others_succeed() =>
        BehindEachGatewayAsync(ShortLimitSeconds, static async (node, service) =>
        {
            var dueMs = SoonMs;
            var orders = Enumerable.Range(0, 60).Select(number =>
                new WantedRun($"{service.Name}/order/{number}", "/cancel", dueMs + (number * 1000), IsNightly: false)
                {
                    Trait = number == 3 ? Trait.Bad : Trait.Healthy,
                });
            await CreateAsync(node, [.. orders.Select(order => Want(service, order))]);

            return await service.JudgeAsync();
        });

    /// <summary>A night lasts a minute. The month is due during the second one, so it needs the first two.</summary>
    [Test]
    public async Task The_three_jobs_of_the_readme_come_through_a_deployment_and_a_killed_leader()
    {
        const int NightSeconds = 25;
        await using var nodes = new DaemonGroup();
        await nodes.StartThreeAsync();
        await using var service = await RecordingService.StartAsync(RealGateway.Nginx, limitSeconds: 60);
        var dueMs = SoonMs;
        var price = new WantedRun("price/42/change", "/price", dueMs, IsNightly: false);
        var first = new WantedRun("bank/settle", "/settle", dueMs, IsNightly: true);
        var second = first with { DueMs = dueMs + 60_000, IsQueued = true };
        var month = new WantedRun("bank/monthly", "/monthly", dueMs + 65_000, IsNightly: true) { IsQueued = true };
        service.Expect(price);
        service.Expect(first, NightSeconds);
        service.Expect(second, NightSeconds);
        service.Expect(month);

        // A night comes every minute here, and the test cannot wait out the default timeout of ten minutes.
        var settle = FromReadme(service, first, InShanghai(first, "s '* * * * *'"));
        settle["callback"]!["timeout"] = 60;

        var deployment = service.DeployAsync(untilMs: dueMs + DeploymentMs);
        await CreateAsync(
            nodes[0],
            FromReadme(service, price, $"{dueMs / 1000}"),
            settle,
            FromReadme(service, month, InShanghai(month, "s m H d '* *'")));
        await deployment;

        // The leader must be the node that has sent the night, or its death would not end that call.
        await Eventually.HoldsAsync(() => Task.FromResult(service.WorkOf(first) is not []), () => "no night has begun");
        var leader = await MakeOwnerLeadAsync(nodes, first.Name);
        var workingSinceMs = service.WorkOf(first)[0].StartMs;

        // The order is due a second or two after the kill.
        await Diary.UntilAsync(workingSinceMs + 4000);
        var order = new WantedRun("order/1001/cancel", "/cancel", SoonMs, IsNightly: false);
        service.Expect(order);
        await CreateAsync(leader, FromReadme(service, order, $"{order.DueMs / 1000}"));
        await Diary.UntilAsync(workingSinceMs + 12_000);
        var killedMs = NowMs;
        await leader.KillAsync();
        await Delay(10, default);
        leader.Start();
        await leader.WaitUntilReadyAsync();
        service.NoteDeadNode(killedMs, NowMs);

        Assert.That(string.Join('\n', await service.JudgeAsync()), Is.Empty);
        using var facts = Assert.EnterMultipleScope();
        Assert.That(service.WorkOf(first)[0].CallerLeftMs, Is.Not.Null, "the kill has ended the call of the night");
        Assert.That(service.WorkOf(second)[0].StartMs, Is.GreaterThanOrEqualTo(service.WorkOf(first)[^1].EndMs));
        Assert.That(service.WorkOf(month)[0].StartMs, Is.GreaterThanOrEqualTo(service.WorkOf(second)[^1].EndMs));
    }

    /// <summary>One node calls all gateways side by side. Each has a service of its own.</summary>
    private static async Task BehindEachGatewayAsync(
        int limitSeconds, Func<DaemonProcess, RecordingService, Task<List<string>>> story)
    {
        await using var nodes = new DaemonGroup();
        var node = await nodes.StartOneAsync();

        var faults = await Task.WhenAll(RealGateway.All.Select(async gateway =>
        {
            await using var service = await RecordingService.StartAsync(gateway, limitSeconds);
            return await story(node, service);
        }));

        Assert.That(string.Join('\n', faults.SelectMany(static lines => lines)), Is.Empty);
    }

    /// <summary>Tells the service of a run, and returns its task.</summary>
    private static JsonObject Want(RecordingService service, WantedRun run, int workSeconds = 0)
    {
        service.Expect(run, workSeconds);
        var task = new JsonObject
        {
            ["name"] = run.Name,
            ["format"] = run.IsNightly ? InShanghai(run, "s m H '* * *'") : $"{run.DueMs / 1000}",
            ["callback"] = new JsonObject { ["url"] = service.Url + run.Path },
        };
        if (run.IsNightly)
            task["timezone"] = "Asia/Shanghai";
        return task;
    }

    /// <summary>The task of README.md with the name of this run. Only its time and the host are replaced.</summary>
    private static JsonObject FromReadme(RecordingService service, WantedRun run, string format)
    {
        var commands = string.Concat(DocumentedCodeTests.Blocks("README.md", "bash"))
            .Replace("http://localhost:9001", service.Url, StringComparison.Ordinal);
        var task = Regex.Matches(commands, "createTask -d '([^']*)'")
            .Select(static command => JsonNode.Parse(command.Groups[1].Value)!.AsObject())
            .Single(task => (string?)task["name"] == run.Name);
        task["format"] = format;
        return task;
    }

    private static string InShanghai(WantedRun run, string pattern) => DateTimeOffset
        .FromUnixTimeMilliseconds(run.DueMs).ToOffset(TimeSpan.FromHours(8))
        .ToString(pattern, CultureInfo.InvariantCulture);

    private static async Task<DaemonProcess> MakeOwnerLeadAsync(DaemonGroup nodes, string taskName)
    {
        var task = (await nodes[0].GetAsync($"/xcron/queryTask?name={taskName}")).GetProperty("data");
        var owner = nodes.All.Single(node => node.Address == task.GetProperty("owner").GetString());
        await Eventually.HoldsAsync(
            async () =>
            {
                await owner.PostAsync("/xcron/transferLeader", $$"""{"host":"{{owner.Address}}"}""");
                return (await nodes.LeaderAsync(owner)).Leader == owner;
            },
            () => $"{owner.Address} does not lead");
        return owner;
    }

    private static async Task CreateAsync(DaemonProcess node, params JsonObject[] tasks)
    {
        foreach (var task in tasks)
            await PostAsync(node, "createTask", task);
    }

    private static async Task PostAsync(DaemonProcess node, string call, JsonObject body)
    {
        var response = await node.PostAsync($"/xcron/{call}", body.ToJsonString());
        Assert.That(response.GetProperty("code").GetInt32(), Is.Zero, response.ToString());
    }
}
