using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.State.Rules;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Text;

internal sealed partial class StoredErrorsTests
{
    [Test]
    public void No_error_is_reworded_without_its_translation()
    {
        var files = Directory.EnumerateFiles(
            Path.Combine(Repository.Root, "XCron.Daemon"), "*.cs", SearchOption.AllDirectories);
        var code = JoinedLiterals().Replace(
            string.Concat(files.Where(static file => !file.EndsWith("StoredErrors.cs")).Select(File.ReadAllText)), "");

        // The code puts some errors together from parts, so each pair of words is looked for.
        var lost = from pattern in StoredErrors.Frozen.Select(static error => error.English)
                   from part in pattern.Split('*', '#')
                   let words = part.Split([' ', ';', ':', ','], StringSplitOptions.RemoveEmptyEntries)
                   let pairs = words.Zip(words.Skip(1), static (one, next) => $"{one}[;:,]? {next}").ToList()
                   where pairs.Count(pair => !Regex.IsMatch(code, Escape(pair))) > 1
                   select pattern;

        Assert.That(lost, Is.Empty);

        static string Escape(string pair) => string.Join("[;:,]?", pair.Split("[;:,]?").Select(Regex.Escape));
    }

    [Test]
    public void The_patterns_of_what_releases_have_stored_are_frozen()
    {
        var patterns = string.Join('\n', StoredErrors.Frozen.Select(static error => error.English));

        Assert.That(
            Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(patterns))),
            Is.EqualTo("dfdab868898b8d00b2938d336deff8944f2f1b2c0c6cb73361658d5b00544eb1"),
            "Add an entry to RunErrors instead.");
    }

    [Test]
    public void Each_entry_recognises_what_it_writes()
    {
        var fields = typeof(RunErrors).GetFields().Concat(typeof(AlertErrors).GetFields());
        foreach (var entry in fields.Select(field => field.GetValue(null)).OfType<RunError>())
        {
            object[] values = [.. entry.Marks.Select(static (_, index) => 500 + index)];

            Assert.That(
                StoredErrors.InChinese(entry.With(values)),
                Is.EqualTo(string.Format(CultureInfo.InvariantCulture, entry.Chinese, values)));
        }
    }

    [TestCase("", null)]
    [TestCase("HTTP 500", "http_500")]
    [TestCase("HTTP 429; Retry-After was cut short", "http_429")]
    [TestCase("HTTP 429; Retry-After ends after the last retry", "http_429")]
    [TestCase("HTTP 302; redirects are not followed (Location: /login)", "http_302")]
    [TestCase("timed out after 0.5 s", "timeout")]
    [TestCase("connection refused", "connection_refused")]
    [TestCase("order is 1001; expected 0", "expect")]
    [TestCase("the job failed: order 1001", "job_failed")]
    [TestCase("may have been sent: connection reset; not sent again", "in_doubt")]
    [TestCase("may have been sent: a reason that was too lo", "in_doubt")]
    [TestCase("the task was paused; 3 due times", "paused")]
    [TestCase("something else", "other")]
    public void A_kind_has_no_values(string error, string? kind) =>
        Assert.That(StoredErrors.KindOf(error), Is.EqualTo(kind));

    [Test]
    public void An_error_gives_its_values_and_the_cause_behind_its_additions()
    {
        const string Error = "attempt 2: HTTP 429; Retry-After was cut short";

        var (entry, values) = StoredErrors.CauseOf(Error)!.Value;

        Assert.That((entry, values.Single()), Is.EqualTo((RunErrors.HttpStatus, "429")));
    }

    [Test]
    public void Only_a_skip_at_the_deadline_is_read_as_one(
        [Values] SkipReason reason, [Values("", "; 3 due times")] string addition, [Values(1, 3)] int count)
    {
        var skip = RunEnding.RowOfSkip(scheduledMs: 1, reason, count, nowMs: 2, node: 1);

        Assert.That(
            RunEnding.IsSkipAtDeadline(skip with { Error = skip.Error + addition }),
            Is.EqualTo(reason == SkipReason.Deadline));
    }

    [GeneratedRegex("""\"\s*\+\s*\$?\"(?#two literals in a row)""")]
    private static partial Regex JoinedLiterals();
}
