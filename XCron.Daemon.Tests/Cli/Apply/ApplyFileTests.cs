using System.Text;
using System.Text.Json;
using XCron.Daemon.Cli.Apply;
using XCron.Daemon.Definitions;

namespace XCron.Daemon.Tests.Cli.Apply;

internal sealed class ApplyFileTests
{
    private static readonly Dictionary<string, string> Environment = new()
    {
        ["HOST"] = "pay.internal",
        ["ODD"] = "a\"b\\\n${HOST}'''",
        ["EMPTY"] = "",
        ["LARGE"] = new('x', 100_000),
    };

    [Test]
    public void Every_way_to_write_a_table_gives_the_same_request()
    {
        const string Toml = """
            set = "pay"

            [[tasks]]
            name = "a"
            callback.url = "u"
            callback.body.day = 1

            [[queues]]
            name = "q"

            [[tasks]]
            name = "b"
            [tasks.callback]
            url = "u"
            [tasks.callback.body]
            day = 1

            [[tasks]]
            "name" = 'c'
            callback = { url = "u", body = { day = 1 } }
            [[tasks.callback.body.rows]]
            n = 1
            """;
        const string Json = """
            // A remark.
            {"set": "pay", "tasks": [
              {"name": "a", "callback": {"url": "u", "body": { "day": 1 }}},
              {"name": "b", "callback": {"url": "u", "body": { "day": 1, }}},
              {"name": "c", "callback": {"url": "u", "body": { "day": 1, "rows": [{"n": 1}] }}},
            ], "queues": [{"name": "q"}]}
            """;

        var request = Encoding.UTF8.GetString(Read(Toml).ToRequest());

        Assert.That(request, Is.EqualTo(Encoding.UTF8.GetString(Read(Json).ToRequest())).And.Contains("{\"day\":1}"));
    }

    [TestCase("10.50", "10.50")]
    [TestCase("+1_000.000_000_000_000_000_000_1", "1000.0000000000000000001")]
    [TestCase("9007199254740993", "9007199254740993")]
    [TestCase("1E-7", "1E-7")]
    [TestCase("0xff", "255")]
    [TestCase("[0x7FFF_FFFF_FFFF_FFFF, 0o17, 0b101, 0x0A, -0, +7]", "[9223372036854775807,15,5,10,-0,7]")]
    [TestCase("[-9223372036854775808, -0.0, 1e-400]", "[-9223372036854775808,-0.0,1e-400]")]
    [TestCase("2026-10-01T09:00:00.1234560Z", "\"2026-10-01T09:00:00.1234560Z\"")]
    [TestCase("2026-10-01", "\"2026-10-01\"")]
    [TestCase("2026-10-01 09:00:00.250+08:00", "\"2026-10-01 09:00:00.250+08:00\"")]
    [TestCase("[2026-10-01, 09:30:00]", "[\"2026-10-01\",\"09:30:00\"]")]
    [TestCase("\"结算 😀 <&>\"", "\"结算 😀 <&>\"")]
    [TestCase("\"http://${HOST}/$${HOST}/$HOST/$$\"", "\"http://pay.internal/${HOST}/$HOST/$$\"")]
    public void Values_stay_as_they_were_written(string toml, string json) =>
        Assert.That(Read($"value = {toml}")["value"], Is.EqualTo(json));

    [Test]
    public void A_value_that_TOML_or_JSON_does_not_have_is_refused_with_its_line(
        [Values(
            "0xFFFFFFFFFFFFFFFF", "0x8000000000000000", "0x1_0000_0000_0000_0001", "0o1777777777777777777777",
            "0b1111111111111111111111111111111111111111111111111111111111111111", "9223372036854775808",
            "-9223372036854775809", "18446744073709551617", "007", "01.5", "-0x1", "-inf", "+nan", "2026-02-30")]
        string value) =>
        Assert.That(ErrorsOf($"a = [\n1,\n{value}]"), Is.Not.Empty.And.All.StartsWith("f:3: "));

    [TestCase("{ note = \"${ODD}\" }")]
    [TestCase("'{\"note\": \"${ODD}\", \"nothing\": null}'")]
    public void A_variable_cannot_break_out_of_its_string(string body)
    {
        var tasks = JsonElement.Parse(Read($"[[tasks]]\ncallback.body = {body}")["tasks"]!);

        var note = tasks[0].GetProperty("callback").GetProperty("body").GetProperty("note");
        Assert.That(note.GetString(), Is.EqualTo(Environment["ODD"]));
    }

