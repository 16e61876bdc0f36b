using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.Jobs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api.Operations.Backup;

/// <summary>Whatever calls a node accepts, its backup restores into an equal node. XCRON_SEED replays a seed.</summary>
[Parallelizable(ParallelScope.All)]
internal sealed class AcceptedIsRestoredTests
{
    private const int Calls = 120;
    private const int CallsPerBackup = 20;

    private static readonly int[] RequestLimits = [1024, 4096, 20_000, 64 * 1024, 256 * 1024];

    private static IEnumerable<int> ManySeeds =>
        int.TryParse(Environment.GetEnvironmentVariable("XCRON_SEED"), out var one) ? [one] : Enumerable.Range(5, 140);

    [Test]
    [Category("Slow")]
    public Task A_few_seeds([Range(1, 4)] int seed) => RunAsync(seed);

    [TestCaseSource(nameof(ManySeeds))]
    [Category("Slow")]
    [Category("Release")]
    public Task Many_seeds(int seed) => RunAsync(seed);

    [Test]
    [Category("Slow")]
    public async Task The_calls_use_every_field_of_a_task()
    {
        HashSet<string> accepted = [];
        foreach (var seed in Enumerable.Range(1, 40))
        {
            using var world = new JobWorld();
            var user = new ExtremeUser(world, seed, 4096) { Accepted = accepted };
            for (var call = 0; call < Calls; call++)
                await user.ActAsync();
        }

        var fields = TaskFields.All.Where(static field => field is not ObjectField)
            .Except([TaskFields.Type, TaskFields.Name, TaskFields.TaskId, TaskFields.Rewind, TaskFields.RenamedFrom])
            .Except([TaskFields.IfRevision])
            .Select(static field => field.Path);
        string[] calls = ["apply", "changeTasks", "dismissRun", "drainPeer", "reportRun", "retryRun", "runFailed"];
        Assert.That(fields.Concat(calls).Except(accepted), Is.Empty, "never accepted");
    }

    [TestCase("null", 0)]
    [TestCase("\"Mars/Olympus\"", ApiCode.UnknownTimezone)]
    public async Task An_interval_always_has_a_known_zone(string zone, int code)
    {
        using var world = new JobWorld();
        await world.CreateAsync("a", "@every 1h");
        var before = world.Tasks.FindByName("a")!.DefinitionBytes;

        var answer = await world.PostAsync("updateTask", $$"""{"name":"a","timezone":{{zone}}}""");

        Assert.That(answer.Code, Is.EqualTo(code));
        Assert.That(world.Tasks.FindByName("a")!.DefinitionBytes, Is.EqualTo(before));
    }

    [Test]
    public async Task Long_header_names_are_restored_also_as_0_4_wrote_them([Values] bool isOf04)
    {
        using var world = new JobWorld();
        var headers = Enumerable.Range(0, 64).Select(static number => $"\"{new string('+', 200)}{number}\":\"\"");
        await world.DoAsync("createTask", $$"""
            {"type":1,"name":"a","format":"@daily",
             "callback":{"url":"http://a","headers":{ {{string.Join(',', headers)}} } } }
            """);
        await world.DoAsync("deleteTask", """{"name":"a"}""");
        var backup = await world.BackupAsync();
        if (isOf04)
            backup = Regex.Replace(backup, ",\"stored_values\":\"[^\"]*\"", "").Replace("+", @"\\u002B");
        var host = new ApiHost(state: new SchedulerState());

        var import = await host.PostAsync("/xcron/import?paused=false", backup);

        Assert.That(import.Code, Is.Zero, import.Text);
        Assert.That(
            (await host.GetAsync("/xcron/listChanges")).Data.ToString(),
            Is.EqualTo((await world.GetAsync("listChanges")).ToString()));
    }

    [Test]
    public async Task An_expect_with_line_breaks_is_restored_also_as_0_4_wrote_it([Values] bool isOf04)
    {
        using var world = new JobWorld();
        await world.DoAsync("createTask", """
            {"type":2,"format":"+1h","callback":{"url":"http://a","expect":{"a":
            {"b":1}}}}
            """.ReplaceLineEndings("\n"));
        var backup = await world.BackupAsync();
        var of04 = Regex.Replace(
            backup.Replace("\"timeout\"", "\"expect\":{\"a\":\n{\"b\":1}},\"timeout\""),
            @",""expect_text"":""(\\.|[^""])*""",
            "");

        var import = await new ApiHost(state: new SchedulerState())
            .PostAsync("/xcron/import?paused=false", isOf04 ? of04 : backup);

        Assert.That((import.Code, import.Data.GetProperty("created").GetInt32()), Is.EqualTo((0, 1)), import.Text);
    }

    [Test]
    public async Task An_update_is_refused_if_open_runs_would_keep_too_much_to_restore()
    {
        using var world = new JobWorld(maxRequestBytes: 1024 * 1024);
        var callback = $$"""{"url":"http://a","text":"{{new string('x', 1_000_000)}}"}""";
        await world.DoAsync("createTask", $$"""
            {"type":1,"name":"a","format":"* * * * * *","overlap":"allow","async":{"timeout":60},
             "callback":{{callback}} }
            """);
        await world.PassAsync(7);

        var other = await world.PostAsync("updateTask", """{"name":"a","title":"A"}""");
        var body = await world.PostAsync("updateTask", """{"name":"a","callback":{"text":"y"}}""");

        var backup = await world.BackupAsync();
        var import = await new ApiHost(state: new SchedulerState()).PostAsync("/xcron/import?paused=false", backup);
        Assert.That((other.Code, body.Code, import.Code), Is.EqualTo((0, 1041, 0)), import.Text);
    }

