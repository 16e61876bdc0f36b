using System.IO.Pipelines;
using System.Text;
using XCron.Daemon.Contract.Input;

namespace XCron.Daemon.Tests.Api.Operations.Backup;

[NonParallelizable]
internal sealed class LineReaderTests
{
    private const int MaxLineBytes = 20_000;

    [Test]
    public async Task Lines_are_those_of_the_text_however_it_arrives([Range(1, 20)] int seed)
    {
        var random = new Random(seed);
        var lines = Enumerable.Range(0, random.Next(1, 20))
            .Select(_ => random.Next(3) == 0 ? MaxLineBytes + random.Next(-14, -8) : random.Next(3 * MaxLineBytes))
            .Select(length => $$"""{"a":"\"}{{new string('x', length)}}"}""")
            .ToArray();
        var text = Encoding.UTF8.GetBytes(string.Join('\n', lines) + (random.Next(2) == 0 ? "\n" : ""));
        var pipe = new Pipe(
            new PipeOptions(useSynchronizationContext: false, pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        var writing = WriteAsync(pipe.Writer, text, random);

        var read = await ReadAsync(pipe.Reader.AsStream());
        await writing;

        Assert.That(
            read,
            Is.EqualTo(lines.Select((line, i) => $"{i + 1} {(line.Length > MaxLineBytes ? "too long" : line)}")),
            $"seed {seed}");
    }

    /// <summary>The search for the end of a value skips bytes only if it has several.</summary>
    [Test]
    public async Task Damaged_text_has_the_same_lines_whole_and_byte_by_byte([Range(1, 20)] int seed)
    {
        string[] parts = ["{", "{", "}", "}", "[", "]", "\"", "\"", "\\", "\n", " ", "a", "\"expect\":", "\"a\":"];
        var text = Encoding.UTF8.GetBytes(string.Concat(new Random(seed).GetItems(parts, 3000)));

        var whole = await ReadAsync(new MemoryStream(text));

        Assert.That(whole, Is.EqualTo(await ReadAsync(new SingleBytes(text))), $"seed {seed}");
    }

    [TestCase("")]
    [TestCase(" \r\n\uFEFF\n")]
    [TestCase("\uFEFF{}\n\n\uFEFF{}", "1 {}", "3 {}")]
    [TestCase("{}{} {}\r{}", "1 {}", "1 {} ", "1 {}\r", "1 {}")]
    [TestCase("{\n \"a\": [\n  {}\n ]\n}\n{}", "1 {\n \"a\": [\n  {}\n ]\n}", "6 {}")]
    [TestCase("{\"a\":\"\\\\\"}\n{\"a\":\"}{\"}", "1 {\"a\":\"\\\\\"}", "2 {\"a\":\"}{\"}")]
    [TestCase("{\"a\":{\n{}", "1 {\"a\":{\n", "2 {}")]
    [TestCase("{\"a\n{}", "1 {\"a", "2 {}")]
    [TestCase("{},\"a\":{}}\nwords\n{}", "1 {},\"a\":{}}", "2 words", "3 {}")]
    [TestCase("{}\n{\"a\":{}", "1 {}", "2 cut off")]
    public async Task A_value_ends_with_its_brackets_and_a_damaged_one_with_its_line(
        string text, params string[] expected) =>
        Assert.That(await ReadAsync(new MemoryStream(Encoding.UTF8.GetBytes(text))), Is.EqualTo(expected));

    [Test]
    public void A_long_line_is_refused_while_clients_use_all_their_memory()
    {
        ClientMemory.Hold(ClientMemory.MaxBytes);
        var reading = ReadAsync(new MemoryStream(new byte[MaxLineBytes]));
        ClientMemory.Release(ClientMemory.MaxBytes);

        Assert.That(reading.Exception?.InnerException, Is.TypeOf<InsufficientMemoryException>());
    }

    private static async Task<List<string>> ReadAsync(Stream text)
    {
        using var reader = new LineReader(text, MaxLineBytes);
        var read = new List<string>();
        while (await reader.NextAsync(CancellationToken.None) is { } line)
        {
            var value = line.IsTooLong ? "too long" : line.IsCutOff ? "cut off" : null;
            read.Add($"{line.Number} {value ?? Encoding.UTF8.GetString(line.Bytes.Span)}");
        }

        return read;
    }

    private static async Task WriteAsync(PipeWriter writer, byte[] text, Random random)
    {
        for (var written = 0; written < text.Length;)
        {
            var piece = Math.Min(text.Length - written, random.Next(1, random.Next(2) == 0 ? 4 : 9000));
            await writer.WriteAsync(text.AsMemory(written, piece));
            written += piece;
        }

        await writer.CompleteAsync();
    }

    private sealed class SingleBytes(byte[] text) : MemoryStream(text)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..1], cancellationToken);
    }
}
