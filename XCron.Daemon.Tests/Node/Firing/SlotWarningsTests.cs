using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Node.Firing;

internal sealed class SlotWarningsTests
{
    [Test]
    public void The_settings_that_a_warning_names_are_valid_and_end_it()
    {
        var random = new Random(1);
        for (var round = 0; round < 2000; round++)
        {
            var concurrent = random.Next(2) == 0 ? 256 : random.Next(64, 3000);
            var perHost = random.Next(2) == 0 ? 64 : random.Next(1, concurrent);
            var (places, slots) = (new SlotLimits(concurrent, perHost, random.Next(1500)), random.Next(1500));

            var forQueue = Follow(places, SlotWarnings.OfQueue(places, slots).FirstOrDefault()?.English);
            var forHost = Follow(places, SlotWarnings.OfSettings(places));

            Assert.That(SlotWarnings.OfQueue(forQueue, slots), Is.Empty, $"{places}, {slots}");
            Assert.That(forQueue.MaxPerHost, Is.AtMost(forQueue.MaxConcurrent), $"{places}, {slots}");
            Assert.That(SlotWarnings.OfSettings(forHost), Is.Null, $"{places}");
        }
    }

    [TestCase("setQueue", """{"name": "q", "max_concurrent": SLOTS}""")]
    [TestCase("apply", """{"set": "s", "tasks": [], "queues": [{"name": "q", "max_concurrent": SLOTS}]}""")]
    public async Task A_queue_that_cannot_reach_its_limit_is_stored_with_a_warning(string call, string body)
    {
        using var world = new JobWorld();

        var reachable = await world.DoAsync(call, body.Replace("SLOTS", "1000", StringComparison.Ordinal));
        var tooWide = await world.DoAsync(call, body.Replace("SLOTS", "3000", StringComparison.Ordinal));

        using var _ = Assert.EnterMultipleScope();
        Assert.That($"{reachable}", Does.Not.Contain("warnings"));
        Assert.That($"{tooWide.GetProperty("warnings")}", Does.Contain("max_concurrent = 8000 under [callback]"));
        Assert.That(world.Tasks.Queues.Find("q")!.Limits.MaxConcurrent, Is.EqualTo(3000));
    }

    private static SlotLimits Follow(SlotLimits places, string? warning)
    {
        return places with
        {
            MaxConcurrent = ValueOf("max_concurrent") ?? places.MaxConcurrent,
            MaxPerHost = ValueOf("max_per_host") ?? places.MaxPerHost,
        };

        int? ValueOf(string setting) => Regex.Match(warning ?? "", $"{setting} = ([0-9]+)") is { Success: true } match
            ? int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture)
            : null;
    }
}
