using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Tests.Schedules;

internal sealed partial class DurationParserTests
{
    /// <summary>Stored schedules must keep their meaning, and the previous release must understand new ones.</summary>
    [Test]
    public void An_interval_is_any_row_of_numbers_with_units()
    {
        string[] pieces = ["1", "30", "0", "999999", ".", "w", "d", "h", "m", "s", "ms", "ns", "µs", "e", "-", " "];
        var unitMs = new Dictionary<string, decimal>
        {
            ["w"] = 604_800_000, ["d"] = 86_400_000, ["h"] = 3_600_000, ["m"] = 60_000, ["s"] = 1000, ["ms"] = 1,
        };
        var random = new Random(1);
        for (var count = 0; count < 50_000; count++)
        {
            var text = string.Concat(random.GetItems(pieces, random.Next(7)));
            var match = Interval().Match(text);
            var parts = match.Groups["number"].Captures.Zip(
                match.Groups["unit"].Captures,
                (number, unit) => decimal.Parse(number.Value, CultureInfo.InvariantCulture) * unitMs[unit.Value]);

            decimal? read = DurationParser.TryParseInterval(text, out var milliseconds) ? milliseconds : null;

            Assert.That(read, Is.EqualTo(match.Success ? parts.Sum() : null), text);
        }
    }

    [GeneratedRegex(@"^((?=[0-9.]{1,12}[a-z])(?<number>[0-9]+\.?[0-9]*|\.[0-9]+)(?<unit>ms|[wdhms]))+$")]
    private static partial Regex Interval();
}
