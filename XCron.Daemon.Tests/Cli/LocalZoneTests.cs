using System.Globalization;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Cli;

/// <summary>The expected offsets are those that GNU date prints.</summary>
internal sealed class LocalZoneTests
{
    private const string ZoneFile = "/usr/share/zoneinfo/Europe/Berlin";

    [TestCase("CST-8", "+08:00", "+08:00")]
    [TestCase(":CST-8", "+08:00", "+08:00")]
    [TestCase("<+08>-8", "+08:00", "+08:00")]
    [TestCase("UTC+8", "-08:00", "-08:00")]
    [TestCase("IST-5:30", "+05:30", "+05:30")]
    [TestCase("EST5EDT,M3.2.0,M11.1.0", "-05:00", "-04:00")]
    [TestCase("EST5EDT", "-05:00", "-04:00")]
    [TestCase("CET-1CEST", "+01:00", "+02:00")]
    [TestCase("AEST-10AEDT,M10.1.0,M4.1.0/3", "+11:00", "+10:00")]
    [TestCase("AAA3BBB1,J60/0,300/-1", "-03:00", "-01:00")]
    [TestCase(":Asia/Shanghai", "+08:00", "+08:00")]
    [TestCase("", "+00:00", "+00:00")]
    [TestCase(ZoneFile, "+01:00", "+02:00")]
    [TestCase($":{ZoneFile}", "+01:00", "+02:00")]
    public void TZ_is_read_as_by_the_C_library(string tz, string inJanuary, string inJuly)
    {
        Assume.That(!tz.EndsWith(ZoneFile, StringComparison.Ordinal) || File.Exists(ZoneFile));
        var times = new LocalTimes(TimeProvider.System, tz, Assert.Fail);

        foreach (var (local, offset) in new[] { ("2030-01-15 08:00:00", inJanuary), ("2030-07-15 08:00:00", inJuly) })
        {
            var moment = new Moment(UnixMsOf($"{local} {offset}"));
            Assert.That(times.Find(UnixMsOf($"{local} Z")), Is.EqualTo(moment));
            Assert.That(times.WithOffset(moment), Is.EqualTo($"{local} {offset}"));
        }
    }

    [TestCase("2030-03-10 02:30", "2030-03-10 03:00 -04:00")]
    [TestCase("2030-11-03 01:30", "2030-11-03 01:30 -04:00")]
    public void A_time_that_the_clock_skips_or_repeats_is_the_due_time_of_a_schedule(string local, string expected) =>
        Assert.That(
            new LocalTimes(TimeProvider.System, "EST5EDT,M3.2.0,M11.1.0", Assert.Fail).Find(UnixMsOf($"{local} Z")),
            Is.EqualTo(new Moment(UnixMsOf(expected))));

    [TestCase("Asia/Shanghia")]
    [TestCase("CST")]
    [TestCase("+08:00")]
    [TestCase("UTC+0800")]
    [TestCase("CST-8:75")]
    [TestCase("EST5EDT,M3.2.0")]
    [TestCase("EST5EDT,J400,J0")]
    [TestCase("/no/such/zone")]
    public async Task A_TZ_without_a_meaning_is_refused_for_a_local_time_and_named_where_one_is_shown(string tz)
    {
        var shell = new FakeShell("ftp://none") { Variables = { ["TZ"] = tz } };
        List<string> warnings = [];

        var local = await shell.RunAsync("run", "a", "--at", "08:00");
        var withZone = await shell.RunAsync("run", "a", "--at", "2024-02-29 08:00 Asia/Shanghai");
        var shown = new LocalTimes(TimeProvider.System, tz, warnings.Add).WithOffset(new Moment(0));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(local.Exit, Is.EqualTo(2));
        Assert.That(local.Errors, Does.Contain($"--at is a local time, but TZ is \"{tz}\""));
        Assert.That(withZone.Errors, Does.StartWith("error: XCRON_URL has"), "it gets as far as the connection");
        Assert.That(shown, Is.EqualTo("1970-01-01 00:00:00 +00:00"));
        Assert.That(warnings, Has.One.EndWith("times are shown in UTC"));
    }

    private static long UnixMsOf(string time) =>
        DateTimeOffset.Parse(time, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();
}
