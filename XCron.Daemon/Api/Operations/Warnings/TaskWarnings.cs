using XCron.Daemon.Definitions;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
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

    private static Wording? MisleadingFormat(EncodedDefinition definition)
    {
        if (definition.Type != TaskType.Periodic)
            return null;
        var format = Formats.Of(definition.Utf8Format);
        return ScheduleParser.FindAmbiguity(format)?.Warning ?? LongStep.FindWarning(format);
    }

    /// <summary>Compares with the usual time between runs, which is the median of some in a row.</summary>
    private static Wording? LongBackoff(EncodedDefinition definition)
    {
        const long ShortestIntervalMs = 1000;
        if (definition.Type != TaskType.Periodic || definition.MinBackoffMs <= ShortestIntervalMs
            || definition.IsSentAtMostOnce || definition.IsInOrder
            || ScheduleParser.Parse(definition.Format, "UTC", 0)
                is not ScheduleParse.Parsed { Schedule: (CrontabSchedule or IntervalSchedule) and var schedule })
            return null;

        Span<long> gapsMs = stackalloc long[9];
        var timeMs = schedule.NextAfter(0);
        foreach (ref var gapMs in gapsMs)
        {
            if (schedule.NextAfter(timeMs) is not (> 0 and var nextMs))
                return null;
            gapMs = nextMs - timeMs;
            timeMs = nextMs;
        }

        gapsMs.Sort();
        return gapsMs[gapsMs.Length / 2] is var usualMs && usualMs <= definition.MinBackoffMs
            ? ChangeWarnings.BackoffTooLong(SecondsField.Text(definition.MinBackoffMs), SecondsField.Text(usualMs))
            : null;
    }

    private static Wording? SilentJob(EncodedDefinition definition)
    {
        if (!definition.IsAsync)
            return null;
        var (timeoutMs, heartbeatMs) = definition.AsyncLimits;
        var cause = heartbeatMs == 0 ? ChangeWarnings.NoHeartbeat
            : heartbeatMs > timeoutMs ? ChangeWarnings.HeartbeatTooLong
            : null;
        return cause is null ? null : ChangeWarnings.SilentJob(cause, timeoutMs / 1000m);
    }
}

/// <summary>The warnings of a call with many tasks. It keeps the first ones and counts the others.</summary>
internal sealed class WarningList
{
    private const int MaxWarnings = 100;

    private readonly List<Wording> _first = [];
    private long _others;

    /// <param name="source">Names the task in the request, such as "line 3".</param>
    /// <param name="warnings">Those of the task.</param>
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
