using System.Text;
using XCron.Daemon.Contract.Times;

namespace XCron.Daemon.Tests.Contract.Times;

/// <summary>It is 2030-12-23T23:30:00Z.</summary>
internal sealed class TimeParserTests
{
    /// <summary>2030-12-24T00:00:00Z, which is 08:00 in Shanghai.</summary>
    public const long MeantMs = 1_924_300_800_000;

    public const long NowMs = MeantMs - 1_800_000;

    /// <summary>Each means <see cref="MeantMs"/>.</summary>
    public static readonly string[] Forms =
    [
        "1924300800", "1924300800.000", "1924300800.000000000", "1.9243008E9", " 1924300800\n",

        // ISO 8601, and how people vary it.
        "2030-12-24T00:00:00Z", "2030-12-24t00:00z", "2030-12-24 08:00:00+08:00", "2030-12-24 08:00:00 +08:00",
        "2030-12-24 08:00 +08", "2030-12-24 08:00 UTC+8", "2030-12-24 00:00:00 UTC", "2030-12-23T20:30:00,0-03:30",
        "2030-12-24 08:00:00 Asia/Shanghai", "2030-12-24T08:00[Asia/Shanghai]",
        "2030-12-23 21:00 America/Argentina/Buenos_Aires",

        // Java.
        "2030-12-24T08:00+08:00[Asia/Shanghai]", "2030-12-24T00:00Z[UTC]", "2030-12-24T00:00Z[Asia/Shanghai]",
        "2030-12-24T08:00+08:00[GMT+08:00]", "2030-12-24T00:00:00.000+0000", "Tue Dec 24 00:00:00 UTC 2030",
        "Tue Dec 24 08:00:00 GMT+08:00 2030", "PT30M", "PT0.5H", "P0DT0H30M",

        // Go.
        "2030-12-24 08:00:00 +0800 CST", "2030-12-24 00:00:00 +0000 UTC m=+1800.000012345",
        "2030-12-24 08:00:00 +0800 +08", "30m0s", "0.5h", "1800000ms",

        // JavaScript.
        "2030-12-24T00:00:00.000Z", "Tue, 24 Dec 2030 00:00:00 GMT",
        "Tue Dec 24 2030 08:00:00 GMT+0800 (China Standard Time)",
        "Tue Dec 24 2030 08:00:00 GMT+0800 (中国标准时间)",

        // .NET, in several cultures.
        "2030-12-24T08:00:00.0000000+08:00", "12/24/2030 08:00:00 +08:00", "12/24/2030 8:00:00\u202FAM +08:00",
        "12/24/2030 12:00:00 AM +00:00", "12/23/2030 7:00:00 PM -05:00", "24/12/2030 00:00:00 +00:00",
        "2030/12/24 8:00:00 +08:00", "24.12.2030 01:00:00 +01:00",

        "+30m", "+29m60s", "+PT1800S",
    ];

    [TestCaseSource(nameof(Forms))]
    public void Every_form_is_the_same_moment(string text) => Assert.That(Read(text), Is.EqualTo($"{MeantMs}"));

    [TestCase("1924300800.344", 344)]
    [TestCase("1924300800.3449999", 344)]
    [TestCase("2030-12-24 00:00:00.344999+00:00", 344)]
    [TestCase("-1h", -5_400_000)]
    [TestCase("-PT1H", -5_400_000)]
    [TestCase("P1W", 603_000_000)]
    [TestCase("+1w1d", 689_400_000)]
    public void A_time_is_rounded_down_to_milliseconds(string text, long laterMs) =>
        Assert.That(Read(text), Is.EqualTo($"{MeantMs + laterMs}"));

    [Test]
    public void An_offset_chooses_one_of_two_equal_times_of_a_zone() => Assert.That(
        (Read("2030-10-27T02:30+02:00[Europe/Berlin]"), Read("2030-10-27T02:30+01:00[Europe/Berlin]")),
        Is.EqualTo((Read("2030-10-27T00:30Z"), Read("2030-10-27T01:30Z"))));

    [TestCase("1924300800344", "looks like milliseconds; must be seconds, so send \"1924300800.344\"")]
    [TestCase("1924300800344123", "looks like microseconds")]
    [TestCase("1924300800344123456", "looks like nanoseconds")]
    [TestCase("2030-12-24 08:00:00", "has no offset")]
    [TestCase("2030-12-24", "has no time of day")]
    [TestCase("Tue Dec 24 08:00:00 CST 2030", "has CST as its zone, and that can mean several")]
    [TestCase("03/04/2030 08:00:00 +08:00", "could have the day or the month first")]
    [TestCase("2030-12-24T08:00+09:00[Asia/Shanghai]", "has an offset that Asia/Shanghai does not have")]
    [TestCase("2030-12-24T08:00[Asia/Shanghi]", "Asia/Shanghi")]
    [TestCase("2030-02-30T08:00Z", "does not exist")]
    [TestCase("2030-12-24T24:00Z", "does not exist")]
    [TestCase("12/24/2030 13:00 PM +00:00", "does not exist")]
    [TestCase("2030-12-24T08:00+15:00", "impossible offset")]
    [TestCase("0001-01-01T00:00:00Z", "is out of range")]
    [TestCase("P1M", "counts months or years")]
    [TestCase("00:30:00", "could be a time of day or a delay")]
    [TestCase("1 day, 0:30:00", "could be a time of day or a delay")]
    [TestCase("PT", "must be unix seconds")]
    [TestCase("30m1h", "must be unix seconds")]
    [TestCase("Dec 24 08:00:00 UTC", "must be unix seconds")]
    [TestCase("", "must be unix seconds")]
    public void What_is_ambiguous_or_impossible_is_refused_with_its_cause(string text, string cause) =>
        Assert.That(Read(text), Does.StartWith($"since is \"{text}\"").And.Contain(cause));

    /// <summary>The milliseconds, or the message.</summary>
    private static string Read(string text) =>
        TimeParser.Read("since", Encoding.UTF8.GetBytes(text), NowMs, null, out var unixMs)?.Message ?? $"{unixMs}";
}
