using System.Globalization;
using XCron.Daemon.Tests.Api;

namespace XCron.Daemon.Tests.Definitions;

/// <summary>Dates and times as the format of a one-time task. It is 2027-01-15T08:00:00.250Z.</summary>
internal sealed class OneShotTimeTests
{
    private ApiHost _host = null!;

    [SetUp]
    public void SetUp() => _host = new RunningHost().Host;

    [TestCase("2027-12-24T08:00:00+08:00", null, "2027-12-24 00:00:00.000")]
    [TestCase("2027-12-24T08:00-03:30", null, "2027-12-24 11:30:00.000")]
    [TestCase("2027-12-24T08:00:00.5Z", null, "2027-12-24 08:00:00.500")]
    [TestCase("2027-12-24T08:00:00.123456789Z", null, "2027-12-24 08:00:00.124")]
    [TestCase("2027-01-15T07:59:55Z", null, "2027-01-15 07:59:55.000")]
    [TestCase("2027-12-24T08:00:00.25", "Asia/Shanghai", "2027-12-24 00:00:00.250")]
    [TestCase("2027-03-28T02:30:00", "Europe/Berlin", "2027-03-28 01:00:00.000")] // skipped
    [TestCase("2027-10-31T02:30:00", "Europe/Berlin", "2027-10-31 00:30:00.000")] // repeated
    public async Task A_date_and_time_is_due_at_that_moment(string format, string? timezone, string utc)
    {
        await CreateAsync(format, timezone);

        Assert.That(await ReadAsync(), Is.EqualTo((utc, timezone)));
        Assert.That((await CreateAsync(format, timezone)).Data.GetProperty("existing").GetBoolean(), Is.True);
    }

    [TestCase("2027-12-24T08:00:00", null, 1001, "has no offset")]
    [TestCase("2027-12-24", "UTC", 1001, "a date and time such as")]
    [TestCase("2027-02-30T08:00:00Z", null, 1001, "a date and time such as")]
    [TestCase("9999-12-31T23:59:59.9999999", "UTC", 1001, "2286")]
    [TestCase("0001-01-01T00:00:00", "UTC", 1002, "years ago")]
    [TestCase("2027-01-15T07:59:54Z", null, 1002, "6 seconds ago")]
    [TestCase("2027-12-24T08:00:00", "Shanghai", 1011, "perhaps Asia/Shanghai")]
    [TestCase("2027-12-24T08:00:00Z", "Asia/Shanghai", 1000, "timezone is given")]
    public async Task A_time_that_is_unclear_or_impossible_is_refused(
        string format, string? timezone, int code, string inMessage)
    {
        var answer = await CreateAsync(format, timezone);

        Assert.That(answer.Code, Is.EqualTo(code));
        Assert.That(answer.Message, Does.Contain(inMessage));
    }

    [TestCase(""" "deadline":60 """, "2027-12-24 00:00:00.000", "Asia/Shanghai")]
    [TestCase(""" "format":"2027-12-24T09:00" """, "2027-12-24 01:00:00.000", "Asia/Shanghai")]
    [TestCase(""" "timezone":"Europe/Berlin" """, "2027-12-24 07:00:00.000", "Europe/Berlin")]
    [TestCase(""" "format":"2027-12-24T09:00Z" """, "2027-12-24 09:00:00.000", null)]
    [TestCase(""" "format":"+1h" """, "2027-01-15 09:00:00.250", null)]
    public async Task An_update_keeps_the_zone_as_long_as_the_format_needs_it(string change, string utc, string? zone)
    {
        await CreateAsync("2027-12-24T08:00", "Asia/Shanghai");

        var answer = await _host.PostAsync("/xcron/updateTask", $$"""{"name":"t",{{change}}}""");

        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(await ReadAsync(), Is.EqualTo((utc, zone)));
    }

    private async Task<ApiAnswer> CreateAsync(string format, string? timezone)
    {
        var zone = timezone is null ? "" : $",\"timezone\":\"{timezone}\"";
        return await _host.PostAsync(
            "/xcron/createTask",
            $$"""{"type":2,"name":"t","callback":{"url":"http://a.test"},"format":"{{format}}"{{zone}}}""");
    }

    private async Task<(string Utc, string? Timezone)> ReadAsync()
    {
        var task = (await _host.GetAsync("/xcron/queryTask?name=t")).Data;
        var seconds = decimal.Parse(task.GetProperty("next_run_time").GetString()!, CultureInfo.InvariantCulture);
        var due = DateTimeOffset.FromUnixTimeMilliseconds((long)(seconds * 1000));
        return (
            due.ToString("yyyy-MM-dd HH:mm:ss.fff", CultureInfo.InvariantCulture),
            task.TryGetProperty("timezone", out var zone) ? zone.GetString() : null);
    }
}
