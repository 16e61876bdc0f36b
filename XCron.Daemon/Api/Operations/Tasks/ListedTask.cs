using System.Globalization;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// An element of task_ids in changeTasks. A person can give a bare id. A dry run returns "id:fingerprint", so that the
/// real call can refuse a task that was edited since. The dry run of a repair appends its <see cref="ShownRuns"/>.
/// </summary>
/// <remarks>
/// The fingerprint is a hash of the task's definition and pause, with the due time of a one-time task. So an edit, a
/// pause and a resume change it, but a run does not count as a change. It is null for a bare id, which matches always.
/// </remarks>
internal readonly record struct ListedTask(TaskId Id, long? Fingerprint)
{
    // The lowest bits of a fingerprint stand for the due time of a one-time task, and are 0 if there is none. An update
    // can move that time and leave the definition as it is.
    private const int TimeBits = 20;
    private const long TimeMask = (1L << TimeBits) - 1;

    /// <summary>The runs that the dry run of a repair has shown. Null for any.</summary>
    public ShownRuns? Runs { get; init; }

    public static ListedTask Of(TaskRecord task)
    {
        var pausedBit = task.Phase == TaskPhase.Paused ? 1 : 0;
        var pauseMs = task.Pause?.TimeMs ?? 0;
        var content = StoredCalendar.HashOf(task.Definition.Bytes) ^ pausedBit ^ (pauseMs << 1);
        var isWaitingOnce = task.NextDueMs != 0 && task.Definition.Type == TaskType.OneShot;

        // The 1 keeps the bits of a due time from being 0.
        var time = isWaitingOnce ? 1 + (task.NextDueMs % TimeMask) : 0;
        return new(task.Id, (content << TimeBits) | time);
    }

    /// <summary>Returns null if the text has none of the three forms.</summary>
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

    /// <summary>
    /// Whether nobody has edited the task. A one-time task that has fired since has lost its due time, so it also
    /// matches the listed fingerprint without the bits of that time.
    /// </summary>
    public bool Describes(TaskRecord task)
    {
        if (Fingerprint is not { } listed)
            return true;
        var current = Of(task).Fingerprint;
        return current == listed || current == (listed & ~TimeMask);
    }

    public override string ToString()
    {
        if (Fingerprint is not { } fingerprint)
            return Id.ToString();
        return Runs is { } runs
            ? $"{Id}:{fingerprint:x}:{runs.UntilMs:x}:{runs.OpenSequence:x}"
            : $"{Id}:{fingerprint:x}";
    }
}

/// <summary>
/// Which runs of a task a dry run has shown to a person. A run that fails later, or fails again, is not among them.
/// </summary>
/// <param name="UntilMs">The latest scheduled time or end of the shown runs that were not open, or 0.</param>
/// <param name="OpenSequence">The highest number of the shown runs that were open, or 0.</param>
internal readonly record struct ShownRuns(long UntilMs, long OpenSequence)
{
    public static ShownRuns Of(List<TimeAccount> times) => new(
        times.Where(static time => time.Latest is not { IsOpen: true }).Select(LastChangeMs).DefaultIfEmpty().Max(),
        times.Max(static time => time.Latest?.Open?.Sequence) ?? 0);

    public bool Include(TimeAccount time)
    {
        if (time.Latest?.Open is { } open)
            return open.Sequence <= OpenSequence;

        // A run that was shown while it was open may have ended since, after UntilMs. The person has still seen it.
        var wasShownOpen = time.Latest?.Sequence == OpenSequence;
        return wasShownOpen || LastChangeMs(time) <= UntilMs;
    }

    private static long LastChangeMs(TimeAccount time) => Math.Max(time.ScheduledMs, time.Result?.EndMs ?? 0);
}
