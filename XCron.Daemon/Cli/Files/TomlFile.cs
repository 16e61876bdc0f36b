using System.Globalization;
using System.Text.RegularExpressions;
using Tomlyn;
using Tomlyn.Parsing;
using Tomlyn.Syntax;
using XCron.Daemon.Definitions.Files;

namespace XCron.Daemon.Cli.Files;

/// <summary>Reads a tasks file or the configuration with its line numbers, into the values that JSON has.</summary>
internal sealed partial class TomlFile
{
    /// <summary>The parser keeps some hundred bytes for each token. The line a.b = 1 has six, with its end.</summary>
    private const int MaxTokens = 400_000;

    private const string TooDeep = "lists or tables are nested too deeply; look for a missing ] or }";

    private readonly List<FileProblem> _errors = [];

    /// <summary>After an error, the result has what could be read.</summary>
    public static FileValue.Table Read(string text, List<FileProblem> errors)
    {
        var file = new TomlFile();
        var root = new FileValue.Table(0);
        if (EncodingCheck.FindDamage(text) is { } damage)
        {
            errors.Add(damage);
            return root;
        }

        if (HasTooManyTokens(text))
        {
            errors.Add(new(0, $"is too large; must have at most {MaxTokens} names, values, signs and line ends"));
            return root;
        }

        DocumentSyntax document;
        try
        {
            // The parser's own message for a key that is given twice quotes the value. NoteTwice does not.
            document = SyntaxParser.Parse(text, validate: false);
        }
        catch (TomlException)
        {
            errors.Add(new(0, TooDeep));
            return root;
        }

        file.Fill(root, document.KeyValues, depth: 0);
        foreach (var table in document.Tables)
            file.Fill(file.Open(root, table), table.Items, NamesOf(table.Name).Length);

        // After a mistake of syntax, the tables may not be those that the author sees.
        errors.AddRange(document.HasErrors ? MistakesOf(document, text) : file._errors);
        return root;
    }

    private static bool HasTooManyTokens(string text)
    {
        // Within one string, the lexer can keep an error for each escape and each control character.
        var tokens = text.Count(static sign => sign == '\\' || (char.IsControl(sign) && sign is not ('\n' or '\t')));

        // In the mode for keys, the lexer would not know strings of several lines.
        var lexer = TomlLexer.Create(text);
        lexer.Mode = TomlLexerMode.Value;
        while (tokens <= MaxTokens && lexer.MoveNext())
            tokens += lexer.Current.Kind == TokenKind.Whitespaces ? 0 : 1;
        return tokens > MaxTokens;
    }

    private static int LineOf(SyntaxNode node) => node.Span.Start.Line + 1;

    private static string[] NamesOf(KeySyntax? key) => key is null
        ? [""]
        : [NameOf(key.Key), .. key.DotKeys.Select(static dotted => NameOf(dotted.Key))];

    private static string NameOf(BareKeyOrStringValueSyntax? name) =>
        (name as StringValueSyntax)?.Value ?? (name as BareKeySyntax)?.Key?.Text ?? "";

    private static string DigitsOf(SyntaxToken? number) =>
        (number?.Text ?? "").Replace("_", "", StringComparison.Ordinal).TrimStart('+');

    [GeneratedRegex(@"^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][-+]?[0-9]+)?$")]
    private static partial Regex JsonNumber();

    private static string Explain(DiagnosticMessage mistake, string line)
    {
        if (line.Split('=', 2) is [_, var value] && value.TrimStart().StartsWith("${", StringComparison.Ordinal))
            return "a variable must be in quotes, as in \"${NAME}\", also for a number";

        // Input methods and web pages give spaces, quotes and commas that look like those of ASCII.
        return line.ElementAtOrDefault(mistake.Span.Start.Column) is > '~' and var sign && !char.IsSurrogate(sign)
            ? $"has \"{sign}\" (U+{(int)sign:X4}) outside of a string, where TOML takes only ASCII"
            : $"is not valid TOML: {TomlMistakes.Sentence(mistake.Message)}";
    }

    /// <summary>One mistake often causes more in the same line, so only the first of each line counts.</summary>
    private static IEnumerable<FileProblem> MistakesOf(DocumentSyntax document, string text)
    {
        var lines = text.Split('\n');
        return
            from mistake in document.Diagnostics.DistinctBy(static it => it.Span.Start.Line).Take(FileProblem.MaxShown)
            let line = mistake.Span.Start.Line
            select new FileProblem(line + 1, Explain(mistake, lines.ElementAtOrDefault(line) ?? ""));
    }