    [TestCase("name = \"b\"", "f:3: task a: name is given twice, first in line 2")]
    [TestCase("name.x = 1", "f:3: task a: name is given twice, first in line 2")]
    [TestCase("[tasks.retry]\n[tasks.retry]", "f:4: task a: tasks.retry is given twice, first in line 3")]
    [TestCase("[tasks]", "f:3: task a: tasks is given twice, first in line 1")]
    [TestCase("jitter = inf", "f:3: task a: inf cannot be used")]
    [TestCase("jitter = ${N}", "f:3: task a: a variable must be in quotes")]
    [TestCase("title =\u00A0'a'", "f:3: task a: has \"\u00A0\" (U+00A0) outside of a string")]
    [TestCase("title = “结算”", "f:3: task a: has \"“\" (U+201C) outside of a string")]
    [TestCase("format = 0 9 * * *", "f:3: task a: is not valid TOML")]
    [TestCase("callback.url = \"${NOPE}\"", "f:3: task a: callback.url uses ${NOPE}, which is not set")]
    [TestCase("title = \"${HOST:-x}\"", "f:3: task a: title has a ${ that is no ${NAME}")]
    [TestCase("callback.body = \"a=1\"", "f:3: task a: the string in callback.body has no JSON object")]
    [TestCase("callback.body = '{\"n\": ${HOST}}'", "f:3: task a: the string in callback.body is not valid JSON")]
    [TestCase("[queues]", "f:3: queues must be a list; in TOML, begin each queue with [[queues]]")]
    public void An_error_names_the_line_and_the_task(string line, string error) =>
        Assert.That(ErrorsOf($"[[tasks]]\nname = \"a\"\n{line}\n").First(), Does.StartWith(error));

    [TestCase("{\"tasks\": [\n{\"name\": \"a\",\n\"name\": \"b\"}]}", "f:3: task a: name is given twice")]
    [TestCase("{\"tasks\": [\n{\"name\": \"a\"\n\"format\": \"b\"}]}", "f:3: task a: is not valid JSON")]
    [TestCase("{\"tasks\": [{},\n{\"title\":\n\"${NOPE}\"}]}", "f:2: task #2: title uses ${NOPE}")]
    [TestCase("{\"set\": \"\\ud800\"}", "f:1: a string has half of a surrogate pair")]
    [TestCase("{}\n{}", "f:2: is not valid JSON")]
    public void An_error_in_JSON_does_too(string json, string error) =>
        Assert.That(ErrorsOf(json).Single(), Does.StartWith(error));

    [Test]
    public void Mistakes_of_syntax_in_several_tasks_come_at_once()
    {
        var errors = ErrorsOf("[[tasks]]\nname = 'a'\nformat = \n\n[[tasks]]\nname = 'b'\ntitle = \"open\n");

        Assert.That(errors, Has.Some.StartsWith("f:3: task a: ").And.Some.StartsWith("f:7: task b: "));
    }

    [TestCase("key = \"Bearer hunter2\nother = 1")]
    [TestCase("key = 1 \"Bearer hunter2\"")]
    [TestCase("key = Bearer hunter2")]
    [TestCase("key = hunter2")]
    [TestCase("key = 'hunter2'\nkey = 'hunter2'")]
    [TestCase("[[tasks]]\ncallback.headers = 'Key: hunter2'")]
    [TestCase("{\"a\": tru, \"key\": \"hunter2\"}")]
    public void An_error_does_not_quote_secrets(string text) =>
        Assert.That(ErrorsOf(text), Is.Not.Empty.And.None.Contains("hunter2"));

    [Test]
    public void Deep_nesting_is_an_error_and_no_crash()
    {
        const int Depth = 20_000;
        string[] texts =
        [
            $"a = {new string('[', Depth)}",
            $"{string.Join('.', Enumerable.Repeat("a", Depth))} = 1",
            $"{{\"a\": {new string('[', Depth)}",
        ];

        Assert.That(texts.Select(ErrorsOf), Has.All.Not.Empty);
    }

    [TestCase("a = '", "12345678", 1 << 20, "'", "f: is too large; must have at most 8 MiB")]
    [TestCase("a = [", "1,", 200_000, "]", "f: is too large; must have at most 400000 names, values, signs and")]
    [TestCase("a = ['''it's # ''', ", "1,", 200_000, "]", "f: is too large; must have at most 400000 names")]
    [TestCase("a = \"", "\\q", 400_000, "\"", "f: is too large; must have at most 400000 names")]
    [TestCase("{\"a\": [", "1,", 400_000, "]}", "f: is too large; must have at most 400000 values")]
    [TestCase("a = '", "${LARGE}", 300, "'", "f:1: with ${LARGE} in a, the variables of the file give too much text")]
    public void A_file_past_a_limit_gets_one_error(string start, string part, int times, string end, string error) =>
        Assert.That(ErrorsOf(start + string.Concat(Enumerable.Repeat(part, times)) + end).Single(),
            Does.StartWith(error));

