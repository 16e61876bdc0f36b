using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>
/// A person edits a task at random moments of a year. The model knows only what the service has received, what the
/// warnings have said, and the zones of .NET. XCRON_SEEDS sets the number of seeds.
/// </summary>
[Parallelizable(ParallelScope.All)]
internal sealed class EditedYearTests
{
    private const long DayMs = 86_400_000;

    private static readonly string[] Zones =
        ["UTC", "Asia/Shanghai", "Europe/Berlin", "America/New_York", "Pacific/Auckland"];

    public enum Rhythm
    {
        Daily,
        Weekly,
        Monthly,
    }

    [TestCase(Rhythm.Daily, false, Category = "Release")]
    [TestCase(Rhythm.Daily, true, Category = "Release")]
    [TestCase(Rhythm.Weekly, false)]
    [TestCase(Rhythm.Weekly, true, Category = "Release")]
    [TestCase(Rhythm.Monthly, false, Category = "Release")]
    [TestCase(Rhythm.Monthly, true)]
    [Category("Slow")]
    public async Task Each_period_has_exactly_one_run_or_a_warning_has_named_it(Rhythm rhythm, bool isInOrder)
    {
        var seeds = int.TryParse(Environment.GetEnvironmentVariable("XCRON_SEEDS"), out var asked) ? asked : 2;
        var excused = 0;
        for (var seed = 1; seed <= seeds; seed++)
        {
            using var year = new Year(rhythm, isInOrder, new Random(seed));
            await year.PassAsync();
            Assert.That(year.Wrongs(ref excused), Is.Empty, $"seed {seed}");
        }

        Assert.That(excused, Is.GreaterThan(0), "some edits did drop or double a run");
    }

    private sealed class Year(Rhythm rhythm, bool isInOrder, Random random) : IDisposable
    {
        private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };
        private readonly Dictionary<DateOnly, int> _runs = [];
        private readonly HashSet<DateOnly> _off = [];
        private readonly HashSet<DateOnly> _free = [];
        private readonly List<(DateOnly Day, string Edit, string Warnings)> _edits = [];
        private string _zone = Zones[random.Next(Zones.Length)];
        private int _day = random.Next(1, 7);
        private bool _hasCalendar;
        private int _seen;

        private DateOnly Today => DateOf(_world.Clock.NowMs);

        public async Task PassAsync()
        {
            await _world.DoAsync("setCalendar", Calendar());
            await _world.CreateAsync(
                "job", AnyHour(),
                $"\"timezone\":\"{_zone}\",\"done_within\":\"6h\",\"in_order\":{(isInOrder ? "true" : "false")}");
            while (_world.Clock.NowMs < JobWorld.StartMs + (365 * DayMs))
            {
                // Often the next edit comes on the same day.
                await PassUntilAsync(
                    _world.Clock.NowMs + random.NextInt64(random.Next(3) == 0 ? DayMs / 2 : 9 * DayMs));
                await EditAsync();
            }
        }

        public List<string> Wrongs(ref int excused)
        {
            List<string> wrongs = [];
            var days = Enumerable.Range(0, 300).Select(new DateOnly(2027, 2, 1).AddDays);
            foreach (var first in days.Select(PeriodOf).Distinct())
            {
                var runs = _runs.GetValueOrDefault(first);
                var name = first.ToString(
                    rhythm == Rhythm.Monthly ? "'in' yyyy-MM" : "yyyy-MM-dd", CultureInfo.InvariantCulture);
                var words = runs == 0 ? "has no run" : "runs a second time";
                if (runs == 1 || (runs == 0 && _free.Contains(first)))
                    continue;
                if (_edits.Exists(edit => Regex.IsMatch(edit.Warnings, $"{words} [a-z ]*{name}")))
                    excused++;
                else
                    wrongs.Add($"{name} has {runs} runs: {string.Join('\n', EditsAround(first))}");
            }

            return wrongs;
        }

        public void Dispose() => _world.Dispose();

        private IEnumerable<(DateOnly, string, string)> EditsAround(DateOnly first) =>
            _edits.Where(edit => PeriodOf(edit.Day.AddDays(-2)) <= first && first <= edit.Day.AddDays(2));

