using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>
/// Parses one field: a list of values, ranges and steps according to crontab(5), and also "N/s", "?", "fri-sun" and the
/// signs L, W and #.
/// </summary>
internal ref struct FieldParser
{
    private const int MaxBeforeLast = 30;
    private const int MaxNth = 5;

    private readonly FieldSpec _spec;
    private readonly Dialect _dialect;
    private readonly ReadOnlySpan<char> _field;
    private ReadOnlySpan<char> _rest;
    private FieldValues _values;

    private FieldParser(FieldSpec spec, Dialect dialect, ReadOnlySpan<char> field)
    {
        _spec = spec;
        _dialect = dialect;
        _field = field;
        _rest = field;
    }

    private ScheduleParse.Refusal? Refusal { get; set; }

    /// <summary>Spring's week begins with Monday, and the name of Sunday stands for 7.</summary>
    private readonly bool IsSpringWeekday => _dialect == Dialect.Spring && _spec.IsDayOfWeek;

    /// <summary>If the field is wrong, returns null and the refusal.</summary>
    public static FieldValues? Parse(
        FieldSpec spec, Dialect dialect, ReadOnlySpan<char> field, out ScheduleParse.Refusal? refusal)
    {
        var parser = new FieldParser(spec, dialect, field);
        parser.List();
        refusal = parser.Refusal;
        return refusal is null ? parser._values : null;
    }

    /// <summary>
    /// Returns whether crontab treats the field as a wildcard, which it does if the field begins with a star.
    /// </summary>
    public static bool BeginsWithStar(ReadOnlySpan<char> field) => field[0] is '*' or '?';

    private void List()
    {
        var isDay = _spec == FieldSpec.DayOfMonth || _spec.IsDayOfWeek;
        if (_dialect != Dialect.Cron && _field.Contains('?') && !(isDay && _field is "?"))
            Refuse(ScheduleRefusals.MisplacedQuestionMark(Quote(_field), _dialect.Name));

        do
            Element();
        while (Skip(','));

        if (Refusal is null && !_rest.IsEmpty)
            RefuseRest();
    }

    private void Element()
    {
        if (Skip('*') || Skip('?') || (_dialect.IsLikeQuartz && _rest is ['/', ..]))
        {
            // Spring counts from Monday, so there "*/2" is Monday, Wednesday, Friday and Sunday.
            Add(IsSpringWeekday ? 1 : _spec.Low, _spec.High, Skip('/') ? Step() : 1);
        }
        else if (_spec == FieldSpec.DayOfMonth && SkipLetter('L'))
        {
            LastDay();
        }
        else if (_spec.IsDayOfWeek && _dialect.IsLikeQuartz && SkipLetter('L'))
        {
            // In Quartz, L alone is the last day of the week.
            Add(_spec.High, _spec.High, 1);
        }
        else
        {
            var first = Value(out var isName);
            if (Refusal is null && !TrySign(first))
                Range(first, isName);
        }
    }

    /// <summary>Reads what follows the L of "L", "L-3", "LW" or "L-3W".</summary>
    private void LastDay()
    {
        var before = Skip('-') ? SignNumber(0, MaxBeforeLast, ScheduleRefusals.BeforeLastExample) : 0;
        var signs = _values.Signs;
        _values.Signs = SkipLetter('W')
            ? signs with { NearestBeforeLast = signs.NearestBeforeLast | 1UL << before }
            : signs with { BeforeLast = signs.BeforeLast | 1UL << before };
    }

    /// <summary>Reads the sign of "15W", "friL" or "fri#3", and returns whether there was one.</summary>
    private bool TrySign(int value)
    {
        var signs = _values.Signs;
        if (_spec == FieldSpec.DayOfMonth && SkipLetter('W'))
        {
            _values.Signs = signs with { Nearest = signs.Nearest | 1UL << value };
        }
        else if (_spec.IsDayOfWeek && SkipLetter('L'))
        {
            _values.Signs = signs with { Last = signs.Last | 1UL << BitOf(value) };
        }
        else if (_spec.IsDayOfWeek && Skip('#'))
        {
            var nth = SignNumber(1, MaxNth, ScheduleRefusals.NthExample);

            // Each week has seven bits, from Sunday on. So "fri#3" is bit 7 * 2 + 5.
            _values.Signs = signs with { Nth = signs.Nth | 1UL << (7 * (nth - 1) + BitOf(value)) };
        }
        else
        {
            return false;
        }

        return true;
    }

    private int SignNumber(int low, int high, Wording example)
    {
        var text = Word();
        var number = text is [>= '0' and <= '9', ..] ? Number(text) : -1;
        if (number >= low && number <= high)
            return number;
        Refuse(ScheduleRefusals.WrongSignNumber(Quote(_field), low, high, example));
        return low;
    }

    private void Range(int first, bool firstIsName)
    {
        var last = first;
        var step = 1;
        var isRange = Skip('-');
        if (isRange)
        {
            last = Value(out var lastIsName);

            // At the end of a range, Sunday is day 7, unless the range also begins with Sunday.
            if (lastIsName && _spec == FieldSpec.DayOfWeek && last == 0 && first > 0)
                last = 7;

            // In Spring, "sun" was read as 7. At the start of a range such as "sun-tue", it must be 0.
            if (IsSpringWeekday && first == 7)
                first = 0;
        }

        // Quartz accepts a step after a name, and ignores it.
        var ignoresStep = firstIsName && _dialect == Dialect.Quartz;
        var hasStep = Skip('/');
        var writtenStep = hasStep ? Step() : 1;
        if (hasStep && !ignoresStep)
        {
            step = writtenStep;

            // "5/15" means from 5 to the end of the field. Weekdays end with Saturday, but in Spring with Sunday.
            if (!isRange)
                last = IsSpringWeekday ? _spec.High : Math.Max(first, _spec.LastDistinct);
        }

        if (Refusal is not null)
            return;

        // In Quartz, a range can run past the highest value: the hours 22-2 are added as 22 to 26, which wrap around.
        if (first <= last)
            Add(first, last, step);
        else if (_dialect.IsLikeQuartz && _spec != FieldSpec.Year)
            Add(first, last + _spec.High - _spec.Low + 1, step);
        else
            RefuseBackward(first, last, step);
    }

    /// <summary>Adds the values. A value above the field's range wraps around: hour 25 is hour 1.</summary>
    private void Add(int first, int last, int step)
    {
        var isYear = _spec == FieldSpec.Year;
        for (var value = first; value <= last; value += step)
        {
            if (isYear)
                (_values.Years ??= []).Add(value);
            else
                _values.Set |= 1UL << BitOf(value > _spec.High ? value - _spec.High - 1 + _spec.Low : value);
        }
    }

    private readonly int BitOf(int value) => _spec.IsDayOfWeek ? (value - _spec.Low) % 7 : value;

    private int Value(out bool isName)
    {
        // The L of "friL" is not part of the name. The pattern is a name of three letters, followed by L.
        var isLast = _spec.IsDayOfWeek && _rest is [>= 'A', _, _, 'L' or 'l', ..];
        var text = Word(isLast ? 3 : int.MaxValue);
        isName = !text.IsEmpty && char.IsAsciiLetter(text[0]);
        if (text.IsEmpty)
        {
            RefuseRest();
            return 0;
        }

        _values.HasNumber |= !isName;
        var value = isName ? ValueOfName(text) : Number(text);
        if (Refusal is null && (value < _spec.Low || value > _spec.High))
            Refuse(ScheduleRefusals.OutOfRange(Quote(text), _spec.Takes, YearHint(value)));
        return value;
    }

    private readonly Wording YearHint(int value) =>
        _spec.IsDayOfWeek && value >= FieldSpec.Year.Low && value <= FieldSpec.Year.High
            ? ScheduleRefusals.YearIsSeventh
            : Wording.None;

    private int ValueOfName(ReadOnlySpan<char> name)
    {
        for (var i = 0; i < _spec.Names.Length; i++)
        {
            if (name.Equals(_spec.Names[i], StringComparison.OrdinalIgnoreCase))
                return i == 0 && IsSpringWeekday ? 7 : _spec.Low + i;
        }

        var names = _spec.Names.Length == 0
            ? ScheduleRefusals.TakesNoNames
            : ScheduleRefusals.TakesNames(string.Join(", ", _spec.Names));
        Refuse(name switch
        {
            "H" or "h" => ScheduleRefusals.JenkinsHash(Quote(_field)),
            "L" or "l" when _spec.IsDayOfWeek => ScheduleRefusals.LastWithoutDay,
            "W" or "w" when _spec == FieldSpec.DayOfMonth => ScheduleRefusals.NearestWithoutDay,
            _ => ScheduleRefusals.UnknownName(Quote(name), _spec.Takes, names),
        });
        return 0;
    }

    private int Step()
    {
        var text = Word();
        if (text.IsEmpty || !char.IsAsciiDigit(text[0]))
        {
            Refuse(ScheduleRefusals.NoStep(Quote(_field)));
            return 1;
        }

        var step = Number(text);
        if (step == 0)
            Refuse(ScheduleRefusals.StepOfZero(Quote(_field)));
        return Math.Max(1, step);
    }

    private ReadOnlySpan<char> Word(int maxLength = int.MaxValue)
    {
        var length = 0;
        if (!_rest.IsEmpty)
        {
            var isNumber = char.IsAsciiDigit(_rest[0]);
            while (length < Math.Min(maxLength, _rest.Length)
                && (isNumber ? char.IsAsciiDigit(_rest[length]) : char.IsAsciiLetter(_rest[length])))
            {
                length++;
            }
        }

        var word = _rest[..length];
        _rest = _rest[length..];
        return word;
    }

    private bool Skip(char expected)
    {
        if (Refusal is not null || _rest.IsEmpty || _rest[0] != expected)
            return false;
        _rest = _rest[1..];
        return true;
    }

    private bool SkipLetter(char capital) => Skip(capital) || Skip(char.ToLowerInvariant(capital));

    /// <summary>
    /// Reads a number of any length. Very large numbers are cut off at a value that is still too large.
    /// </summary>
    private static int Number(ReadOnlySpan<char> digits)
    {
        const int TooLarge = 1_000_000;
        var number = 0;
        foreach (var digit in digits)
            number = Math.Min(TooLarge, number * 10 + (digit - '0'));
        return number;
    }

    private void RefuseBackward(int first, int last, int step) => Refusal = new ScheduleParse.NeverFires(
        ScheduleRefusals.BackwardRange(
            _spec.Label, Quote(_field), BackwardRange.Show(first, last, step),
            BackwardRange.Forward(_spec, first, last, step)));

    private void RefuseRest()
    {
        if (_rest.IsEmpty || _rest[0] == ',')
            Refuse(ScheduleRefusals.NoValue(Quote(_field), _spec.Takes));
        else if (_rest[0] == '~')
            Refuse(ScheduleRefusals.RandomTime(Quote(_field)));
        else if (!char.IsAscii(_rest[0]))
            Refuse(ScheduleRefusals.NotAscii(Quote(_field), (int)_rest[0], _spec.Takes));
        else
            Refuse(ScheduleRefusals.Unreadable(Quote(_field), Quote(_rest), _spec.Takes));
    }

    private void Refuse(Wording what) =>
        Refusal ??= new ScheduleParse.BadExpression(_spec.Name, ScheduleRefusals.OfField(_spec.Label, what));

    private static string Quote(ReadOnlySpan<char> text) => ScheduleParse.Quote(text);
}

/// <summary>What one field says.</summary>
internal record struct FieldValues
{
    /// <summary>Value n is bit n. Sunday is 0 in every dialect.</summary>
    public ulong Set { get; set; }

    public DaySigns Signs { get; set; }

    /// <summary>The values of the year field, which do not fit into the bits.</summary>
    public SortedSet<int>? Years { get; set; }

    /// <summary>Whether a value is written as a number and not as a name.</summary>
    public bool HasNumber { get; set; }
}
