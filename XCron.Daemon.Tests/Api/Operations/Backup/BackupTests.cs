using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Backup;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api.Operations.Backup;

/// <summary>What happens to a backup on its way, and what an import says about it.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[WithAndWithoutType]
internal sealed class BackupTests
{
    private const string Import = "/xcron/import?paused=false";
    private const string DryRun = "/xcron/import?paused=false&dry_run=true";

    private readonly RunningHost _old = new();
    private readonly RunningHost _new = new();

    public static IEnumerable<TestCaseData> SavedForms()
    {
        yield return Form("a byte order mark", text => [.. Encoding.UTF8.Preamble, .. Utf8(text)]);
        yield return Form("PowerShell", text => Encoding.Unicode.GetBytes($"\uFEFF{text.ReplaceLineEndings("\r\n")}"));
        yield return Form("big-endian UTF-16", text => Encoding.BigEndianUnicode.GetBytes($"\uFEFF{text}"));
        yield return Form("curl --data", text => Utf8(text.ReplaceLineEndings("")));
        yield return Form("jq --sort-keys", text => Utf8(Indented(text)));
        yield return Form("jq, UTF-16, gzip", text => Gzip(Encoding.Unicode.GetBytes($"\uFEFF{Indented(text)}")));

        static TestCaseData Form(string name, Func<string, byte[]> save) =>
            new TestCaseData(save).SetArgDisplayNames(name);
    }

    [SetUp]
    public async Task SetUp()
    {
        await _old.Host.PostAsync("/xcron/setQueue", """{"name":"pay","max_concurrent":3}""");
        await _old.Host.PostAsync("/xcron/createTask", """
            {"type":1,"format":"0 * * * *","name":"settle","queue":"pay","tags":{"team":"财务"},
             "callback":{"url":"http://a.test","body":{"a":[1,{"b":"\\ } 元"}]}}}
            """);
        _old.Run(1001, httpStatus: 500, answer: "busy");
        _old.Run(await _old.CreateAsync("once", when: "\"type\":2,\"format\":\"+1m\""));
    }

