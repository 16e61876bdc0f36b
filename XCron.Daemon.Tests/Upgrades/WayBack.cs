using System.Text.Json.Nodes;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>
/// The way back of docs/operate/upgrading.md, with real processes. Of three nodes, one or more are upgraded to this
/// version, and the first takes all requests. Then the release gets that node's files, and each data directory.
/// </summary>
internal sealed class WayBack(Release old, int upgradedNodes, DaemonGroup daemons, CallbackReceiver receiver)
{
    /// <summary>With one callback at a time for a service, a run that is claimed can wait unsent.</summary>
    private static readonly string[] Options =
        [.. UpgradeSteps.SmallLog, "--callback.max_per_host", "1", "--drain_timeout", "1"];

    private DaemonProcess Upgraded => daemons[0];

    public static async Task CheckAsync(Release old, int upgradedNodes = 1)
    {
        await using var receiver = await CallbackReceiver.StartAsync();
        await using var silent = await CallbackReceiver.StartAsync();
        await using var idle = await CallbackReceiver.StartAsync();
        await using var daemons = new DaemonGroup();
        silent.Delay = idle.Delay = TimeSpan.FromHours(1);
        await daemons.StartThreeAsync(
            static _ => Options, (daemon, place) => daemon.Program = place == 0 ? daemon.Program : old.Program);
        await daemons[0].WaitForVersionAsync(old.Version);
        for (var place = 1; place < upgradedNodes; place++)
            await daemons[place].RestartAsync(DaemonProcess.ThisVersion);
        await new WayBack(old, upgradedNodes, daemons, receiver)
            .CheckAsync(new MixedWork(daemons[0], receiver, silent), idle);
    }

    private async Task CheckAsync(MixedWork work, CallbackReceiver idle)
    {
        var empty = await StartEmptyAsync();
        await CreateSamplesAsync();
        await work.LeaveRunsOpenAsync();
        await Upgraded.WriteSnapshotAsync();
        await work.RunChainsAndJobsAsync(idle);
        await using var service = await CallbackReceiver.StartAsync();
        await LeaveDebtsAsync(new LastingWork(Upgraded, service), empty);

        var export = await SaveFromAllAsync("export");
        await ImportAsync(empty, export);
        Assert.That(SamplesIn(await empty.SaveAsync("export")), Is.EqualTo(SamplesIn(export)));
        await empty.KillAsync();
        await RestoreAsync(await SaveFromAllAsync("backup"));

        await GoBackAsync(export);
        await UseSamplesAsync();
    }

    private async Task GoBackAsync(string export)
    {
        for (var place = 0; place < upgradedNodes; place++)
        {
            await daemons[place].RestartAsync(old.Program);
            Assert.That(SamplesIn(await daemons[place].SaveAsync("export")), Is.EqualTo(SamplesIn(export)));

            // The release must have read the whole state as the nodes that are still upgraded have it.
            if (place < upgradedNodes - 1)
                await SaveFromAllAsync("backup");
        }
    }

    private Task<DaemonProcess> StartEmptyAsync() => daemons.StartOneAsync([], daemon => daemon.Program = old.Program);

    private async Task CreateSamplesAsync()
    {
        foreach (var sample in TaskSamples.All)
        {
            var first = await Upgraded.CallAsync("createTask", sample.Create(receiver.Url));
            var repeated = await Upgraded.CallAsync("createTask", sample.Create(receiver.Url));
            Assert.That($"{repeated.GetProperty("task_id")}", Is.EqualTo($"{first.GetProperty("task_id")}"));
        }
    }

    /// <summary>The release must read these states both from a snapshot and from the log after it.</summary>
    private async Task LeaveDebtsAsync(LastingWork work, DaemonProcess empty)
    {
        await LeaveAsync("in-snapshot");
        await Upgraded.WriteSnapshotAsync();
        await LeaveAsync("in-log");

        async Task LeaveAsync(string place)
        {
            await work.OweAsync($"owes-{place}");
            await work.SettleAsync($"settles-{place}");
            await work.FallBehindAsync($"behind-{place}");
            await work.BackfillAsync($"past-{place}");
            await work.RetryAsync($"order-{place}");

            // An export has no calendars.
            await empty.CallAsync("setCalendar", LastingWork.CalendarOf($"settles-{place}"));
        }
    }

