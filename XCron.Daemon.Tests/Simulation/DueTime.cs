using static XCron.Daemon.Tests.Simulation.WatchedTask;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>A time that some schedule and some calendar of a task make due.</summary>
internal sealed class DueTime(long ms)
{
    public long Ms => ms;

    /// <summary>False if it is so near to an edit of the schedule that the clocks decide whether it is due.</summary>
    public bool IsInSchedule { get; private set; }

    /// <summary>The numbers of the calendars by which it is due.</summary>
    public HashSet<int> Calendars { get; } = [];

    /// <summary>While it is certainly due: from a calendar that gives it back, until one that takes it away.</summary>
    public (long FromMs, long UntilMs) Sure { get; private set; }

    /// <summary>When it first had a run of any kind, or a row.</summary>
    public long ShownMs { get; set; } = long.MaxValue;

    /// <summary>When the schedule gave it a run or a row. From then on, no calendar takes it away.</summary>
    public long UsedMs { get; set; } = long.MaxValue;

    /// <summary>Asks the naive cron for each schedule that the task has had, with each of its calendars.</summary>
    public static SortedDictionary<long, DueTime> AllOf(WatchedTask task, History history, ExpectedTimes expected)
    {
        SortedDictionary<long, DueTime> times = [];
        HashSet<long> kept = [];
        var calendars = task.Calendars.Select(static step => step.Command.SetCalendar).DefaultIfEmpty().ToList();
        var edits = task.Edits
            .Where((edit, index) => index == 0 || edit.Definition.Format != task.Edits[index - 1].Definition.Format);
        foreach (var (edit, next) in edits.Zip(edits.Skip(1).Append(null)))
        {
            var schedule = new ExpectedSchedule(edit.Definition, expected, edit.NextDueMs);
            var byCalendar = calendars.ConvertAll(schedule.By);
            var dueTimes =
                from calendar in byCalendar.Index()
                from time in calendar.Item
                group (time.DueMs, Calendar: calendar.Index) by time.PlainMs into plain
                let first = task.CalendarAt(plain.Min(static one => one.DueMs) - MarginMs).Number
                from same in plain.GroupBy(static one => one.DueMs, static one => one.Calendar)
                select (TimeMs: same.Key, Calendars: same.ToList(), First: first);

            // The calendars count from the first one that could have made the run start.
            foreach (var (timeMs, numbers, first) in dueTimes)
            {
                var isOutside = (timeMs <= edit.EarliestMs && !schedule.Moves) || timeMs > next?.LatestMs;
                var isKept = isOutside && IsKeptForItsDay(edit, timeMs);
                if (((isOutside && !isKept) || numbers[^1] < first) && !history.IsWrongTime(timeMs))
                    continue;
                if (isKept)
                    kept.Add(timeMs);
                var time = times[timeMs] = times.GetValueOrDefault(timeMs) ?? new(timeMs);
                time.Calendars.UnionWith(numbers);
                if (timeMs <= edit.LatestMs || timeMs > next?.EarliestMs)
                    continue;

                // A day keeps its number of runs. If it has had two, the first two of the new hours get none.
                var isOnDayOfEdit = timeMs < edit.NextDueMs && DayOf(edit, timeMs) == DayOf(edit, edit.AtMs);
                if (isOnDayOfEdit
                    && dueTimes.Count(one => one.TimeMs <= timeMs && DayOf(edit, one.TimeMs) == DayOf(edit, timeMs))
                    <= times.Values.Count(one => (one.IsInSchedule || kept.Contains(one.Ms))
                        && one.Ms <= edit.AtMs && DayOf(edit, one.Ms) == DayOf(edit, timeMs)))
                    continue;

                // A day that was off comes back if the schedule has neither changed nor had a later time.
                time.IsInSchedule = true;
                var since = numbers.Find(number => number >= first);
                var fromMs = since > first ? task.Calendars[since].AtMs : 0;
                if (since < first || (since > first && (schedule.Moves || fromMs + MarginMs > next?.EarliestMs
                    || byCalendar[first..since].Any(all => all.Exists(one => IsIn(one.DueMs, timeMs, fromMs))))))
                    continue;

                // A finished task stays until its last possible time. After that, no calendar brings a day back.
                if (fromMs > task.GoneMs && (timeMs <= task.GoneMs + MarginMs || history.IsWrongTime(timeMs)))
                    continue;
                var other = Enumerable.Range(since, calendars.Count - since).Except(numbers).FirstOrDefault(-1);
                var untilMs = other < 0 ? long.MaxValue : task.Calendars[other].AtMs;
                time.Sure = (fromMs, Math.Max(time.Sure.UntilMs, untilMs));
            }
        }

        return times;

        // With done_within, a day keeps its number of runs also if new hours have passed. They are due at once, or one
        // of them stays at its old hour.
        bool IsKeptForItsDay(Edit own, long timeMs) => edits.Skip(1).Any(edit =>
            edit.Definition.DoneWithinMs != 0 && DayOf(edit, timeMs) == DayOf(edit, edit.AtMs) && (edit == own
                ? edit.NextDueMs != 0 && edit.NextDueMs <= timeMs && timeMs <= edit.AtMs
                : edit.AtMs > own.AtMs && edit.NextDueMs == timeMs));

        static DateTime DayOf(Edit edit, long timeMs) => TimeZoneInfo.ConvertTimeBySystemTimeZoneId(
            DateTimeOffset.FromUnixTimeMilliseconds(timeMs), edit.Definition.Timezone).Date;

        static bool IsIn(long timeMs, long firstMs, long lastMs) => firstMs <= timeMs && timeMs <= lastMs + MarginMs;
    }

    public bool IsSure(long fromMs, long toMs) => Sure.FromMs <= fromMs && toMs < Sure.UntilMs;

    public static string Show(long timeMs) =>
        $"{timeMs} ({DateTimeOffset.FromUnixTimeMilliseconds(timeMs):MM-dd HH:mm:ss})";
}