    [Test]
    [Category("Slow")]
    [Category("Release")]
    public async Task A_full_journal_is_restored_with_all_its_entries_and_gaps()
    {
        var (old, restored) = (new SchedulerState(), new SchedulerState());
        var host = new ApiHost(state: old);
        await host.PostAsync("/xcron/createTask", JobWorld.TaskOf("team1/a", "@daily"));
        var create = old.Journal.Entries.Single().Decode();
        await host.PostAsync("/xcron/deleteTask", """{"name":"team1/a"}""");
        for (var number = 0; number < 50_000; number++)
            old.Journal.Add(new ChangeEntry(create) { Name = $"team2/{number}" });

        await new ApiHost(state: restored).PostAsync("/xcron/import?paused=false", await host.SaveAsync("backup"));

        Assert.That(restored.Journal.Entries, Has.Count.EqualTo(old.Journal.Entries.Count).And.Count.AtMost(40_000));
        Assert.That(restored.Journal.Bytes, Is.AtMost(old.Journal.Bytes));
        Assert.That(restored.Journal.MayLack("team1/", 0), Is.False);
        Assert.That(restored.Journal.MayLack("team2/", 0));
    }

    [TestCase("export", false)]
    [TestCase("backup", false)]
    [TestCase("backup", true)]
    public async Task A_one_time_task_that_a_replace_of_0_10_has_left_in_a_set_is_restored(string call, bool isOf010)
    {
        var plain = new ApiHost();
        await plain.PostAsync("/xcron/createTask", JobWorld.TaskOf("a", "+1h"));
        var create = plain.LastCreated();
        create.Definition = new TaskDefinition(plain.LastDefinition()) { Set = "pay" }.ToByteString();
        var old = new SchedulerState();
        new AppliedLog(old).Apply(new TaskCommand { Create = new() { Tasks = { create } } }.ToByteArray());
        var file = await new ApiHost(state: old).SaveAsync(call);
        if (isOf010)
            file = file.Replace("\"task\":{", "\"task\":{\"set\":\"pay\",");
        var restored = new SchedulerState();

        var import = await new ApiHost(state: restored).PostAsync("/xcron/import?paused=false", file);

        Assert.That(import.Code, Is.Zero, import.Text);
        Assert.That(restored.FindByName("a")?.NextDueMs, Is.EqualTo(create.FirstDueMs));
    }

    [TestCase("not Base64")]
    [TestCase("ogEC//8=")]
    [TestCase("qgEFCGMSAXg=")]
    public async Task Stored_values_that_are_damaged_are_ignored(string stored)
    {
        var host = new ApiHost(state: new SchedulerState());

        await host.PostAsync("/xcron/import?paused=false", $$"""
            {"change":{"order":1,"time":"1","name":"a","after":"{\"format\":\"@daily\"}"},"stored_values":"{{stored}}"}
            """);

        Assert.That((await host.GetAsync("/xcron/listChanges")).Text, Does.Contain("\"format\":\"@daily\""));
    }

    private static async Task RunAsync(int seed)
    {
        var limit = seed % 41 == 0 ? 4 * 1024 * 1024 : RequestLimits[seed % RequestLimits.Length];
        using var world = new JobWorld(maxRequestBytes: limit);
        var user = new ExtremeUser(world, seed, limit);
        for (var call = 1; call <= Calls; call++)
        {
            await user.ActAsync();
            if (call % CallsPerBackup != 0)
                continue;

            var (backup, when) = (await world.BackupAsync(), $"seed {seed}, call {call}");
            var (host, state) = await RestoreAsync(backup, "paused=false&", when);
            await AssertAreEqualAsync(world.State, state, when);
            Assert.That(LinesOf(await host.SaveAsync("backup")), Is.EqualTo(LinesOf(backup)), when);
            await RestoreAsync(backup, "paused=true&", $"{when}, paused");
        }

        async Task<(ApiHost, SchedulerState)> RestoreAsync(string backup, string query, string when)
        {
            var state = new SchedulerState();
            var host = new ApiHost(limit, state) { Time = { NowMs = world.Clock.NowMs } };
            var dry = await host.PostAsync($"/xcron/import?{query}dry_run=true", backup);
            var real = await host.PostAsync($"/xcron/import?{query}dry_run=false", backup);
            Assert.That(real.Code, Is.Zero, () => $"{when}: {real.Text}");
            Assert.That(WithoutDryRun(dry.Data), Is.EqualTo(WithoutDryRun(real.Data)), when);
            return (host, state);
        }
    }

    private static async Task AssertAreEqualAsync(SchedulerState old, SchedulerState restored, string when)
    {
        var stored = new StoredState();
        var (before, after) = (await stored.OfAsync(old), await stored.OfAsync(restored));
        Assert.That(after, Has.Count.EqualTo(before.Count), when);
        foreach (var (was, now) in before.Zip(after).Where(static pair => !pair.First.Equals(pair.Second)))
            Assert.That(now.ToString(), Is.EqualTo(was.ToString()), when);
        Assert.That(JournalOf(restored), Is.EqualTo(JournalOf(old)), when);

        static IEnumerable<ChangeEntry> JournalOf(SchedulerState state) => state.Journal.Entries
            .Select(static entry => new ChangeEntry(entry.Decode()) { Call = 0 })
            .Where(static entry => entry.Action != ChangeAction.Restore);
    }

    /// <summary>The restore is one more entry of the journal, which the last line counts.</summary>
    private static IEnumerable<string> LinesOf(string backup) => backup.Split('\n')[..^2]
        .Where(static line => !line.Contains("\"action\":\"restore\"", StringComparison.Ordinal));

    private static string WithoutDryRun(JsonElement data)
    {
        var fields = JsonObject.Create(data)!;
        fields.Remove("dry_run");
        return fields.ToJsonString();
    }
}