    /// <summary>Returns the file of the first node, at a moment when the others write the same.</summary>
    private async Task<string> SaveFromAllAsync(string call)
    {
        string[] files = [], differing = [];
        await Eventually.HoldsAsync(
            async () =>
            {
                files = await Task.WhenAll(daemons.All.Take(3).Select(daemon => daemon.SaveAsync(call)));
                var lines = files.Select(file => LinesOf(file).Where(static line => line["format"] is null));
                differing =
                [
                    .. lines.SelectMany(static file => file).CountBy(Comparable)
                        .Where(static line => line.Value != 3).Select(static line => line.Key),
                ];
                return differing.Length == 0;
            },
            () => $"not every node has these lines in its {call}:\n{string.Join('\n', differing)}");
        return files[0];
    }

    private async Task RestoreAsync(string backup)
    {
        var empty = await StartEmptyAsync();
        await empty.CallAsync("import?paused=false", backup);
        Assert.That(SamplesIn(await empty.SaveAsync("backup")), Is.EqualTo(SamplesIn(backup)));
        await empty.KillAsync();
    }

    private static async Task ImportAsync(DaemonProcess empty, string export)
    {
        await empty.CallAsync("setQueue", MixedWork.ClosedQueue);
        var report = await empty.CallAsync("import?paused=false", export);
        Assert.That(
            report.GetProperty("created").GetInt32() + report.GetProperty("finished").GetInt32(),
            Is.EqualTo(LinesOf(export).Count()),
            $"{report}");
    }

    /// <summary>The release shows, changes and sends each task.</summary>
    private async Task UseSamplesAsync()
    {
        foreach (var sample in TaskSamples.All)
        {
            await Upgraded.CallAsync("updateTask", $$"""{"name":"{{sample.Name}}","deadline":600}""");
            await Upgraded.CallAsync("runTask", $$"""{"name":"{{sample.Name}}","extra":true}""");
            var task = (await Upgraded.GetAsync($"/xcron/queryTask?name={sample.Name}")).GetProperty("data");
            Assert.That(task.GetProperty("deadline").GetInt32(), Is.EqualTo(600));
        }

        var unsent = TaskSamples.All
            .Where(sample => receiver.Callbacks.All(callback => callback.Path != $"/{sample.Name}"));
        await Eventually.HoldsAsync(
            () => Task.FromResult(!unsent.Any()), () => $"these were not called:\n{string.Join('\n', unsent)}");
    }

    private static IEnumerable<JsonNode> LinesOf(string file) =>
        file.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonNode.Parse(line)!);

    /// <summary>The samples have no runs yet, so their lines stay the same.</summary>
    private static string[] SamplesIn(string file)
    {
        var lines = LinesOf(file)
            .Where(line => TaskSamples.All.Any(sample => sample.Name == (string?)line["task"]?["name"]));
        string[] samples = [.. lines.Select(Comparable).Order(StringComparer.Ordinal)];
        Assert.That(samples, Has.Length.EqualTo(TaskSamples.All.Count));
        return samples;
    }

    /// <summary>A value with sorted fields, because releases write them in different orders.</summary>
    private static string Comparable(JsonNode? value) => value switch
    {
        JsonObject fields => $"{{{string.Join(',', fields.Select(Comparable).Order(StringComparer.Ordinal))}}}",
        JsonArray items => $"[{string.Join(',', items.Select(Comparable))}]",
        _ => value?.ToJsonString() ?? "null",
    };

    /// <summary>The values of a change are JSON in a string, which releases escape in different ways.</summary>
    private static string Comparable(KeyValuePair<string, JsonNode?> field) =>
        field is { Key: "before" or "after", Value: JsonValue text }
            ? $"{field.Key}:{Comparable(JsonNode.Parse((string)text!))}"
            : $"{field.Key}:{Comparable(field.Value)}";
}
