using System.Globalization;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>An element of task_ids: an id, or "id:fingerprint" for a task as a dry run has seen it.</summary>
/// <param name="Id">The task.</param>
/// <param name="Fingerprint">Changes with an edit, a pause and a resume, but not with a run. Null for any.</param>
internal readonly record struct ListedTask(TaskId Id, long? Fingerprint)
{
    // The lowest bits stand for the time of a one-time task. An update can move it and leave the definition as it is.
    private const int TimeBits = 20;
    private const long TimeMask = (1L << TimeBits) - 1;

    /// <summary>The runs that the dry run of a repair has shown. Null for any.</summary>
    public ShownRuns? Runs { get; init; }

    public static ListedTask Of(TaskRecord task)
    {
        var content = StoredCalendar.HashOf(task.Definition.Bytes) ^ (task.Phase == TaskPhase.Paused ? 1 : 0)
            ^ ((task.Pause?.TimeMs ?? 0) << 1);
        var isWaitingOnce = task.NextDueMs != 0 && task.Definition.Type == TaskType.OneShot;
        return new(task.Id, (content << TimeBits) | (isWaitingOnce ? 1 + (task.NextDueMs % TimeMask) : 0));
    }

    /// <summary>Returns null if the text has neither form.</summary>
    public static ListedTask? Parse(string text)
    {
        var parts = text.Split(':');
        if (!long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out var id) || id == 0)
            return null;

        return Array.ConvertAll(parts[1..], NumberOf) switch
        {
            [] => new(new TaskId(id), null),
            [{ } fingerprint] => new(new TaskId(id), fingerprint),
            [{ } fingerprint, { } untilMs, { } open] => new(new TaskId(id), fingerprint) { Runs = new(untilMs, open) },
            _ => null,
        };

        static long? NumberOf(string digits) =>
            long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)
                ? number
                : null;
    }

    /// <summary>Whether nobody has edited the task. A one-time task that has fired has no time to compare.</summary>
    public bool Describes(TaskRecord task) => Fingerprint is not { } listed
        || (Of(task).Fingerprint is var now && (now == listed || now == (listed & ~TimeMask)));

    public override string ToString() => Fingerprint is not { } fingerprint ? Id.ToString()
        : Runs is var (untilMs, open) ? $"{Id}:{fingerprint:x}:{untilMs:x}:{open:x}"
        : $"{Id}:{fingerprint:x}";
}

/// <summary>Which runs of a task a person has seen. A run that fails later, or fails again, is not among them.
/// </summary>
/// <param name="UntilMs">The latest scheduled time or end of those that were not open.</param>
/// <param name="OpenSequence">The highest number of those that were open, or 0.</param>
internal readonly record struct ShownRuns(long UntilMs, long OpenSequence)
{
    public static ShownRuns Of(List<TimeAccount> times) => new(
        times.Where(static time => time.Latest is not { IsOpen: true }).Select(LastChangeMs).DefaultIfEmpty().Max(),
        times.Max(static time => time.Latest?.Open?.Sequence) ?? 0);

    public bool Include(TimeAccount time) => time.Latest?.Open is { } open
        ? open.Sequence <= OpenSequence
        : time.Latest?.Sequence == OpenSequence || LastChangeMs(time) <= UntilMs;

    private static long LastChangeMs(TimeAccount time) => Math.Max(time.ScheduledMs, time.Result?.EndMs ?? 0);
}
