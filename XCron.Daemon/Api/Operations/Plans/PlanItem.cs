using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Plans;

/// <summary>A task, or one of its scheduled times, as a dry run has seen it.</summary>
/// <param name="Fingerprint">An edit, a pause and a resume change it. A run does not.</param>
internal readonly record struct PlanItem(TaskId Task, long Fingerprint)
{
    /// <summary>The <see cref="Attempt"/> of an open run, which stays the same run through further attempts.</summary>
    public const int Open = -1;

    // The lowest bits of a fingerprint stand for the due time of a one-time task, and are 0 if there is none. An update
    // can move that time and leave the definition as it is.
    private const int TimeBits = 20;
    private const long TimeMask = (1L << TimeBits) - 1;

    private const uint HeadersTag = (TaskDefinition.HeadersFieldNumber << 3) | WireTag.Bytes;

    /// <summary>The scheduled time, or 0 for the task as a whole.</summary>
    public long TimeMs { get; init; }

    /// <summary>Of the run of that time, or 0 if it had none.</summary>
    public long Sequence { get; init; }

    /// <summary>The last attempt of that run. A retry keeps the sequence, so only this shows it.</summary>
    public int Attempt { get; init; }

    /// <summary>How many warnings the dry run has given about it.</summary>
    public int Warnings { get; init; }

    /// <summary>
    /// The role operate must not be able to test guesses at the value of a header. So only the actions that need the
    /// role write notice an edit of headers.
    /// </summary>
    public static PlanItem Of(TaskRecord task, PlanAction action)
    {
        var definition = task.DefinitionBytes;
        var hash = StoredCalendar.HashOf(
            action is PlanAction.Delete or PlanAction.Run ? definition : WithoutHeaders(definition));
        var pausedBit = task.Phase == TaskPhase.Paused ? 1 : 0;

        // A second pause changes only the end of the first.
        var pauseMs = task.Pause is { } pause ? pause.TimeMs + pause.UntilMs : 0;
        var content = hash ^ pausedBit ^ (pauseMs << 1);
        var isWaitingOnce = task.NextDueMs != 0 && task.Definition.Type == TaskType.OneShot;

        // The 1 keeps the bits of a due time from being 0.
        var time = isWaitingOnce ? 1 + (task.NextDueMs % TimeMask) : 0;
        return new(task.Id, (content << TimeBits) | time);
    }

    public PlanItem At(long timeMs, RunView? run, int warnings) => this with
    {
        TimeMs = timeMs,
        Sequence = run?.Sequence ?? 0,
        Attempt = run is { IsOpen: true } ? Open : run?.Attempt ?? 0,
        Warnings = warnings,
    };

    /// <summary>
    /// Whether nobody has edited the task. A one-time task that has fired since has lost its due time, so it also
    /// matches the fingerprint without the bits of that time.
    /// </summary>
    public bool Describes(TaskRecord task, PlanAction action)
    {
        var current = Of(task, action).Fingerprint;
        return current == Fingerprint || current == (Fingerprint & ~TimeMask);
    }

    public bool Means(TimeView time) => Covers(At(time.ScheduledMs, time.Latest, warnings: 0));

    /// <summary>Whether a later look has found the same run, with no further warning.</summary>
    public bool Covers(PlanItem later) =>
        later.TimeMs == TimeMs
        && later.Sequence == Sequence
        && (Attempt == Open || later.Attempt == Attempt)
        && later.Warnings <= Warnings;

    private static ReadOnlySpan<byte> WithoutHeaders(ReadOnlySpan<byte> definition)
    {
        var reader = new WireReader(definition);
        while (!reader.AtEnd)
        {
            var before = definition[..^reader.Rest.Length];
            var tag = reader.ReadTag();
            reader.Skip(tag);
            if (tag != HeadersTag)
                continue;

            while (reader.TryReadTag(HeadersTag))
                reader.Skip(HeadersTag);
            return (byte[])[.. before, .. reader.Rest];
        }

        return definition;
    }
}