        private async Task EditAsync()
        {
            var kind = random.Next(rhythm == Rhythm.Daily ? 6 : 4);
            var (call, fields) = ("updateTask", new JsonObject { ["name"] = "job" });
            _day = kind == 2 ? random.Next(1, rhythm == Rhythm.Monthly ? 29 : 7) : _day;
            if (kind <= 2)
                fields["format"] = AnyHour();
            else if (kind == 3)
                fields["timezone"] = _zone = Zones[random.Next(Zones.Length)];
            else if (kind == 4)
                fields["calendar"] = (_hasCalendar = !_hasCalendar) ? "cn" : null;
            else
                (call, fields) = ("setCalendar", JsonNode.Parse(Calendar())!.AsObject());

            fields["dry_run"] = true;
            var planned = WarningsOf(await _world.DoAsync(call, fields.ToJsonString()));
            fields.Remove("dry_run");
            var warnings = WarningsOf(await _world.DoAsync(call, fields.ToJsonString()));
            Assert.That(warnings, Is.EqualTo(planned), "a dry run warns of the same");
            Assert.That(
                isInOrder && kind <= 1 ? warnings : "", Does.Not.Contain("has no run").And.Not.Contain("second time"),
                $"a new hour keeps each day: {Today} {fields}");
            _edits.Add(
                (Today, $"{DateTimeOffset.FromUnixTimeMilliseconds(_world.Clock.NowMs):u} "
                    + $"{fields.ToJsonString()}", warnings));
            NoteDays();
        }

        private async Task PassUntilAsync(long endMs)
        {
            while (_world.Clock.NowMs < endMs)
            {
                var next = (await _world.GetAsync("queryTask?name=job")).GetProperty("next_run_time").GetString()!;
                var stepMs = Math.Min(Math.Min(endMs, MsOf(next)) - _world.Clock.NowMs, DayMs / 2);
                await _world.RestartAsync((int)(Math.Max(stepMs, 0) / 1000));
                await _world.PassAsync(1);
                NoteDays();
            }
        }

        private void NoteDays()
        {
            for (; _seen < _world.Calls.Count; _seen++)
            {
                var period = PeriodOf(DateOf(MsOf(_world.Calls[_seen].Time)));
                _runs[period] = _runs.GetValueOrDefault(period) + 1;
            }

            if (_hasCalendar && _off.Contains(Today))
                _free.Add(Today);
            else
                _free.Remove(Today);
        }

        private string Calendar()
        {
            _off.RemoveWhere(day => day >= Today);
            _off.UnionWith(Enumerable.Range(0, 30).Where(_ => random.Next(4) == 0).Select(Today.AddDays));
            return $$"""
                {"name":"cn","weekdays":["mon","tue","wed","thu","fri","sat","sun"],
                 "off":[{{string.Join(',', _off.Select(static day => $"\"{day:O}\""))}}]}
                """;
        }

        private string AnyHour() => $"{random.Next(2) * 30} {random.Next(24)} "
            + rhythm switch { Rhythm.Daily => "* * *", Rhythm.Weekly => $"* * {_day}", _ => $"{_day} * *" };

        private DateOnly PeriodOf(DateOnly day) => rhythm switch
        {
            Rhythm.Daily => day,
            Rhythm.Weekly => day.AddDays(day.DayOfWeek == DayOfWeek.Sunday ? -6 : 1 - (int)day.DayOfWeek),
            _ => day.AddDays(1 - day.Day),
        };

        private DateOnly DateOf(long unixMs) =>
            NodaTime.Instant.FromUnixTimeMilliseconds(unixMs).InZone(NodaTime.DateTimeZoneProviders.Tzdb[_zone]).Date
                .ToDateOnly();

        private static long MsOf(string time) => (long)(decimal.Parse(time, CultureInfo.InvariantCulture) * 1000);

        private static string WarningsOf(JsonElement data) =>
            data.TryGetProperty("warnings", out var warnings) ? string.Join('\n', warnings.EnumerateArray()) : "";
    }
}
