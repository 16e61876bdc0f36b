namespace XCron.Daemon.Schedules;

/// <summary>
/// A parsed cron expression that has no wrapper such as "quartz(…)". Thread-safe. Recent expressions are cached,
/// because many tasks share few expressions, and comparing all dialects takes longer than the rest of a create.
/// </summary>
internal sealed class BareExpression
{
    private const int RememberedExpressions = 1024;
    private const int MaxRememberedChars = 128;

    // Any thread can read and replace an element. A lost update is harmless.
    private static readonly BareExpression?[] Remembered = new BareExpression?[RememberedExpressions];

    private readonly string _fields;
    private readonly string _zonePrefix;
    private readonly Lazy<Ambiguity?> _ambiguity;

    private BareExpression(string fields, string zonePrefix)
    {
        _fields = fields;
        _zonePrefix = zonePrefix;
        Words = ScheduleParser.WordsOf(fields);
        Line = CrontabLine.Read(Words, Dialect.Cron, out var refusal);
        Refusal = refusal;
        _ambiguity = new(() => Ambiguity.Of(this, _zonePrefix), LazyThreadSafetyMode.PublicationOnly);
    }

    public string[] Words { get; }

    /// <summary>The reading of xcron, or null if it has none.</summary>
    public CrontabLine? Line { get; }

    /// <summary>Why there is no <see cref="Line"/>, or null.</summary>
    public ScheduleParse.Refusal? Refusal { get; }

    public Ambiguity? Ambiguity => _ambiguity.Value;

    /// <param name="fields">The expression after its time zone.</param>
    /// <param name="zonePrefix">The word before them that names a time zone; empty for none.</param>
    public static BareExpression Of(ReadOnlySpan<char> fields, ReadOnlySpan<char> zonePrefix)
    {
        var hash = (uint)(string.GetHashCode(fields) ^ string.GetHashCode(zonePrefix));
        ref var entry = ref Remembered[hash % RememberedExpressions];
        if (Volatile.Read(ref entry) is { } known
            && fields.SequenceEqual(known._fields) && zonePrefix.SequenceEqual(known._zonePrefix))
            return known;

        var expression = new BareExpression(fields.ToString(), zonePrefix.ToString());
        if (fields.Length + zonePrefix.Length <= MaxRememberedChars)
            Volatile.Write(ref entry, expression);
        return expression;
    }
}
