namespace XCron.Daemon.Schedules;

/// <summary>A valid cron expression as its author wrote it, for warnings that quote or change one field.</summary>
/// <param name="Words">All words, including a zone before the fields.</param>
/// <param name="First">The index of the first field.</param>
/// <param name="HasSeconds">Whether the first field has the seconds, and not the minutes.</param>
internal readonly record struct WrittenFields(string[] Words, int First, bool HasSeconds)
{
    public static WrittenFields Of(string expression)
    {
        var words = expression.Split(default(char[]), StringSplitOptions.RemoveEmptyEntries);
        var first = ScheduleParser.NamesTimezone(expression) ? 1 : 0;

        // AWS's cron(…) has a year, and no seconds.
        var isOfAws = expression.Contains("cron(", StringComparison.OrdinalIgnoreCase);
        return new(words, first, HasSeconds: words.Length - first > 5 && !isOfAws);
    }
}
