namespace XCron.Daemon.Node.Firing.Pacing;

/// <summary>
/// Finds out how much a service takes, and stays just below that. Each refusal lowers the level by a step. Answers
/// raise it again, more slowly the longer the overload has lasted. Not thread-safe.
/// </summary>
/// <remarks>
/// The level is the number of requests at once, and can be a fraction: at 0.5, the service has a request half of the
/// time. So it also fits a service that limits the requests per second, and responds at once. PaceModelTests has the
/// kinds of service for which the constants were chosen.
/// </remarks>
internal sealed class Throttle(int maxAtOnce)
{
    private const double Step = 0.05;
    private const double FirstLevel = 4;

    /// <summary>The level can be this far above max_per_host, so that a few refusals limit nothing.</summary>
    private const double Headroom = 1.25;

    /// <summary>At the limit of a service, about this share of the requests is refused, or less.</summary>
    private const double MaxStepsPerAnswer = 0.05;

    /// <summary>To regain a step takes this part of the time since the overload began.</summary>
    private const double RestShare = 0.02;

    private const double MinRestMs = 50;
    private const double MaxRestMs = 120_000;

    /// <summary>After so many refusals in a row, the level falls no further, and the requests get gaps.</summary>
    private const int LongRow = 5;

    private const double MaxRowGapMs = 200;

    private readonly RandomRefusals _random = new();
    private double _level = Headroom * maxAtOnce;
    private double _nextStartMs;

    // Up to this level, each answer allows one more request, which doubles the level with each round.
    private double _quickUpTo = double.MaxValue;

    // The mean duration of the answered requests, how many these were, and when the last one ended.
    private double _usualMs;
    private long _answers;
    private double _lastAnswerMs;

    // The mean time between two requests, and when the last one began.
    private double _usualGapMs;
    private double _lastStartMs;

    // The requests that were refused one after the other, and the level before the first of them.
    private Row _row;
    private double _failedLevel = double.MaxValue;

    private double _overloadSinceMs;
    private double _stepsSinceRefusal;

    // The end of the last long row. Between two of these, the service has taken all that it could.
    private (double AtMs, long Answers)? _lastLongRow;

    public bool Limits => _level < maxAtOnce || IsInLongRow;

    /// <summary>Enough claimed runs to keep it busy while the next claims are written.</summary>
    public int Window => (int)Math.Ceiling(_level * (2 + Math.Min(64, 100 / UsualMs)));

    private double UsualMs => Math.Max(0.1, _usualMs);

    /// <summary>One request a second, or one at a time if they take longer.</summary>
    private double MinLevel => Math.Min(1, UsualMs / 1000);

    private bool IsInLongRow => _row.Length >= LongRow;

    private double RowGapMs => IsInLongRow ? Math.Min(MaxRowGapMs, Math.Pow(2, _row.Rounds)) : 0;

    public double WaitMs(int inFlight, double nowMs) =>
        inFlight >= _level ? double.PositiveInfinity : Math.Max(0, _nextStartMs - nowMs);

    public void Begin(double nowMs)
    {
        _usualGapMs += (Math.Min(nowMs - _lastStartMs, Math.Max(1000, _usualMs)) - _usualGapMs) / 8;
        _lastStartMs = nowMs;

        // Timers are late, and durations vary, so a few requests may begin together.
        var slackMs = IsInLongRow ? 0 : Math.Max(8, _usualMs);
        var gapMs = Math.Max(RowGapMs, _level < _quickUpTo ? 0 : UsualMs / _level);
        _nextStartMs = Math.Clamp(_nextStartMs, nowMs - slackMs, nowMs) + gapMs;
    }

    /// <summary>The service is back. The level begins small, and grows quickly to half of that which failed.</summary>
    public void Restart(double nowMs)
    {
        _quickUpTo = _failedLevel >= maxAtOnce ? double.MaxValue : Math.Max(1, _failedLevel / 2);
        _level = Math.Min(Math.Min(FirstLevel, maxAtOnce), _quickUpTo);
        (_row, _answers, _lastLongRow, _nextStartMs, _overloadSinceMs) = (default, 0, null, 0, nowMs);
        _random.Forget();
    }

