using System.Globalization;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The public id of a run: the id of its task, a hyphen, and the run's number (sequence). The id is unique, and is the
/// same for all attempts.
/// </summary>
internal static class RunId
{
    // Two numbers of up to 19 digits, and the hyphen.
    private const int MaxLength = 39;

    /// <summary>Whether a text has the format of a run id.</summary>
    public static bool IsValid(string text) => Parse(text) is not null;

    /// <summary>Returns null if the text does not have the format of a run id.</summary>
    public static (TaskId Task, long Sequence)? Parse(string text) =>
        text.Split('-') is [var left, var right] && IsNumber(left, out var task) && IsNumber(right, out var sequence)
            ? (new TaskId(task), sequence)
            : null;

    public static string Format(TaskId task, long runSequence) =>
        string.Create(CultureInfo.InvariantCulture, stackalloc char[MaxLength], $"{task.Value}-{runSequence}");

    private static bool IsNumber(string text, out long number) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number) && number > 0;
}
