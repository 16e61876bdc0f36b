using System.Text.Json;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Api.Operations.Calendars;

/// <summary>The end of a calendar whose request has no through.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DefaultEndTests : IDisposable
{
    private const string ThisYear = """ "off": ["2027-05-01"] """;
    private const string BothYears = """ "off": ["2027-05-01"], "on": ["2028-02-05"] """;

    private readonly JobWorld _world = new();

    private string LastDate => $"{_world.Tasks.Calendars.Find("bank")!.LastDate:O}";

    public void Dispose() => _world.Dispose();

    [TestCase(ThisYear, "2027-12-31")]
    [TestCase(BothYears, "2028-12-31")]
    [TestCase(""" "off": [] """, "")]
    [TestCase(""" "off": ["2027-05-01"], "through": "2027-06-30" """, "2027-06-30")]
    [TestCase(""" "weekdays": [], "on": ["2027-05-01"] """, "2027-05-01")]
    public async Task A_new_calendar_ends_with_its_last_year_unless_its_runs_end_earlier(string fields, string end)
    {
        await SetAsync("setCalendar", fields);
        var repeated = await SetAsync("apply", fields);

        Assert.That((LastDate, repeated.GetProperty("unchanged").GetInt32()), Is.EqualTo((end, 1)));
    }

    [Test]
    public async Task The_dates_of_the_next_year_extend_it([Values("setCalendar", "apply")] string call)
    {
        await SetAsync(call, ThisYear);
        await SetAsync(call, BothYears);

        Assert.That(LastDate, Is.EqualTo("2028-12-31"));
    }

    [Test]
    public async Task A_stored_calendar_gets_no_end_until_it_changes([Values("setCalendar", "apply")] string call)
    {
        await _world.DoAsync("import", $$"""{"calendar": {"name": "bank", {{ThisYear}} } }""");

        await SetAsync(call, ThisYear);
        var unchanged = LastDate;
        await SetAsync(call, BothYears);

        Assert.That((unchanged, LastDate), Is.EqualTo(("", "2028-12-31")));
    }

    private Task<JsonElement> SetAsync(string call, string fields)
    {
        var calendar = $$"""{"name": "bank", {{fields}} }""";
        return _world.DoAsync(call, call == "apply" ? $$"""{"set": "pay", "calendars": [{{calendar}}]}""" : calendar);
    }
}
