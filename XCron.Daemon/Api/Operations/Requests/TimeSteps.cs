using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Requests;

/// <summary>The parameters from, to and step: a span of time, divided into equal steps.</summary>
internal readonly record struct TimeSteps(long FromMs, long StepMs, int Count)
{
    private const int MaxSteps = 1000;
    private const long MsPerSecond = 1000;

    // A step is a multiple of the shortest step, and lasts at most a week.
    private const int MinStepSeconds = 10;
    private const int MaxStepSeconds = 604_800;

    private const string From = "from";
    private const string To = "to";
    private const string Step = "step";

    public static readonly Field[] Fields =
    [
        Field.OfTime(From, "Rounded down to 10 seconds. timeline has the past for one day.") with { IsRequired = true },
        new(To, FieldType.Text, FieldRefusals.EndOfSteps(MaxSteps))
        {
            IsRequired = true,
            Doc = "timeline has future runs for 8 days.",
        },
        new(Step, FieldType.Integer, FieldRefusals.Step)
        {
            Range = (MinStepSeconds, MaxStepSeconds),
            IsRequired = true,
            Doc = "The length of a step in seconds.",
        },
    ];

    /// <summary>The end of the last step, which is not included.</summary>
    public long ToMs => FromMs + (StepMs * Count);

    public static ApiError? Read(QueryValues query, long nowMs, out TimeSteps steps)
    {
        steps = default;
        var fromMs = 0L;
        var toMs = 0L;
        if ((query.ReadTime(From, nowMs, ref fromMs) ?? query.ReadTime(To, nowMs, ref toMs)) is { } badTime)
            return badTime;
        var isNumber = int.TryParse(query[Step], NumberStyles.None, CultureInfo.InvariantCulture, out var seconds);
        var isInRange = seconds is >= MinStepSeconds and <= MaxStepSeconds;
        if (!isNumber || !isInRange || seconds % MinStepSeconds != 0)
            return query.Refuse(Step, query[Step]!);

        fromMs -= fromMs % OutcomeCounts.StepMs;
        var stepMs = seconds * MsPerSecond;
        if (toMs <= fromMs || toMs - fromMs > MaxSteps * stepMs)
            return query.Refuse(To, query[To]!);
        var countRoundedUp = (int)((toMs - fromMs + stepMs - 1) / stepMs);
        steps = new TimeSteps(fromMs, stepMs, countRoundedUp);
        return null;
    }

    /// <summary>The end of the step that has this time.</summary>
    public long EndOfStep(long timeMs) => timeMs - ((timeMs - FromMs) % StepMs) + StepMs;
}
