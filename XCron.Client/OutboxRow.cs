using System.Globalization;
using System.Text.Json;

namespace XCron.Client;

/// <summary>A row of the outbox. docs/internals/outbox.md has its states.</summary>
/// <param name="Id">Its place in the order.</param>
/// <param name="Name">The name of its task.</param>
/// <param name="Task">The body of createTask, or null for a delete.</param>
/// <param name="Error">Why xcron has refused it before, if it has.</param>
/// <param name="CreatedMs">When it was inserted.</param>
internal sealed record OutboxRow(long Id, string Name, string? Task, string? Error, long CreatedMs)
{
    /// <summary>The beginning of the error of a row that is not sent again.</summary>
    public const string GivenUp = "given up: ";

    /// <summary>The beginning of the name of a row with which a relay tests itself. No task has such a name.</summary>
    public const string Proof = "~check/";

    /// <summary>The first field of a task that has only a path. It says whose path that is.</summary>
    public const string Application = "application";

    /// <summary>For a claimed row: whether a later row deletes its task.</summary>
    public bool IsDeletedLater { get; init; }

    /// <summary>For a claimed row: the task and the time of the next row with this name, if that is a create.</summary>
    public OutboxRow? Next { get; init; }

    public bool IsGivenUp => Error?.StartsWith(GivenUp, StringComparison.Ordinal) == true;

    public bool IsProof => Name.StartsWith(Proof, StringComparison.Ordinal);

    /// <summary>The milliseconds of Unix seconds, or null for another text.</summary>
    public static long? TimeOf(string? text) =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
            ? (long)Math.Round(seconds * 1000)
            : null;

    /// <summary>The seconds of a delay such as "+20s", or null for another text.</summary>
    public static long? DelayOf(string? format) => format is ['+', .. var digits, 's']
        && long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) ? seconds : null;

    /// <summary>The due time of a one-time task of this row. A delay counts from the second after the insert.</summary>
    public long? DueMsOf(string? format) =>
        DelayOf(format) is { } seconds ? (((CreatedMs + 999) / 1000) + seconds) * 1000 : TimeOf(format);

    /// <summary>Whether a direct call in place of this row would have replaced a task before it was due.</summary>
    public bool ReplacesBefore(long dueMs) => CreatedMs < dueMs && FieldOf("if_exists") == "replace";

    /// <summary>Returns why the row forbids a callback of its task with this scheduled time, or null.</summary>
    public string? FindObjection(long scheduledMs)
    {
        if (Task is null)
            return "the outbox has a delete of this task";

        // A callback with the row's own time can come from the row, which is removed only after it was sent.
        var isMoved = Error is null && ReplacesBefore(scheduledMs)
            && DueMsOf(FieldOf("format")) is { } dueMs && dueMs != scheduledMs;
        return isMoved ? "the outbox has a new time for this task" : null;
    }

    private string? FieldOf(string name)
    {
        try
        {
            return Task is null ? null : JsonElement.Parse(Task).Find(name)?.ToString();
        }
        catch (JsonException)
        {
            // The row gets its error when it is sent.
            return null;
        }
    }
}
