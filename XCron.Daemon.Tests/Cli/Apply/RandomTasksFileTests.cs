using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Apply;

namespace XCron.Daemon.Tests.Cli.Apply;

/// <summary>Random tasks in a random form give the request that they stand for. XCRON_SEED replays a seed.</summary>
internal sealed class RandomTasksFileTests
{
    private static IEnumerable<int> Seeds =>
        int.TryParse(Environment.GetEnvironmentVariable("XCRON_SEED"), out var one) ? [one] : Enumerable.Range(1, 300);

    [Test]
    public void The_form_of_a_file_does_not_matter([Values] bool isJson)
    {
        foreach (var seed in Seeds)
        {
            var author = new Author(new Random(seed));
            var request = author.Request();
            var text = isJson ? author.Json(request) : author.Toml(request, path: "");

            var file = new ApplyFile("f", text, author.Variables.GetValueOrDefault);

            Assert.That(file.Errors, Is.Empty, $"seed {seed}:\n{text}");
            var read = JsonNode.Parse(file.ToRequest());
            Assert.That(JsonNode.DeepEquals(read, request), $"seed {seed}:\n{text}\ngave {read}");
        }
    }

    private sealed class Author(Random random)
    {
        private static readonly string[] Pieces =
            ["a", " ", "日结", "é", "😀", "\"", "'", "\\", "\n", "\t", "#", "//", "=", ",", "[", "}", "${X}", "1"];

        public Dictionary<string, string> Variables { get; } = [];

        public JsonObject Request() => new() { ["set"] = Text(), ["tasks"] = new JsonArray([.. Some(4, Task)]) };

        public string Json(JsonNode? value) => value switch
        {
            JsonObject table => Listed("{", table.Select(one => $"{Escaped(one.Key)}:{Gap()}{Json(one.Value)}"), "}"),
            JsonArray list => Listed("[", list.Select(Json), "]"),
            _ when value!.GetValueKind() == JsonValueKind.String => Escaped(WithVariable((string)value!)),
            _ => value.ToJsonString(),
        };

        /// <summary>The lines of a table, and then the tables in it that get a header.</summary>
        public string Toml(JsonObject table, string path)
        {
            List<string> lines = [], sections = [];
            foreach (var (name, value) in table.OrderBy(_ => random.Next()))
            {
                var key = path + Key(name);
                if (value is JsonObject inner && Toss())
                    sections.Add($"[{Gap()}{key}]{LineEnd()}{Toml(inner, $"{key}.")}");
                else if (value is JsonArray { Count: > 0 } list && list.All(static one => one is JsonObject) && Toss())
                    sections.AddRange(list.Select(item => $"[[{key}]]{LineEnd()}{Toml(item!.AsObject(), $"{key}.")}"));
                else
                    lines.AddRange(Pairs(name, value).Select(pair => Gap() + pair + LineEnd()));
            }

            return string.Concat(lines.Concat(sections));
        }

        private JsonNode Task() => new JsonObject
        {
            ["name"] = Text(),
            ["format"] = Pick("0 9 * * *", "@every 5m"),
            ["retry"] = new JsonObject { ["max_attempts"] = random.Next(100) },
            ["callback"] = new JsonObject { ["url"] = Text(), ["body"] = Table(depth: 0) },
        };

        private JsonObject Table(int depth) =>
            new(Some(3, Text).Distinct().Select(name => KeyValuePair.Create(name, (JsonNode?)Value(depth + 1))));

        private JsonNode Value(int depth) => random.Next(depth < 3 ? 6 : 4) switch
        {
            0 => JsonValue.Create(Text()),
            1 => JsonValue.Create(Toss() ? random.Next(300) : random.NextInt64(long.MinValue, long.MaxValue)),
            2 => JsonValue.Create(random.Next(-9999, 9999) / 100m),
            3 => JsonValue.Create(Toss()),
            4 => new JsonArray([.. Some(3, () => Value(depth + 1))]),
            _ => Table(depth),
        };

        private string Text() => string.Concat(Some(4, () => Pick(Pieces)));

        private IEnumerable<string> Pairs(string name, JsonNode? value) =>
            value is JsonObject { Count: > 0 } table && Toss()
                ? table.SelectMany(one => Pairs(one.Key, one.Value)).Select(pair => $"{Key(name)}{Gap()}.{pair}")
                : [$"{Key(name)}{Gap()}={Gap()}{Inline(value)}"];

        private string Inline(JsonNode? value) => value switch
        {
            JsonObject table => $"{{{string.Join(", ", table.SelectMany(one => Pairs(one.Key, one.Value)))}}}",
            JsonArray list => Listed("[", list.Select(Inline), "]", comment: "#"),
            JsonValue text when text.TryGetValue(out string? plain) => Quoted(WithVariable(plain), mayBreak: true),
            JsonValue number when number.TryGetValue(out long whole) && whole >= 0 => Pick(
                $"{whole}", $"+{whole}", $"0x{whole:X}", $"0b{whole:B}",
                whole.ToString("N0", CultureInfo.InvariantCulture).Replace(',', '_')),
            _ => value!.ToJsonString(),
        };

        private string Key(string name) =>
            name.Length > 0 && name.All(char.IsAsciiLetterOrDigit) && Toss() ? name : Quoted(name, mayBreak: false);

        private string Quoted(string text, bool mayBreak)
        {
            if (text.Contains('\'') || Toss())
                return Escaped(text, isToml: true);
            if (mayBreak && Toss())
                return $"'''\n{text}'''";
            return text.Contains('\n') ? Escaped(text, isToml: true) : $"'{text}'";
        }

        private string Escaped(string text, bool isToml = false) => '"' + string.Concat(
            text.EnumerateRunes().Select(rune => rune.Value switch
            {
                '"' or '\\' => $"\\{rune}",
                >= ' ' when random.Next(4) > 0 => $"{rune}",
                _ when isToml => $"\\U{rune.Value:X8}",
                _ => string.Concat($"{rune}".Select(static half => $"\\u{(int)half:x4}")),
            })) + '"';

        private string WithVariable(string text)
        {
            if (random.Next(4) > 0)
                return text.Replace("${", "$${", StringComparison.Ordinal);
            var name = $"V{Variables.Count}";
            Variables[name] = text;
            return $"${{{name}}}";
        }

        private string Listed(string open, IEnumerable<string> items, string close, string comment = "//")
        {
            var joined = string.Join(Pick(",", ", ", ",\n", $", {comment} it's \"a\" remark\n"), items);
            return $"{open}{Gap()}{joined}{(joined.Length > 0 && Toss() ? "," : "")}{Pick("", "\n")}{close}";
        }

        private string Gap() => Pick("", " ", "\t");

        private string LineEnd() => Pick("\n", "\n\n", " # it's \"a\" remark\n");

        private List<T> Some<T>(int most, Func<T> make) =>
            [.. Enumerable.Range(0, random.Next(most + 1)).Select(_ => make())];

        private string Pick(params string[] choices) => choices[random.Next(choices.Length)];

        private bool Toss() => random.Next(2) == 0;
    }
}
