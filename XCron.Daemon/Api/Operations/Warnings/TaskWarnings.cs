using XCron.Daemon.Definitions;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>Finds what is valid in a task, but may not mean what its author thinks.</summary>
internal static class TaskWarnings
{
    /// <summary>Every create runs each check, so a check must return at once for a task that it is not about.</summary>
    private static readonly Check[] Checks =
    [
        MisleadingFormat,
        BodyField.Warning,
        SilentJob,
        LongBackoff,
    ];

    /// <summary>Reuses the last decoded string, because many tasks in a row have the same schedule.</summary>
    private static readonly LastText Formats = new();

    /// <summary>A warning about an encoded definition, in whole sentences and without secrets, or null.</summary>
    private delegate Wording? Check(EncodedDefinition definition);

    public static Wording[] Of(EncodedDefinition definition)
    {
        Wording[] warnings = [];
        foreach (var check in Checks)
        {
            if (check(definition) is { } warning)
                warnings = [.. warnings, warning];
        }

        return warnings;
    }

    /// <summary>For apply, which accepts an end_at that leaves no run. Shows it in the zone of the task.</summary>
    /// <param name="task">As it will be.</param>
    public static Wording? OfEnd(TaskRecord task, long nowMs)
    {
        var spec = task.Definition.Spec;
        var lacksDueTime = task is { NextDueMs: 0, Definition: { After: null, IsManual: false } };
        var mayHaveUsedAllRuns = task.CountedRuns > 0;
        var hasEnded = spec.EndAtMs <= nowMs || (lacksDueTime && !mayHaveUsedAllRuns);
        if (spec.EndAtMs == 0 || !hasEnded)
            return null;
        return ZoneCatalog.TryFind(spec.Timezone, out var zone)
            ? ChangeWarnings.NoRunBeforeEnd(zone.ToLocal(spec.EndAtMs), spec.Timezone)
            : ChangeWarnings.NoRunBeforeEnd(Zone.Utc.ToLocal(spec.EndAtMs), "UTC");
    }

    private static Wording? MisleadingFormat(EncodedDefinition definition)
    {
        if (definition.Type != TaskType.Periodic)
            return null;
        var format = Formats.Of(definition.Utf8Format);
        return ScheduleParser.FindAmbiguity(format)?.Warning
            ?? LongStep.FindWarning(format)
            ?? LateDay.FindWarning(format);
    }

    /// <summary>
    /// Warns if a retry would wait at least as long as the usual time between runs. For example, a task runs every 60
    /// seconds, and its first retry would come after 90 seconds.
    /// </summary>
    private static Wording? LongBackoff(EncodedDefinition definition)
    {
        const long ShortestIntervalMs = 1000;
        if (definition.Type != TaskType.Periodic || definition.MinBackoffMs <= ShortestIntervalMs)
            return null;

        // A task that is sent at most once has no retries. In a task in order, the next run waits for the retry.
        if (definition.IsSentAtMostOnce || definition.IsInOrder)
            return null;
        if (ScheduleParser.Parse(definition.Format, "UTC", 0) is not ScheduleParse.Parsed parsed)
            return null;
        if (parsed.Schedule is not (CrontabSchedule or IntervalSchedule))
            return null;
        if (MedianGapMs(parsed.Schedule) is not { } usualMs || usualMs > definition.MinBackoffMs)
            return null;
        return ChangeWarnings.BackoffTooLong(SecondsField.Text(definition.MinBackoffMs), SecondsField.Text(usualMs));
    }

    /// <summary>The median of the times between the first runs of a schedule, or null if it has too few runs.</summary>
    private static long? MedianGapMs(ISchedule schedule)
    {
        const int SampledGaps = 9;
        Span<long> gapsMs = stackalloc long[SampledGaps];
        var timeMs = schedule.NextAfter(0);
        foreach (ref var gapMs in gapsMs)
        {
            var nextMs = schedule.NextAfter(timeMs);
            if (nextMs <= 0)
                return null;
            gapMs = nextMs - timeMs;
            timeMs = nextMs;
        }

        gapsMs.Sort();
        return gapsMs[SampledGaps / 2];
    }

    /// <summary>Warns of a long job in which a dead worker would be noticed only at the timeout.</summary>
    private static Wording? SilentJob(EncodedDefinition definition)
    {
        if (!definition.IsAsync)
            return null;
        var (timeoutMs, heartbeatMs) = definition.AsyncLimits;
        if (heartbeatMs == 0)
            return ChangeWarnings.SilentJob(ChangeWarnings.NoHeartbeat, timeoutMs / 1000m);
        if (heartbeatMs > timeoutMs)
            return ChangeWarnings.SilentJob(ChangeWarnings.HeartbeatTooLong, timeoutMs / 1000m);
        return null;
    }
}

/// <summary>The warnings of a call with many tasks. It keeps the first ones and counts the others.</summary>
internal sealed class WarningList
{
    private const int MaxWarnings = 100;

    private readonly List<Wording> _first = [];
    private long _others;

    /// <param name="source">Names the task in the request, such as "line 3".</param>
    public void Add(string source, IEnumerable<Wording> warnings) =>
        Add(warnings.Select(warning => FieldRefusals.At(source, warning)));

    public void Add(IEnumerable<Wording> warnings)
    {
        foreach (var warning in warnings)
        {
            if (_first.Count < MaxWarnings)
                _first.Add(warning);
            else
                _others++;
        }
    }

    public Wording[] ToArray() => _others == 0 ? [.. _first] : [.. _first, ChangeWarnings.NotShown(_others)];
}
