using System.Text;
using System.Text.Json;

namespace XCron.Daemon.Definitions.Files;

/// <summary>
/// Reads JSON with its line numbers. People edit these files, so comments and last commas are allowed.
/// </summary>
internal sealed class JsonFile
{
    private static readonly JsonReaderOptions Options = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = FileValue.MaxDepth,
    };

    private readonly byte[] _utf8;
    private readonly List<FileProblem> _errors;
    private readonly int _maxValues;

    // Invariant: _line is the line of the byte at _counted.
    private int _line = 1;
    private int _counted;

    private int _values;

    private JsonFile(string text, List<FileProblem> errors, int maxValues)
    {
        _maxValues = maxValues;
        _utf8 = Encoding.UTF8.GetBytes(text);
        _errors = errors;
    }

    /// <summary>After an error, the result has what came before it.</summary>
    public static FileValue.Table Read(string text, List<FileProblem> errors, int maxValues = int.MaxValue)
    {
        var file = new JsonFile(text, errors, maxValues);
        var json = new Utf8JsonReader(file._utf8, Options);
        var root = new FileValue.Table(0);
        try
        {
            json.Read();
            if (json.TokenType != JsonTokenType.StartObject)
            {
                errors.Add(new(file.LineOf(ref json), "must be a JSON object with set and tasks"));
                return root;
            }

            file.Fill(root, ref json);

            // Read throws if anything but comments and white space follows the object.
            if (file._values > maxValues)
                errors.Add(new(0, $"is too large; must have at most {maxValues} values"));
            else
                json.Read();
        }
        catch (JsonException wrong)
        {
            errors.Add(ProblemOf(wrong));
        }
        catch (InvalidOperationException)
        {
            errors.Add(new(file.LineOf(ref json), "a string has half of a surrogate pair; must be valid Unicode"));
        }

        return root;
    }

    /// <summary>Returns why the text is not strict JSON, or null.</summary>
    public static FileProblem? Check(string text)
    {
        try
        {
            JsonDocument.Parse(text, new JsonDocumentOptions { MaxDepth = FileValue.MaxDepth }).Dispose();
            return null;
        }
        catch (JsonException wrong)
        {
            return ProblemOf(wrong);
        }
    }

    /// <summary>
    /// For a word without quotes, the reader's message can quote the rest of the file, with its secrets. So that
    /// message is replaced. The reader counts lines from 0.
    /// </summary>
    private static FileProblem ProblemOf(JsonException wrong)
    {
        var reason = wrong.Message.Contains("invalid JSON literal", StringComparison.Ordinal)
            ? "a word without quotes must be true, false or null"
            : wrong.Message.Split(" LineNumber:")[0].TrimEnd('.');
        return new((int)(wrong.LineNumber ?? 0) + 1, $"is not valid JSON: {reason}");
    }

    private void Fill(FileValue parent, ref Utf8JsonReader json)
    {
        while (_values <= _maxValues && json.Read()
            && json.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
        {
            _values++;
            var line = LineOf(ref json);
            var name = parent is FileValue.Table ? json.GetString()! : null;
            if (name is not null)
                json.Read();
            FileValue value = json.TokenType switch
            {
                JsonTokenType.StartObject => new FileValue.Table(line),
                JsonTokenType.StartArray => new FileValue.Array(line),
                JsonTokenType.String => new FileValue.Text(line, json.GetString()!),
                _ => new FileValue.Literal(line, Encoding.UTF8.GetString(json.ValueSpan)),
            };
            if (parent is not FileValue.Table table)
                ((FileValue.Array)parent).Items.Add(value);
            else if (!table.Fields.TryAdd(name!, value) && _errors.Count < FileProblem.MaxShown)
                _errors.Add(new(line, $"{name} is given twice, first in line {table[name!]!.Line}"));
            if (value is FileValue.Table or FileValue.Array)
                Fill(value, ref json);
        }
    }

    private int LineOf(ref Utf8JsonReader json)
    {
        _line += _utf8.AsSpan(_counted..(int)json.TokenStartIndex).Count((byte)'\n');
        _counted = (int)json.TokenStartIndex;
        return _line;
    }
}
