using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>Finds a step that is longer than its field. A stored "*/90 * * * *" runs each hour.</summary>
internal static partial class LongStep
{
    /// <summary>The fields in the order of an expression, each with its unit in @every.</summary>
    private static readonly (FieldSpec Spec, char Unit)[] Fields =
        [(FieldSpec.Second, 's'), (FieldSpec.Minute, 'm'), (FieldSpec.Hour, 'h'), (FieldSpec.DayOfMonth, 'd')];

    /// <summary>Returns the warning about the first such step, or null. The format must be valid.</summary>
    public static Wording? FindWarning(string format) =>
        !format.Contains('/') || format.Contains('@') || !Step().IsMatch(format)
            ? null
            : format.Split(ExpressionList.Separator).SelectMany(WarningsOf).FirstOrDefault();

    private static IEnumerable<Wording> WarningsOf(string expression)
    {
        var (words, first, hasSeconds) = WrittenFields.Of(expression);
        foreach (var (word, (spec, unit)) in words.Skip(first).Zip(Fields.Skip(hasSeconds ? 0 : 1)))
        {
            var size = spec.High - spec.Low + 1;
            if (int.TryParse(Step().Match(word).ValueSpan, CultureInfo.InvariantCulture, out var step) && step > size)
                yield return ChangeWarnings.StepTooLong(step, spec.Label, size, $"@every {step}{unit}");
        }
    }

    /// <summary>Matches a step of 25 or more. A smaller step fits into every field.</summary>
    [GeneratedRegex("(?<=/)([0-9]{3,9}|[3-9][0-9]|2[5-9])")]
    private static partial Regex Step();
}
