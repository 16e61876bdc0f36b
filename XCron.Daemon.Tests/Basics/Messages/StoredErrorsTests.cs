using System.Text.RegularExpressions;
using XCron.Daemon.Basics.Messages;

namespace XCron.Daemon.Tests.Basics.Messages;

internal sealed partial class StoredErrorsTests
{
    [Test]
    public void No_error_is_reworded_without_its_translation()
    {
        var files = Directory.EnumerateFiles(
            Path.Combine(DocumentsTests.Root, "XCron.Daemon"), "*.cs", SearchOption.AllDirectories);
        var code = JoinedLiterals().Replace(
            string.Concat(files.Where(static file => !file.EndsWith("StoredErrors.cs")).Select(File.ReadAllText)), "");

        // The code puts some errors together from parts, so each pair of words is looked for.
        var lost = from pattern in StoredErrors.Patterns
                   from part in pattern.Split('*', '#')
                   let words = part.Split([' ', ';', ':', ','], StringSplitOptions.RemoveEmptyEntries)
                   let pairs = words.Zip(words.Skip(1), static (one, next) => $"{one}[;:,]? {next}").ToList()
                   where pairs.Count(pair => !Regex.IsMatch(code, Escape(pair))) > 1
                   select pattern;

        Assert.That(lost, Is.Empty);

        static string Escape(string pair) => string.Join("[;:,]?", pair.Split("[;:,]?").Select(Regex.Escape));
    }

    [GeneratedRegex("""\"\s*\+\s*\$?\"(?#two literals in a row)""")]
    private static partial Regex JoinedLiterals();
}