    /// <summary>More than so many requests at once would time out.</summary>
    public void Brake(double atOnce) => _level = Math.Clamp(atOnce, Math.Min(1, _level), _level);

    public void Answer(double tookMs, double nowMs)
    {
        _usualMs += (tookMs - _usualMs) / Math.Min(++_answers, 32);
        var tolerated = _random.StepsPerAnswer(nowMs);
        if (IsInLongRow)
            EndLongRow(isOfLoad: tolerated is null, nowMs);

        // Beyond the level that has failed, it grows ever faster.
        var restMs = Math.Clamp(RestShare * (nowMs - _overloadSinceMs), MinRestMs, MaxRestMs);
        var steps = tolerated ?? Math.Min(MaxStepsPerAnswer, (nowMs - _lastAnswerMs) / restMs);
        steps = Math.Min(4, steps * Math.Max(1, _stepsSinceRefusal));
        _level = _level < _quickUpTo ? _level + Math.Min(1, _level) : _level * (1 + (Step * steps));
        _level = Math.Min(_level, Headroom * maxAtOnce);
        (_row, _lastAnswerMs, _stepsSinceRefusal) = (default, nowMs, _stepsSinceRefusal + steps);
        _random.Answer(steps, nowMs);
    }

    /// <param name="number">That of the request. A row has none between its requests that was not refused.</param>
    /// <param name="begun">How many requests have begun so far.</param>
    /// <param name="nowMs">When it has ended.</param>
    public void Refuse(long number, long begun, double nowMs)
    {
        if (_row.Length == 0 || number > _row.Last + 1)
            BeginRow(nowMs);
        (_row.Length, _row.Last) = (_row.Length + 1, Math.Max(number, _row.Last));
        if (number >= _row.NextRound)
            (_row.Rounds, _row.NextRound) = (_row.Rounds + 1, begun);

        // Quick growth can have gone twice as far as the service.
        if (_row.Length <= LongRow || (_row.WasQuick && _level > _failedLevel / 2))
        {
            _level = Math.Max(_level * (1 - Step), MinLevel);
            _random.Refuse(nowMs);
        }

        if (_row.Length > 2 || _random.FallenSteps > LongRow)
            _quickUpTo = 0;
        _nextStartMs = Math.Max(_nextStartMs, IsInLongRow ? nowMs + RowGapMs : 0);
    }

    private void BeginRow(double nowMs)
    {
        if (_level >= maxAtOnce || _level / 1.5 > _failedLevel)
            _overloadSinceMs = nowMs;
        (_failedLevel, _stepsSinceRefusal, _row) = (_level, 0, new Row { WasQuick = _level < _quickUpTo });

        // To lower a level that is far from being used would change nothing.
        if (_level < maxAtOnce && _answers > 0 && _random.StepsPerAnswer(nowMs) is null)
            LowerTo(1.5 * UsualMs / _usualGapMs);
        if (_random.BeginRow(nowMs))
            _level = Math.Min(_level / Math.Pow(1 - Step, RandomRefusals.StepsInVain), Headroom * maxAtOnce);
    }

    private void EndLongRow(bool isOfLoad, double nowMs)
    {
        if (isOfLoad && _lastLongRow is var (atMs, answers))
            LowerTo(UsualMs * (_answers - answers) / (nowMs - atMs + 1));
        (_lastLongRow, _nextStartMs) = ((nowMs, _answers), Math.Min(_nextStartMs, nowMs));
    }

    /// <summary>For a rough estimate, so the level falls by half at most.</summary>
    private void LowerTo(double level) => _level = Math.Max(Math.Clamp(level, _level / 2, _level), MinLevel);

    /// <summary>A round is the requests that began before the refusal of the first of them was known.</summary>
    private record struct Row(int Length, long Last, int Rounds, long NextRound, bool WasQuick);
}
