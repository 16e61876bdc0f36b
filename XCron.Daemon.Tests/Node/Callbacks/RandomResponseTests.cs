using System.Text;

namespace XCron.Daemon.Tests.Node.Callbacks;

/// <summary>A random text is read the same in every form of a response. XCRON_SEED replays a seed.</summary>
internal sealed class RandomResponseTests
{
    private static readonly (string Charset, string Letters)[] Alphabets =
    [
        ("utf-8", "aZ0é库存€"), ("utf-16", "aZ0é库上"), ("utf-16BE", "aZ0é库上"), ("gbk", "aZ0库存未知"), ("big5", "aZ0庫存許"),
        ("shift_jis", "aZ0在庫なソ"), ("iso-8859-1", "aZ0éü"), ("windows-1252", "aZ0é€"),
    ];

    private static readonly string[] OtherLines =
        ["Server: a", "Connection: close", "X-Folded: a\r\n b", "PHP Warning: PHP Startup: no module", "no colon"];

    private static IEnumerable<int> Seeds =>
        int.TryParse(Environment.GetEnvironmentVariable("XCRON_SEED"), out var one) ? [one] : Enumerable.Range(1, 400);

    [Test]
    public async Task A_whole_response_gives_its_text_and_one_that_is_cut_off_never_succeeds()
    {
        foreach (var seed in Seeds)
        {
            var random = new Random(seed);
            var (charset, letters) = Pick(random, Alphabets);
            var text = random.GetString(letters, random.Next(1, 200));
            var response = Write(random, text, charset);
            var pieceBytes = random.Next(1, 300);

            var expected = await ScriptedService.CallAsync(response, pieceBytes, $"\"{text}\"");
            var other = await ScriptedService.CallAsync(response, pieceBytes, "\"other\"");
            var cut = await ScriptedService.CallAsync(
                response[..random.Next(response.Length - 2)], pieceBytes, $"\"{text}\"");

            Assert.That(
                (expected.IsOk, other.IsOk, other.Text, cut.IsOk), Is.EqualTo((true, false, text, false)),
                $"XCRON_SEED={seed}: {expected.Error}\n{Encoding.Latin1.GetString(response)}");
        }
    }

    private static byte[] Write(Random random, string text, string charset)
    {
        List<string> headers = [.. OtherLines.Where(_ => random.Next(4) == 0)];
        var encoding = CodePagesEncodingProvider.Instance.GetEncoding(charset) ?? Encoding.GetEncoding(charset);
        var mark = random.Next(2) == 0 ? encoding.GetPreamble() : [];
        byte[] body = [.. mark, .. encoding.GetBytes(text)];
        if ((mark.Length == 0 && charset != "utf-8") || random.Next(2) == 0)
            headers.Add($"Content-Type: text/plain{Pick(random, [$"; charset={charset}", $";Charset=\"{charset}\""])}");

        var codings = random.GetItems<string>(["gzip", "deflate", "br"], random.Next(3));
        body = codings.Aggregate(body, ScriptedService.Pack);
        if (codings.Length > 0)
            headers.Add($"Content-Encoding: {string.Join(", ", codings)}");

        // Without a length or chunks, the body ends with the connection.
        var version = Pick(random, ["1.0", "1.1"]);
        if (random.Next(3) == 0)
        {
            headers.Add($"Content-Length: {body.Length}");
        }
        else if (version == "1.1" && random.Next(2) == 0)
        {
            headers.Add("Transfer-Encoding: chunked");
            body = [.. body.Chunk(random.Next(1, 50)).Append([]).SelectMany(ChunkOf)];
        }

        var lines = headers.ToArray();
        random.Shuffle(lines);
        var head = string.Join(Pick(random, ["\r\n", "\n"]), [$"HTTP/{version} 200 OK", .. lines, "", ""]);
        return [.. Encoding.ASCII.GetBytes(head), .. body];
    }

    private static IEnumerable<byte> ChunkOf(byte[] bytes) =>
        [.. Encoding.ASCII.GetBytes($"{bytes.Length:x}\r\n"), .. bytes, .. "\r\n"u8];

    private static T Pick<T>(Random random, T[] choices) => choices[random.Next(choices.Length)];
}