    [Test]
    public async Task A_backup_names_its_format_ends_with_its_numbers_and_is_plain_ASCII()
    {
        var lines = await LinesAsync();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(lines[0], Does.StartWith("""{"format":"xcron-backup","version":8,"time":"""));
            Assert.That(lines[1..3], Has.All.StartWith("""{"change":{"""));
            Assert.That(lines[3], Is.EqualTo("""{"queue":{"name":"pay","max_concurrent":3}}"""));
            Assert.That(
                lines[^1],
                Is.EqualTo("""{"end":true,"changes":2,"queues":1,"calendars":0,"failed_runs":1,"tasks":2}"""));
            Assert.That(lines, Has.Length.EqualTo(8).And.All.Matches<string>(line => Ascii.IsValid(line)));
        }
    }

    [TestCase("listRuns")]
    [TestCase("listRuns?status=failed")]
    [TestCase("listTasks")]
    [TestCase("listQueues")]
    public async Task The_restored_cluster_answers_as_the_old_one(string call)
    {
        await _new.Host.PostAsync(Import, await _old.Host.SaveAsync("backup"));
        await _new.Host.Parts.Runs.Seeded;

        var (before, after) = (await _old.Host.GetAsync($"/xcron/{call}"), await _new.Host.GetAsync($"/xcron/{call}"));
        Assert.That(after.Data.GetRawText(), Is.EqualTo(before.Data.GetRawText()));
    }

    [Test]
    public async Task The_same_backup_again_changes_nothing()
    {
        var backup = await _old.Host.SaveAsync("backup");
        await _new.Host.PostAsync(Import, backup);
        var hash = _new.State.StateHash();

        var again = await _new.Host.PostAsync(Import, backup);

        Assert.That(_new.State.StateHash(), Is.EqualTo(hash));
        Assert.That(again.Data.GetRawText(), Does.StartWith("""
            {"dry_run":false,"lines":8,"created":0,"unchanged":2,"finished":0,"failed":0,"errors":[],
            "overdue":0,"overdue_tasks":[],"one_time":0,"others":[{"kind":"changes","created":0,"unchanged":2},
            {"kind":"queues","created":0,"unchanged":1},{"kind":"failed_runs","created":0,"unchanged":1}]}
            """.ReplaceLineEndings("")));
    }

    [TestCaseSource(nameof(SavedForms))]
    public async Task A_backup_is_restored_however_it_was_saved(Func<string, byte[]> save) =>
        await AssertIsImportedAsync("backup", save);

    [TestCaseSource(nameof(SavedForms))]
    public async Task An_export_is_imported_however_it_was_saved(Func<string, byte[]> save)
    {
        await _old.Host.PostAsync("/xcron/deleteTask", """{"name":"once"}""");
        await _new.Host.PostAsync("/xcron/setQueue", """{"name":"pay"}""");

        await AssertIsImportedAsync("export", save);
    }

    [Test]
    public async Task A_backup_that_is_cut_off_anywhere_is_refused([Values(Import, DryRun)] string call)
    {
        var backup = await _old.Host.SaveAsync("backup");

        var cuts = Enumerable.Range(1, backup.Length - 2).Where(cut => cut % 37 == 0 || backup[cut - 1] == '\n');
        foreach (var cut in cuts)
        {
            var import = await new RunningHost().Host.PostAsync(call, backup[..cut]);
            Assert.That((import.Code, import.Message.Contains("cut off")), Is.EqualTo((1000, true)), import.Text);
        }

        var last = await _new.Host.PostAsync(call, string.Join('\n', (await LinesAsync())[..^1]));
        Assert.That(last.Data.GetProperty("created").GetInt32(), Is.EqualTo(2));
    }

    [TestCase(0, "its first line is missing")]
    [TestCase(5, "was written with 2 tasks, but has 1")]
    public async Task A_backup_that_has_lost_a_line_is_refused(int lost, string inMessage)
    {
        var lines = (await LinesAsync()).Where((_, index) => index != lost);

        var import = await _new.Host.PostAsync(Import, string.Join('\n', lines));

        Assert.That(import.Message, Does.Contain(inMessage));
    }

    [Test]
    public async Task A_cut_is_found_in_backups_that_were_joined()
    {
        var lines = await LinesAsync();

        var whole = await _new.Host.PostAsync(Import, string.Join('\n', [.. lines, .. lines]));
        var cut = await _new.Host.PostAsync(Import, string.Join('\n', [.. lines[..3], .. lines]));

        Assert.That(whole.Code, Is.Zero, whole.Text);
        Assert.That(cut.Data.GetProperty("stop").GetProperty("line").GetInt32(), Is.EqualTo(3));
    }

    [Test]
    public async Task A_backup_of_a_later_format_is_not_read()
    {
        var backup = (await _old.Host.SaveAsync("backup")).Replace("\"version\":8", "\"version\":9,\"more\":1");

        var import = await _new.Host.PostAsync(Import, backup);

        Assert.That(import.Message, Does.Contain("the backup has version 9"));
        Assert.That(_new.Host.Replica.Proposed, Is.Empty);
    }

    [Test]
    public async Task An_empty_file_has_a_warning([Values("", "\uFEFF\r\n")] string file)
    {
        var import = await _new.Host.PostAsync(Import, file);

        Assert.That(import.Data.GetProperty("warnings")[0].GetString(), Does.Contain("empty"));
    }

    [Test]
    public async Task An_error_that_was_saved_as_the_backup_is_named()
    {
        var saved = await _old.Host.GetAsync("/xcron/backup?consistency=none");

        var import = await _new.Host.PostAsync(Import, saved.Text);

        Assert.That(import.Message, Does.Contain("curl --fail").And.Contain("consistency is"));
    }

    [Test]
    public async Task A_compressed_file_that_is_damaged_is_refused()
    {
        var file = Gzip(Utf8(await _old.Host.SaveAsync("backup")));
        file[^6] ^= 1;

        var import = await ImportFileAsync(file);

        Assert.That(import.Message, Does.Contain("the file is damaged"));
    }

    [Test]
    public async Task A_compressed_file_is_refused_wherever_it_is_cut_off([Values("backup", "export")] string call)
    {
        var file = Gzip(Utf8(await _old.Host.SaveAsync(call)));

        for (var length = 2; length < file.Length; length++)
        {
            var import = await ImportFileAsync(file[..length], DryRun);
            Assert.That(import.Text, Does.Contain("named as gzip"), $"after {length} bytes");
        }
    }

    [Test]
    public async Task A_compressed_file_that_is_cut_off_is_imported_up_to_the_cut()
    {
        const int Count = (2 * ImportBatch.MaxItems) + 10;
        var file = Gzip(Utf8(string.Concat(Enumerable.Range(10_000, Count).Select(id => $"{Line(id, $"t{id}")}\n"))));

        var import = await ImportFileAsync(file[..^4]);

        Assert.That(import.Data.GetProperty("created").GetInt32(), Is.EqualTo(Count));
        Assert.That(import.Data.GetProperty("stop").GetProperty("line").GetInt32(), Is.EqualTo(Count + 1));
    }

    [Test]
    public async Task Invalid_UTF_16_is_refused_and_not_replaced()
    {
        var file = Encoding.Unicode.GetBytes($"\uFEFF{Line(1, "a")}".Replace("a.test", "a.test/~"));
        file[file.AsSpan().IndexOf("~\0"u8) + 1] = 0xD8;

        var import = await ImportFileAsync(file);

        Assert.That(import.Message, Does.Contain("not valid UTF-16"));
    }

    [Test]
    public async Task Gzip_without_its_header_is_refused_with_the_header()
    {
        var file = Gzip(Utf8(await _old.Host.SaveAsync("backup")));

        var import = await _new.Host.SendAsync(ApiHost.Request("POST", Import, file));

        Assert.That(import.Text, Does.Contain("Content-Encoding: gzip"));
    }

    [Test]
    public async Task A_dry_run_refuses_what_the_import_refuses()
    {
        await _new.Host.PostAsync("/xcron/setQueue", """{"name":"slow","max_concurrent":1}""");
        await _new.CreateAsync("taken");
        var file = string.Join(
            '\n', Line(1, "a"), Line(1, "a"), Line(1, "b"), Line(2, "a"), Line(3, "taken"), Line(1001, "c"),
            Line(4, "d", "pay"), """{"queue":{"name":"pay"}}""", Line(4, "d", "pay"), """{"queue":{"name":"slow"}}""",
            "{}");
        var hash = _new.State.StateHash();

        var dry = await _new.Host.PostAsync(DryRun, file);
        var isUntouched = _new.State.StateHash() == hash;
        var real = await _new.Host.PostAsync(Import, file);

        var errors = real.Data.GetProperty("errors").EnumerateArray().ToArray();
        using (Assert.EnterMultipleScope())
        {
            Assert.That(isUntouched);
            Assert.That(
                dry.Data.GetRawText().Replace("\"dry_run\":true", "\"dry_run\":false"),
                Is.EqualTo(real.Data.GetRawText()));
            Assert.That(
                errors.Select(error => error.GetProperty("line").GetInt32()), Is.EqualTo([3, 4, 5, 6, 7, 10, 11]));
            Assert.That(errors[4].GetProperty("message").GetString(), Does.Contain("\"pay\", which does not exist"));
        }
    }

    [Test]
    public async Task Without_enough_memory_a_dry_run_stops_where_the_import_stops()
    {
        _new.Host.MaxTaskBytes = _new.State.TaskBytes + 1_500_000;
        var file = string.Join('\n', Enumerable.Range(1, 4000).Select(id => Line(id, $"task-{id}")));

        var dry = await _new.Host.PostAsync(DryRun, file);
        var real = await _new.Host.PostAsync(Import, file);

        var created = real.Data.GetProperty("created").GetInt32();
        using (Assert.EnterMultipleScope())
        {
            Assert.That((dry.Code, real.Code), Is.EqualTo((1051, 1051)));
            Assert.That(created, Is.EqualTo(StateFixture.AllOf(_new.State).Count).And.Positive);
            Assert.That(dry.Data.GetProperty("created").GetInt32(), Is.EqualTo(created));
            Assert.That(real.Data.GetProperty("stop").GetProperty("line").GetInt32(), Is.EqualTo(created + 1));
            Assert.That(real.Message, Does.Not.Contain("othing was written"));
        }
    }

    [Test]
    public async Task A_backup_is_of_one_moment_while_commands_are_applied()
    {
        // Each entry adds a queue and its two tasks, so in every state there are twice as many tasks as queues.
        var log = new AppliedLog(_new.State);
        var definition = TaskDefinition.Parser.ParseFrom(_old.State.Find(new TaskId(1002))!.DefinitionBytes);
        definition.Name = "";
        var applying = Task.Run(() =>
        {
            for (var i = 1; i <= 400; i++)
            {
                definition.Queue = $"queue-{i}";
                RestoreItem TaskOf(int id) =>
                    new() { Task = new() { TaskId = id, Definition = definition.ToByteString() } };
                RestoreItem queue = new() { Queue = new() { Name = definition.Queue } };
                log.Apply(TaskCommands.EncodeRestore(new Restore { Items = { queue, TaskOf(i), TaskOf(1000 + i) } }));
            }
        });

        do
        {
            var last = JsonNode.Parse((await _new.Host.SaveAsync("backup")).Split('\n')[^2])!;
            Assert.That((int)last["tasks"]!, Is.EqualTo(2 * (int)last["queues"]!));
        }
        while (!applying.IsCompleted);
        await applying;
    }

    [Test]
    public async Task A_dry_run_refuses_another_one_only_until_its_response_begins()
    {
        var (file, upload) = (await _old.Host.SaveAsync("backup"), new Pipe());
        var download = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        var first = ApiHost.Request("POST", DryRun);
        (first.Request.Body, first.Response.Body) = (upload.Reader.AsStream(), download.Writer.AsStream());
        var handling = _new.Host.Endpoints.HandleAsync(first);

        var during = await _new.Host.PostAsync(DryRun, file);
        await upload.Writer.WriteAsync(Utf8(file));
        await upload.Writer.CompleteAsync();
        await download.Reader.ReadAsync();
        var after = await _new.Host.PostAsync(DryRun, file);
        await download.Reader.CompleteAsync();
        await handling;

        Assert.That((during.Code, after.Code), Is.EqualTo((1051, 0)));
    }

    private static string Line(int id, string name, string queue = "default") =>
        $$"""{"task_id":"{{id}}","task":{"type":1,"format":"@daily","name":"{{name}}","queue":"{{queue}}","""
        + "\"callback\":{\"url\":\"http://a.test\"}}}";

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private static byte[] Gzip(byte[] bytes)
    {
        using var file = new MemoryStream();
        using (var gzip = new GZipStream(file, CompressionLevel.Fastest))
            gzip.Write(bytes);
        return file.ToArray();
    }

    private static string Indented(string text)
    {
        var options = new JsonSerializerOptions
        {
            WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        };
        return string.Join('\n', text.Split('\n')[..^1].Select(line => new JsonObject(
            JsonNode.Parse(line)!.AsObject().OrderBy(field => field.Key, StringComparer.Ordinal)
                .Select(field => KeyValuePair.Create(field.Key, field.Value?.DeepClone()))).ToJsonString(options)));
    }

    private async Task<string[]> LinesAsync() => (await _old.Host.SaveAsync("backup")).Split('\n')[..^1];

    /// <summary>Sends the file in small pieces, and names gzip as a client must.</summary>
    private Task<ApiAnswer> ImportFileAsync(byte[] file, string target = Import)
    {
        var context = ApiHost.ChunkedRequest(target, file, 7);
        context.Request.Headers.ContentEncoding = file is [0x1F, 0x8B, ..] ? "gzip" : "identity";
        return _new.Host.SendAsync(context);
    }

    private async Task AssertIsImportedAsync(string call, Func<string, byte[]> save)
    {
        var text = await _old.Host.SaveAsync(call);

        var import = await ImportFileAsync(save(text));

        Assert.That(import.Code, Is.Zero, import.Text);

        // The restore itself is one more entry of the journal.
        var lines = (await _new.Host.SaveAsync(call)).Replace("\"changes\":3", "\"changes\":2").Split('\n');
        Assert.That(lines.Where(line => !line.Contains("\"action\":\"restore\"")), Is.EqualTo(text.Split('\n')));
    }
}
