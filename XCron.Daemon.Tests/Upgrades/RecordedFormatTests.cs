using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>
/// What released versions wrote is understood for ever. The files beside this one were written by those versions. A
/// test that fails here is never mended by changing them.
/// </summary>
[Category("EndToEnd")]
internal sealed class RecordedFormatTests : DaemonFixture
{
    /// <summary>Written by a build between 0.1 and 0.2 that still had the old number, and was never released.</summary>
    private const string Unreleased = "data-0.1.0.zip";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    /// <summary>Fields that nodes only told each other, and never stored. Their numbers are reserved.</summary>
    private static readonly string[] Retired = ["keysEmptiedBy", "proof", "pushesSnapshots"];

    private static IEnumerable<string> Messages => Files("messages-*.txt");

    private static IEnumerable<TestCaseData> Directories => NewestAsSmoke(Files("data-*.zip").Except([Unreleased]));

    private static IEnumerable<string> Backups => Files("backup-*.jsonl");

    private static IEnumerable<TestCaseData> Histories => NewestAsSmoke(Files("history-*.jsonl"));

    [TestCaseSource(nameof(Messages))]
    public async Task Messages_have_kept_their_meaning(string file)
    {
        var lines = await File.ReadAllLinesAsync(Path.Combine(RecordCommand.Folder, file));

        using (Assert.EnterMultipleScope())
        {
            foreach (var line in lines)
            {
                var (message, meaning) = RecordedMessages.Read(line);
                Assert.That(message, Is.Not.Null, $"there is no {line.Split(' ')[0]} any more");
                AssertHas(Parse($"{message}"), Parse(meaning), line.Split(' ')[0]);
            }
        }
    }

    [TestCaseSource(nameof(Directories))]
    [Category("Slow")]
    public async Task A_data_directory_is_opened_with_all_its_tasks(string file)
    {
        var daemon = await OpenAsync(file);
        await daemon.WaitUntilReadyAsync();

        using var client = new HttpClient();
        var tasks = await client.GetStringAsync(new Uri($"{daemon.HttpAddress}/xcron/export"));

        var recorded = await File.ReadAllTextAsync(
            Path.Combine(RecordCommand.Folder, file.Replace("data", "tasks").Replace(".zip", ".jsonl")));
        AssertHas(ParseLines(tasks), ParseLines(recorded), "tasks");
        await daemon.CreateOneShotAsync(NowMs / 1000, $"{Receiver.Url}/works");
        await Receiver.WaitForAsync(1, Limit);
    }

    [TestCaseSource(nameof(Histories))]
    [Category("Slow")]
    public async Task A_data_directory_is_opened_with_its_history(string file)
    {
        var recorded = await File.ReadAllTextAsync(Path.Combine(RecordCommand.Folder, file));
        var data = file.Replace("history", "data").Replace(".jsonl", ".zip");

        var daemon = await OpenAsync(data, "--history.keep", "3650d");

        await daemon.WaitUntilReadyAsync();
        Assert.That(recorded, Is.Not.Empty);

        // A row shows the address that its node has now.
        var expected = Regex.Replace(recorded, "\"node\":\"[^\"]+\"", $"\"node\":\"{daemon.Address}\"");
        AssertHas(await RecordCommand.HistoryOfAsync(daemon), ParseLines(expected), "rows");
    }

    [TestCaseSource(nameof(Backups))]
    [Category("Slow")]
    public async Task A_backup_and_its_data_directory_give_all_that_the_backup_has(string file)
    {
        var recorded = await File.ReadAllTextAsync(Path.Combine(RecordCommand.Folder, file));
        var opened = await OpenAsync(file.Replace("backup", "data").Replace(".jsonl", ".zip"));
        var restored = await Daemons.StartOneAsync();
        await opened.WaitUntilReadyAsync();

        var import = await restored.PostAsync("/xcron/import?paused=false", recorded);

        Assert.That(import.GetProperty("code").GetInt32(), Is.Zero, $"{import}");
        using var client = new HttpClient();
        foreach (var daemon in (DaemonProcess[])[opened, restored])
        {
            // The first line has the time of the backup and the version that wrote it. The journal gets an entry for
            // the restore, which the last line counts.
            var backup = await client.GetStringAsync(new Uri($"{daemon.HttpAddress}/xcron/backup"));
            var lines = backup.Split('\n').Skip(1)
                .Where(line => !line.Contains("\"action\":\"restore\"") || recorded.Contains(line));
            var expected = Regex.Replace(recorded.Split('\n', 2)[1], "(\"end\":true,)\"changes\":[0-9]+,", "$1");
            AssertHas(ParseLines(string.Join('\n', lines)), ParseLines(expected), "lines");
        }
    }

