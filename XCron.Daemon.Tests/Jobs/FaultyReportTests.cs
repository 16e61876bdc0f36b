using System.Text;
using System.Text.Json;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.State.Rules;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Finished work must not be sent again because something else in its report is wrong.</summary>
internal sealed class FaultyReportTests
{
    private const string Token = "1.000102030405060708090a0b0c0d0e0f";

    [TestCase(""" "message": 7""", null, "ignored: message is not a string")]
    [TestCase(""" "message": {"a": ["}", 1]}""", null, "ignored: message is not a string")]
    [TestCase(""" "message": "a\ud83d b\ud83d\ude00" """, "a\uFFFD b😀", "half of a surrogate pair")]
    [TestCase(""" "message": "a", "message": "b" """, "b", "\"message\" is given twice")]
    [TestCase("\"message\": \"two\nlines, \\\"C:\\dir\\\"\"", "two\nlines, \"C:\\dir\"", "not JSON")]
    [TestCase(""" "progress": 40, "message": "m" """, "m", "ignored: progress is not a number, 0 to 1")]
    [TestCase(""" "progress": NaN, "message": "m" """, "m", "ignored: progress")]
    [TestCase(""" "progress": , "message": "m" """, "m", "ignored: progress")]
    [TestCase(""" "retry": "never" """, null, "ignored: retry is not true or false")]
    [TestCase(""" "mesage": "m" """, null, "did you mean \"message\"?")]
    [TestCase(""" "\ud800": [[1], {"status": "failed"}]""", null, "ignored: unknown field")]
    [TestCase(""" "status": "OK" """, null, "\"status\" is given twice")]
    public async Task A_report_with_a_valid_token_and_status_counts(string fault, string? message, string warning)
    {
        using var world = await StartAsync();

        var data = await world.DoAsync(
            "reportRun", $$"""{ {{fault}}, "token": "{{world.Calls[0].Token}}", "status": "ok"}""");

        var run = (await world.RunsAsync("job")).Single();
        using (Assert.EnterMultipleScope())
        {
            Assert.That(run.GetProperty("status").GetString(), Is.EqualTo("ok"));
            Assert.That(run.TryGetProperty("message", out var kept) ? kept.GetString() : null, Is.EqualTo(message));
            Assert.That(WarningsOf(data).Single(), Does.Contain(warning));
        }
    }

    [Test]
    public async Task Only_a_faulty_report_has_warnings_and_its_right_fields_count()
    {
        using var world = await StartAsync();
        var fields = $"\"token\": \"{world.Calls[0].Token}\", \"message\": \"{new string('x', 1024)}\"";

        var right = await world.DoAsync("reportRun", $$"""{ {{fields}}, "status": "running"}""");
        var faulty = await world.DoAsync(
            "reportRun", $$"""{ {{fields}}, "status": "failed", "retry": false, "a": 1}""");
        await world.PassAsync(5);

        Assert.That((right.GetRawText(), WarningsOf(faulty).Length), Is.EqualTo(("""{"stop":false}""", 1)));
        Assert.That((await world.StatusesAsync("job"), world.Calls.Count), Is.EqualTo(("failed", 1)));
    }

    [TestCase("x", 1025, 1024)]
    [TestCase("支", 342, 341)]
    [TestCase("😀", 60_000, 256)]
    public void A_long_message_is_cut_after_a_whole_character(string letter, int count, int kept)
    {
        var error = ReportReader.Read(
            Body($", \"message\": \"{string.Concat(Enumerable.Repeat(letter, count))}\"}}"),
            ReportRules.MaxMessageBytes, out var report, out var warnings);

        Assert.That(error, Is.Null);
        Assert.That(report.Message, Is.EqualTo(string.Concat(Enumerable.Repeat(letter, kept))));
        Assert.That(warnings.Single().English, Does.StartWith("cut: message has"));
    }

    [Test]
    public void A_cut_leaves_no_part_of_the_token()
    {
        ReportReader.Read(
            Body($", \"message\": \"{new string('x', 1000)}{Token}\"}}"), ReportRules.MaxMessageBytes, out var report,
            out _);

        Assert.That(report.Message, Does.EndWith("x1.***"));
    }

    [TestCase(", \"message\": \"caf\u00E9\"}", "caf\uFFFD", "not valid UTF-8")]
    [TestCase(", \"message\": \"said \"no\" twice\"}", "said ", "the rest was ignored")]
    [TestCase(", \"message\": \"cut o", "", "the rest was ignored")]
    [TestCase(",}", "", "trailing comma")]
    [TestCase("} and more", "", "the rest was ignored")]
    public void A_damaged_body_counts_as_far_as_it_can_be_read(string latin1, string message, string warning)
    {
        var error = ReportReader.Read(
            (byte[])[.. Body(""), .. Encoding.Latin1.GetBytes(latin1)], ReportRules.MaxMessageBytes, out var report,
            out var warnings);

        Assert.That((error?.Message, report.Message), Is.EqualTo(((string?)null, message)));
        Assert.That(warnings.Single().English, Does.Contain(warning));
    }

    [Test]
    public void Thousands_of_unknown_fields_make_few_warnings()
    {
        var fields = string.Concat(Enumerable.Range(0, 5000).Select(static number => $", \"f{number}\": 1"));

        ReportReader.Read(Body($"{fields}}}"), ReportRules.MaxMessageBytes, out _, out var warnings);

        Assert.That(warnings, Has.Length.EqualTo(10));
    }

    private static byte[] Body(string rest) =>
        Encoding.UTF8.GetBytes($"{{\"token\": \"{Token}\", \"status\": \"ok\"{rest}");

    private static string[] WarningsOf(JsonElement data) =>
        [.. data.GetProperty("warnings").EnumerateArray().Select(static warning => $"{warning}")];

    private static async Task<JobWorld> StartAsync()
    {
        var world = new JobWorld();
        await world.CreateAsync("job", "+1s", """ "async": {"timeout": 600}""");
        await world.PassAsync(1.5);
        return world;
    }
}
