using System.Globalization;
using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>
/// Random days of a user who gives each task only a name, a time and a URL, and never looks. The service's records
/// decide: each order and each night is done, or is a problem in status. XCRON_SEEDS sets the number of seeds.
/// </summary>
[Category("Slow")]
internal sealed class BareDaysTests
{
    private const long MinuteMs = 60_000;
    private const long HourMs = 60 * MinuteMs;
    private const long DayMs = 24 * HourMs;
    private const int Days = 5;
    private const int Orders = 40;

    private static readonly HttpStatusCode[] Failures =
        [HttpStatusCode.ServiceUnavailable, HttpStatusCode.InternalServerError, HttpStatusCode.NotFound];

    private static IEnumerable<int> Seeds => Enumerable.Range(
        1, int.Parse(Environment.GetEnvironmentVariable("XCRON_SEEDS") ?? "4", CultureInfo.InvariantCulture));

    [Test]
    public async Task No_deployment_under_an_hour_needs_a_person([ValueSource(nameof(Seeds))] int seed)
    {
        using var days = new BareDays(seed, isHarmless: true);

        await days.PassAsync();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(days.World.Calls, Has.Count.GreaterThan(days.Due.Count + 20), "the deployments have met runs");
            Assert.That(days.Undone, Is.Empty);
            Assert.That(await days.World.FindingsAsync(), Is.Empty);
        }
    }

    [Test]
    public async Task Work_that_long_outages_have_left_undone_is_a_problem([ValueSource(nameof(Seeds))] int seed)
    {
        using var days = new BareDays(seed, isHarmless: false);

        await days.PassAsync();

        var problems = (await days.World.GetAsync("status")).GetProperty("problems").EnumerateArray().ToList();
        Assert.That(days.Undone, Is.Not.Empty);
        foreach (var undone in days.Undone.GroupBy(static run => run.Name.Split('/')[0]))
        {
            var counted = problems.Where(found => IsAbout(found, undone.Key))
                .Sum(static found => found.GetProperty("count").GetInt32());
            Assert.That(counted, Is.EqualTo(undone.Count()), $"{undone.Key}: {string.Join('\n', problems)}");
        }

        static bool IsAbout(JsonElement found, string prefix) =>
            found.TryGetProperty("name", out var name) && $"{name}".StartsWith(prefix, StringComparison.Ordinal);
    }

    /// <summary>All times are milliseconds since the start, which is at 08:00.</summary>
    private sealed class BareDays : IDisposable
    {
        private readonly Random _random;
        private readonly List<Trouble> _troubles = [];
        private readonly List<(string Name, long DueMs, string RunId)> _done = [];
        private readonly (string Name, int Hour)[] _nights = [("settle", 9), ("report", 20)];

        public BareDays(int seed, bool isHarmless)
        {
            _random = new Random(seed);
            World.Respond = call => Task.FromResult<HttpStatusCode?>(Answer(call));
            foreach (var (name, hour) in _nights)
                Due.AddRange(Enumerable.Range(0, Days).Select(day => (name, (day * DayMs) + ((hour - 8) * HourMs))));

            // Each day has one trouble, which meets a night. Half of the orders are due in a trouble.
            for (var day = 0; day < Days - 1; day++)
            {
                var nightMs = (day * DayMs) + ((_nights[_random.Next(2)].Hour - 8) * HourMs);
                var isLong = !isHarmless && (day == 0 || _random.Next(2) == 0);
                var lengthMs = _random.NextInt64(isLong ? 2 * HourMs : MinuteMs, isLong ? 30 * HourMs : HourMs);
                var fromMs = nightMs - _random.NextInt64(MinuteMs);
                var isOfXcron = day > 0 && _random.Next(3) == 0;
                _troubles.Add(new(fromMs, fromMs + lengthMs, isOfXcron, _random.GetItems(Failures, 1)[0]));
            }

            for (var order = 0; order < Orders; order++)
            {
                var trouble = _troubles[_random.Next(_troubles.Count)];
                var dueMs = order % 2 == 0
                    ? _random.NextInt64(trouble.FromMs, trouble.ToMs)
                    : _random.NextInt64(MinuteMs, (Days - 1) * DayMs);
                Due.Add(($"order/{1000 + order}/cancel", dueMs / 1000 * 1000));
            }
        }

        public JobWorld World { get; } = new();

        public List<(string Name, long DueMs)> Due { get; } = [];

        public List<(string Name, long DueMs)> Undone =>
            [.. Due.Except(_done.Select(static one => (one.Name, one.DueMs)))];

        private long NowMs => World.Clock.NowMs - JobWorld.StartMs;

        public async Task PassAsync()
        {
            // The test host's default zone is eight hours ahead of UTC.
            foreach (var (name, hour) in _nights)
                await CreateAsync(name, $"0 {(hour + 8) % 24} * * *");
            foreach (var (name, dueMs) in Due.TakeLast(Orders))
                await CreateAsync(name, $"{(JobWorld.StartMs + dueMs) / 1000}");

            while (NowMs < Days * DayMs)
            {
                if (_troubles.Find(trouble => trouble.IsOfXcron && trouble.Covers(NowMs + MinuteMs)) is { } outage)
                    await World.RestartAsync((int)((outage.ToMs - NowMs) / 1000));
                World.Clock.Advance(World.Tasks.Counters.Retrying > 0 ? 10_000 : MinuteMs / 2);
                await World.StepAsync();
            }

            var ids = _done.GroupBy(static one => (one.Name, one.DueMs), static one => one.RunId);
            Assert.That(ids, Has.All.Exactly(1).Items, "no work is done twice");
        }

        public void Dispose() => World.Dispose();

        private async Task CreateAsync(string name, string format) => await World.DoAsync(
            "createTask",
            $$"""{"name": "{{name}}", "format": "{{format}}", "callback": {"url": "http://shop.test/{{name}}"} }""");

        private HttpStatusCode Answer(JobWorld.Call call)
        {
            if (_troubles.Find(trouble => !trouble.IsOfXcron && trouble.Covers(NowMs)) is { } failing)
                return failing.Status;
            var dueMs = (long)(1000 * decimal.Parse(call.Time, CultureInfo.InvariantCulture)) - JobWorld.StartMs;
            _done.Add((call.Task, dueMs, call.RunId));
            return HttpStatusCode.OK;
        }
    }

    private sealed record Trouble(long FromMs, long ToMs, bool IsOfXcron, HttpStatusCode Status)
    {
        public bool Covers(long timeMs) => FromMs <= timeMs && timeMs < ToMs;
    }
}
