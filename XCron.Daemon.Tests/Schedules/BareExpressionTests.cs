using XCron.Daemon.Schedules;

namespace XCron.Daemon.Tests.Schedules;

internal sealed class BareExpressionTests
{
    [Test]
    public void More_expressions_than_are_remembered_each_keep_their_own_times()
    {
        const int SecondsPerHour = 3600;
        const long MidnightMs = 1_799_971_200_000;

        Parallel.For(0, 4 * SecondsPerHour, number =>
        {
            var second = number % SecondsPerHour;
            var parsed = (ScheduleParse.Parsed)ScheduleParser.Parse($"{second % 60} {second / 60} 1 * * *", "UTC", 0);
            var afterMs = parsed.Schedule.NextAfter(MidnightMs) - MidnightMs;
            Assert.That(afterMs, Is.EqualTo((SecondsPerHour + second) * 1000L));
        });
    }

    [Test]
    public void The_same_fields_keep_the_zone_of_each_task()
    {
        const string Fields = "0 0 9 ? * 2";

        foreach (var zone in (string[])["Asia/Tokyo", "Europe/Paris", "Asia/Tokyo"])
        {
            Assert.That(
                ScheduleParser.FindAmbiguity($"TZ={zone} {Fields}")!.Text.English, Does.Contain($"TZ={zone} "));
            Assert.That(ScheduleParser.FindAmbiguity(Fields)!.Text.English, Does.Not.Contain("TZ="));
            Assert.That(((ScheduleParse.Parsed)ScheduleParser.Parse(Fields, zone, 0)).Timezone, Is.EqualTo(zone));
        }
    }
}
