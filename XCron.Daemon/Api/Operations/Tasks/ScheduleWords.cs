using System.Globalization;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>Describes in words when a task runs.</summary>
internal static class ScheduleWords
{
    public static string Of(TaskRecord record, TaskDefinition definition, Language language)
    {
        if (definition.Type == TaskType.Periodic)
        {
            var startMs = definition.StartAtMs != 0 ? definition.StartAtMs : record.NextDueMs;
            return ScheduleParser.Parse(definition.Format, definition.Timezone, startMs) switch
            {
                // The words do not depend on the days of the calendar.
                ScheduleParse.Parsed parsed when record.Definition.Calendar is { } spec =>
                    spec.RuleBy(CalendarSpec.EveryDay).Apply(parsed).Describe(language),
                ScheduleParse.Parsed { Schedule: IntervalSchedule interval } parsed when definition.StartAtMs != 0 =>
                    interval.DescribeFromStart(language, parsed.Zone, record.CreateTimeMs),
                ScheduleParse.Parsed parsed => parsed.Schedule.Describe(language),
                _ => definition.Format,
            };
        }

        // If the format is a delay, the actual time is in the record or in its run.
        var dueMs = record.NextDueMs != 0 ? record.NextDueMs : record.Run?.ScheduledMs ?? record.LastRun?.ScheduledMs;
        var time = DateTimeOffset.FromUnixTimeMilliseconds(dueMs ?? record.CreateTimeMs)
            .ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
        return language == Language.Chinese ? $"仅一次：{time}（UTC）" : $"Once, at {time} UTC.";
    }
}