    [TestCase("", "a = \n", "")]
    [TestCase("", "a = 1\n", "")]
    [TestCase("a = '", "${NOPE}", "'")]
    [TestCase("{", "\"a\": 1,", "}")]
    public void Reading_stops_after_100_errors(string start, string part, string end) =>
        Assert.That(ErrorsOf(start + string.Concat(Enumerable.Repeat(part, 500)) + end), Has.Length.EqualTo(100));

    [Test]
    public void Only_the_first_unknown_fields_are_named_and_all_are_removed()
    {
        var file = Read(string.Concat(Enumerable.Range(0, 500).Select(static number => $"key{number} = 1\n")));

        file.KeepOnly(ApplyRequest.Fields);

        Assert.That(file.Errors, Has.Count.EqualTo(100));
        Assert.That(Encoding.UTF8.GetString(file.ToRequest()), Is.EqualTo("{}"));
    }

    [TestCase("Bearer $JOB_KEY", "write ${JOB_KEY}")]
    [TestCase("Bearer $hunter2", "write ${name}")]
    [TestCase("http://www$HOST/", "write ${HOST}")]
    [TestCase("$env:JOB_KEY", "write ${JOB_KEY}")]
    [TestCase("%JOB_KEY%", "write ${JOB_KEY}")]
    [TestCase("/?day=$(date +%F)", "X-Xcron-Scheduled-Time")]
    [TestCase("`date +%F`", "X-Xcron-Scheduled-Time")]
    [TestCase("$(echo hunter2)", "write ${NAME}")]
    public void What_a_shell_would_replace_gets_a_warning(string text, string advice) => Assert.That(
        Read($"[[tasks]]\ncallback.body.a = ['{text}']").Warnings.Single().In("f"),
        Does.StartWith("f:2: task #1: callback.body.a has").And.EndWith(advice).And.Not.Contain("hunter2"));

    [Test]
    public void Other_dollar_signs_get_no_warning() => Assert.That(
        Read("a = '${HOST} $${HOST} $5 ?$filter=%E4%BDA%20 query($id) $.a pa$SWORD `code`'").Warnings, Is.Empty);

    [Test]
    public void An_empty_variable_gets_one_warning()
    {
        var file = Read("a = \"${EMPTY}\"\nb = \"${EMPTY}\"");

        Assert.That(file.Warnings.Single().In("f"), Is.EqualTo("f:1: a uses ${EMPTY}, which is empty"));
    }

    [TestCase("""{"a": [1, {"b c": "x"}], "d": 10.50}""", """{ a = [1, { "b c" = "x" }], d = 10.50 }""")]
    [TestCase("""{"${a}":"${b}$${c}"}""", """{ "${a}" = "$${b}$$${c}" }""")]
    [TestCase("""{"a": null, "b": "${c}"}""", """'{"a": null, "b": "$${c}"}'""")]
    [TestCase("""[123456789012345678901234567890]""", """'[123456789012345678901234567890]'""")]
    [TestCase("""[18446744073709551615]""", """'[18446744073709551615]'""")]
    [TestCase("""[-0,1.10,1E+2]""", """[-0, 1.10, 1E+2]""")]
    [TestCase("""{"a":1,"a":2}""", """'{"a":1,"a":2}'""")]
    [TestCase("""["\ud800"]""", """'["\ud800"]'""")]
    [TestCase("[\"it's\",\nnull]", "\"[\\\"it's\\\",\\nnull]\"")]
    [TestCase("[\"\u202e\u009b\"]", "[\"\\u202E\\u009B\"]")]
    public void A_body_is_written_so_that_it_is_read_back(string json, string toml)
    {
        var body = JsonElement.Parse(json);

        var tasks = JsonElement.Parse(Read($"[[tasks]]\ncallback.body = {TomlText.Body(body)}")["tasks"]!);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(TomlText.Body(body), Is.EqualTo(toml));
            var read = tasks[0].GetProperty("callback").GetProperty("body");
            Assert.That(TomlText.Compact(read), Is.EqualTo(TomlText.Compact(body)));
        }
    }

    private static string[] ErrorsOf(string text) =>
        [.. new ApplyFile("f", text, Environment.GetValueOrDefault).Errors.Select(error => error.In("f"))];

    private static ApplyFile Read(string text)
    {
        var file = new ApplyFile("f", text, Environment.GetValueOrDefault);
        Assert.That(file.Errors, Is.Empty);
        return file;
    }
}