    /// <summary>Returns the table that a header begins.</summary>
    private FileValue.Table Open(FileValue.Table root, TableSyntaxBase header)
    {
        var names = NamesOf(header.Name);
        var line = LineOf(header);
        var heading = header.Name?.Key is StringValueSyntax ? FileValue.Header.Quoted : FileValue.Header.Bare;
        if (IsTooDeep(names.Length, line))
            return new(line);
        if (header is not TableArraySyntax)
        {
            var named = Descend(root, names, line);
            if (named.Heading != FileValue.Header.None)
                NoteTwice(names, line, named);
            named.Heading = heading;
            return named;
        }

        var parent = Descend(root, names[..^1], line);
        var table = new FileValue.Table(line) { Heading = heading };
        parent.Fields.TryAdd(names[^1], new FileValue.Array(line));
        if (parent[names[^1]] is FileValue.Array array)
            array.Items.Add(table);
        else
            NoteTwice(names, line, parent[names[^1]]!);
        return table;
    }

    /// <summary>Follows a dotted name, and adds missing tables. In an array of tables, it means the last one.</summary>
    private FileValue.Table Descend(FileValue.Table table, string[] names, int line)
    {
        foreach (var name in names)
        {
            if (table[name] is not { } found)
                table.Fields[name] = found = new FileValue.Table(line);

            // A name can lead into an array that [[header]] has made, but not into one such as a = [{ b = 1 }].
            if (found is FileValue.Array { Items: [.., FileValue.Table { Heading: not FileValue.Header.None } last] })
                found = last;
            if (found is not FileValue.Table)
                NoteTwice(names, line, found);

            // After that error, the reading goes on in a table that is not part of the result.
            table = found as FileValue.Table ?? new(line);
        }

        return table;
    }

    private FileValue.Table Fill(FileValue.Table table, IEnumerable<KeyValueSyntax?> pairs, int depth)
    {
        foreach (var pair in pairs.OfType<KeyValueSyntax>())
        {
            var names = NamesOf(pair.Key);
            var line = LineOf(pair);
            if (IsTooDeep(depth + names.Length, line))
                continue;
            var parent = Descend(table, names[..^1], line);
            if (!parent.Fields.TryAdd(names[^1], ValueOf(pair.Value, line, depth + names.Length)))
                NoteTwice(names, line, parent[names[^1]]!);
        }

        return table;
    }

    private FileValue ValueOf(ValueSyntax? value, int line, int depth)
    {
        switch (value)
        {
            case StringValueSyntax text:
                return new FileValue.Text(line, text.Value ?? "");
            case DateTimeValueSyntax time:
                return new FileValue.Text(line, time.Token?.Text ?? "");
            case BooleanValueSyntax boolean:
                return new FileValue.Literal(line, boolean.Value ? "true" : "false");
            case IntegerValueSyntax whole:
                return IntegerOf(DigitsOf(whole.Token), line);
            case FloatValueSyntax number:
                var digits = DigitsOf(number.Token);
                if (!JsonNumber().IsMatch(digits))
                    Note(line, $"{digits} cannot be used; must be a number with digits");
                return new FileValue.Literal(line, digits);
            case InlineTableSyntax table:
                return Fill(new FileValue.Table(line), table.Items.Select(static item => item.KeyValue), depth);
            case ArraySyntax items:
                var array = new FileValue.Array(line);
                array.Items.AddRange(items.Items.Select(item => ValueOf(item.Value, LineOf(item), depth + 1)));
                return array;
            default:
                // The parser has reported a mistake here.
                return new FileValue.Literal(line, "null");
        }
    }

    /// <summary>The parser's own value wraps around at 64 bits, so this reads the digits.</summary>
    private FileValue.Literal IntegerOf(string digits, int line)
    {
        var radix = digits switch { ['0', 'x', _, ..] => 16, ['0', 'o', _, ..] => 8, ['0', 'b', _, ..] => 2, _ => 10 };
        var json = radix == 10 ? digits : ToDecimal(digits[2..], radix);

        // The message does not quote the digits, which can be a password.
        if (!JsonNumber().IsMatch(json) || !long.TryParse(json, CultureInfo.InvariantCulture, out _))
        {
            Note(line, $"has a number that is no integer of TOML; must be from {long.MinValue} to {long.MaxValue}. "
                + "Write it in a string, or the whole body as JSON in a string");
        }

        return new(line, json);
    }

    /// <summary>For example, "ff" with the radix 16 gives "255". It stops when the number is too large.</summary>
    private static string ToDecimal(string digits, int radix)
    {
        var sum = Int128.Zero;
        foreach (var digit in digits.TakeWhile(_ => sum <= long.MaxValue))
        {
            // For the letters a to f in either case, (digit & 7) + 9 is 10 to 15.
            var value = digit <= '9' ? digit - '0' : (digit & 7) + 9;
            sum = (sum * radix) + value;
        }

        return sum.ToString(CultureInfo.InvariantCulture);
    }

    private bool IsTooDeep(int depth, int line)
    {
        if (depth > FileValue.MaxDepth)
            Note(line, TooDeep);
        return depth > FileValue.MaxDepth;
    }

    private void NoteTwice(string[] names, int line, FileValue first) =>
        Note(line, $"{string.Join('.', names)} is given twice, first in line {first.Line}");

    private void Note(int line, string message)
    {
        if (_errors.Count < FileProblem.MaxShown)
            _errors.Add(new(line, message));
    }
}
