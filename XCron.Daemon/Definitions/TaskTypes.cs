using System.Buffers;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>Tells the type of a task from its name or its format, and explains a format that fits no type.</summary>
internal static class TaskTypes
{
    /// <summary>What a request can give in place of the numbers 1 and 2.</summary>
    public static readonly string[] Words = ["periodic", "once"];

    /// <summary>No time has these, so most schedules are known without the slow parser of dates.</summary>
    private static readonly SearchValues<byte> OnlyInSchedules = SearchValues.Create("@*?"u8);

    /// <summary>A date can have these too, as in "GMT+0800 (China Standard Time)".</summary>
    private static readonly SearchValues<byte> MostlyInSchedules = SearchValues.Create("(=;"u8);

    /// <summary>The type that "once" or "periodic" stands for, in any case. Null for other texts.</summary>
    public static TaskType? OfWord(ReadOnlySpan<byte> word)
    {
        if (Ascii.EqualsIgnoreCase(word, "once"u8))
            return TaskType.OneShot;
        return Ascii.EqualsIgnoreCase(word, "periodic"u8) ? TaskType.Periodic : null;
    }

    /// <summary>
    /// A faulty format gets the type that it resembles, so that its error fits. Null if it resembles neither.
    /// </summary>
    public static TaskType? OfFormat(ReadOnlySpan<byte> format)
    {
        const int MinSpacesOfCron = 4;
        if (format.ContainsAny(OnlyInSchedules))
            return TaskType.Periodic;
        var time = TimeParser.Parse(format, nowMs: 0);
        if (time.Form != TimeForm.None || time.Problem is not null || time.ZoneError is not null)
            return TaskType.OneShot;
        if (OneShotTime.IsTimestamp(format))
            return TaskType.OneShot;

        // A cron expression can have only numbers, such as "0 1 1 1 1".
        var isLikeCron = format.TrimStart((byte)' ') is [>= (byte)'0' and <= (byte)'9', ..]
            && format.Count((byte)' ') + format.Count((byte)'\t') >= MinSpacesOfCron && !format.Contains((byte)':');
        return isLikeCron || format.ContainsAny(MostlyInSchedules) ? TaskType.Periodic : null;
    }

    /// <summary>
    /// Decides the type of a task that was just read. Only <see cref="TaskJson"/> calls this, so that nobody else sees
    /// a task before it has its type. The type does not count as given, so that a warning can tell who has chosen it.
    /// </summary>
    public static void Infer(ref TaskDraft task)
    {
        var format = task.Bytes(TaskFields.Format);

        // A timestamp runs once even with type 1, because a widely used load test sends this.
        if (OneShotTime.IsTimestamp(format))
        {
            task.Set(TaskFields.Type, (long)TaskType.OneShot);
            if (OneShotTime.Rewritten(format) is { } rewritten)
                task.Set(TaskFields.Format, rewritten);
        }
        else if (task.Type == TaskType.Unspecified && OfFormat(format) is { } type)
        {
            task.Set(TaskFields.Type, (long)type);
        }
    }

    /// <summary>Refuses a task whose format is missing, or has given it no type. Returns the error, or null.</summary>
    public static ApiError? Check(in TaskDraft task)
    {
        if (!task.Has(TaskFields.Format))
            return TaskFields.Format.Missing();
        return task.Type == TaskType.Unspecified ? RefuseNeither(task.Text(TaskFields.Format)) : null;
    }

    /// <summary>Whether a create has no type and a format such as "24h", which looks like an interval.</summary>
    public static bool IsBareDelay(in TaskDraft task) =>
        !task.Has(TaskFields.Type) && task.Bytes(TaskFields.Format) is [>= (byte)'0' and <= (byte)'9', ..] format
        && DurationParser.TryParse(format, out _);

    /// <summary>Gives a periodic task's error a better text if its format is plain words, or one time.</summary>
    public static ApiError ExplainSchedule(ApiError error, string format)
    {
        if (error.Code != ApiCode.BadExpression)
            return error;
        var form = TimeParser.Parse(Encoding.UTF8.GetBytes(format), nowMs: 0).Form;
        var isBareInterval = form == TimeForm.Delay && format is [>= '1' and <= '9', ..];
        var meant = isBareInterval ? $"@every {format}" : FormatSuggestions.Meant(format);
        var isOneTime = meant is ['+', ..] || (meant is null && form is not (TimeForm.None or TimeForm.Unix));
        if (isOneTime)
            return error with { Text = GuessRefusals.OneTimeAsSchedule(Shown.Text(format)) };
        return meant is null ? error : error with { Text = GuessRefusals.MeantFormat(Shown.Text(format), meant) };
    }

    private static ApiError RefuseNeither(string format) => new(
        ApiCode.BadExpression,
        FormatSuggestions.Meant(format) is { } meant
            ? GuessRefusals.MeantFormat(Shown.Text(format), meant)
            : GuessRefusals.NeitherFormat(Shown.Text(format)));
}