    [Test]
    [Category("Slow")]
    [Category("Smoke")]
    public async Task Every_released_route_field_setting_and_flag_is_still_there()
    {
        var released = Files("names-*.txt")
            .SelectMany(file => File.ReadLines(Path.Combine(RecordCommand.Folder, file)));

        var names = await PublicNames.OfAsync(await Daemons.StartOneAsync());

        Assert.That(released, Is.Not.Empty);
        Assert.That(released.Except(names), Is.Empty);
    }

    [Test]
    [Category("Slow")]
    public async Task Data_of_an_unreleased_build_is_refused_with_the_way_out_and_its_export_is_taken_over()
    {
        var former = await OpenAsync(Unreleased);
        var daemon = await Daemons.StartOneAsync();
        using var tasks = new ByteArrayContent(
            await File.ReadAllBytesAsync(Path.Combine(RecordCommand.Folder, "tasks-0.1.0.jsonl")));
        using var client = new HttpClient();

        using var import = await client.PostAsync(new Uri($"{daemon.HttpAddress}/xcron/import?paused=false"), tasks);

        var answer = Parse(await import.Content.ReadAsStringAsync());
        using (Assert.EnterMultipleScope())
        {
            Assert.That(await former.WaitForExitAsync(Limit), Is.EqualTo(1));
            Assert.That(former.Output, Does.Contain("Start the version that wrote it").And.Contains("export"));
            Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, $"{answer}");
            Assert.That(answer.GetProperty("data").GetProperty("created").GetInt32(), Is.EqualTo(4));
        }
    }

    /// <summary>Every change must open the three newest files. ".ci/release processes" opens all of them.</summary>
    private static IEnumerable<TestCaseData> NewestAsSmoke(IEnumerable<string> files) => files
        .OrderByDescending(static file => Version.Parse(Regex.Match(file, @"\d+\.\d+\.\d+").Value))
        .Select(static (file, age) => age < 3 ? new TestCaseData(file).SetCategory("Smoke") : new TestCaseData(file));

    private static IEnumerable<string> Files(string pattern) =>
        Directory.EnumerateFiles(RecordCommand.Folder, pattern).Select(static file => Path.GetFileName(file)).Order();

    private async Task<DaemonProcess> OpenAsync(string file, params string[] options)
    {
        var directory = Directory.CreateTempSubdirectory("xcron-former-").FullName;
        await ZipFile.ExtractToDirectoryAsync(Path.Combine(RecordCommand.Folder, file), directory);
        var daemon = Daemons.AddIn(directory, Ports.Free(), options);
        daemon.Start();
        return daemon;
    }

    /// <summary>All that was said then is said now; there may be more.</summary>
    private static void AssertHas(JsonElement now, JsonElement then, string path)
    {
        if (then.ValueKind == JsonValueKind.Object && now.ValueKind == JsonValueKind.Object)
        {
            foreach (var field in then.EnumerateObject().Where(static field => !Retired.Contains(field.Name)))
            {
                Assert.That(now.TryGetProperty(field.Name, out var value), $"{path}.{field.Name} is gone");
                if (value.ValueKind != JsonValueKind.Undefined)
                    AssertHas(value, field.Value, $"{path}.{field.Name}");
            }
        }
        else if (then.ValueKind == JsonValueKind.Array && now.ValueKind == JsonValueKind.Array)
        {
            Assert.That(now.GetArrayLength(), Is.EqualTo(then.GetArrayLength()), path);
            foreach (var (was, at) in then.EnumerateArray().Zip(Enumerable.Range(0, now.GetArrayLength())))
                AssertHas(now[at], was, $"{path}[{at}]");
        }
        else
        {
            Assert.That(now.GetRawText(), Is.EqualTo(then.GetRawText()), path);
        }
    }

    private static JsonElement ParseLines(string lines) =>
        Parse($"[{string.Join(',', lines.Split('\n', StringSplitOptions.RemoveEmptyEntries))}]");

    private static JsonElement Parse(string json)
    {
        using var document = JsonDocument.Parse(Encoding.UTF8.GetBytes(json));
        return document.RootElement.Clone();
    }
}
