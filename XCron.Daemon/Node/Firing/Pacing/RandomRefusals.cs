namespace XCron.Daemon.Node.Firing.Pacing;

/// <summary>
/// Notices that a service refuses a share of its requests however few it gets, for example because one of its instances
/// is dead. A <see cref="Throttle"/> must tolerate that share, or it would fall to nothing. Not thread-safe.
/// </summary>
internal sealed class RandomRefusals
{
    /// <summary>So many steps lower the level to a fifth.</summary>
    public const int StepsInVain = 32;

    private const double ToleratedForMs = 30_000;
    private const int EnoughRefusals = 200;

    // Since the level last made up for all its falls, or since the tolerance began.
    private (double Steps, int Refusals, int Answers) _seen;
    private double _perAnswer;
    private double _untilMs = double.MinValue;

    /// <summary>By how many steps the level has fallen, counting one for each row of refusals.</summary>
    public double FallenSteps => _seen.Steps;

    /// <summary>How many steps an answer is worth while refusals are tolerated. Otherwise null.</summary>
    public double? StepsPerAnswer(double nowMs) => nowMs < _untilMs ? 2 * _perAnswer : null;

    public void Forget() => _seen = default;

    public void Answer(double steps, double nowMs) => _seen = _seen.Steps > steps || nowMs < _untilMs
        ? (Math.Max(0, _seen.Steps - steps), _seen.Refusals, _seen.Answers + 1)
        : default;

    public void Refuse(double nowMs)
    {
        if (++_seen.Refusals < EnoughRefusals || nowMs >= _untilMs)
            return;

        // More requests have brought a larger share of refusals, so the load does matter.
        if (_seen.Refusals > 1.6 * _perAnswer * _seen.Answers)
            _untilMs = double.MinValue;
        _seen = default;
    }

    /// <summary>A row of refusals begins. Returns true if the tolerance begins with it.</summary>
    public bool BeginRow(double nowMs)
    {
        // If about half of the requests are answered, half the level is enough to end an overload.
        if (++_seen.Steps >= StepsInVain / 3.0 && _seen.Answers < 0.75 * _seen.Refusals)
            _seen = default;
        if (_seen.Steps < StepsInVain)
            return false;
        (_perAnswer, _untilMs, _seen) = ((double)_seen.Refusals / _seen.Answers, nowMs + ToleratedForMs, default);
        return true;
    }
}
