using System.Text.Json.Nodes;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Planning.Compatibility;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.Api.Operations.Backup;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>What a new node takes and writes while the cluster has an older version. WayBackTests has the releases.
/// </summary>
internal sealed class BeforeTheSwitchTests
{
    private const string Url = "http://127.0.0.1:9";
    private const string Import = "/xcron/import";
    private const string Yearly = """ "type":1,"format":"@yearly" """;

    [TestCase(ClusterVersion.V02)]
    [TestCase(ClusterVersion.V03)]
    [TestCase(ClusterVersion.V04)]
    [TestCase(ClusterVersion.V05)]
    [TestCase(ClusterVersion.V06)]
    [Platform(Exclude = "Win", Reason = "0.2 knows only time zones that have a file.")]
    public async Task A_create_gets_1040_exactly_if_the_release_cannot_read_it(ClusterVersion version)
    {
        var host = HostOf(version);

        foreach (var sample in TaskSamples.All)
        {
            var answer = await host.PostAsync("/xcron/createTask", sample.Create(Url));
            Assert.That(answer.Code, Is.EqualTo(sample.Since <= version ? 0 : 1040), $"{sample}: {answer}");
        }
    }

    [TestCase(ClusterVersion.V05, true)]
    [TestCase(ClusterVersion.V06, false)]
    public async Task A_dry_run_on_a_node_that_is_behind_needs_only_a_version_that_knows_its_command(
        ClusterVersion ofCluster, bool isRefused)
    {
        var host = HostOf(ClusterVersion.V04);
        var state = host.Parts.State with
        {
            RaiseVersion = async _ =>
            {
                var raise = new RaiseVersion { Version = (uint)ofCluster };
                await host.Replica.ProposeAsync(new TaskCommand { Raise = raise }.ToByteArray());
                return new MemberOutcome.Refused("one is old");
            },
        };

        var error = await state.RefuseIfTooNewAsync(new TaskCommand { Pause = new() { UntilMs = 1 } }.ToByteArray());

        Assert.That(error is not null, Is.EqualTo(isRefused));
    }

    [Test]
    public async Task An_update_to_a_new_form_of_time_gets_1040()
    {
        var host = HostOf(ClusterVersion.V02);
        await host.PostAsync("/xcron/createTask", CreateOf("+30m"));

        var answer = await host.PostAsync("/xcron/updateTask", """{"name":"a","format":"PT30M"}""");

        Assert.That(answer.Message, Does.Contain(ApiHost.OldNode));
    }

    [TestCase("UTC", true)]
    [TestCase("Asia/No_File", false)]
    public void A_zone_needs_a_file_on_the_machine_for_0_2(string timezone, bool isKnown)
    {
        var definition = new TaskDefinition { Timezone = timezone };
        var update = new UpdateTask { Definition = definition.ToByteString() };

        Assert.That(ClusterVersion.V02.Knows(TaskCommands.EncodeUpdate(update)), Is.EqualTo(isKnown));
    }

    [TestCase(""" "type":2,"format":"PT30M" """)]
    [TestCase(""" "type":1,"format":"@every 2d" """)]
    [TestCase(Yearly + ""","keep_runs":50""")]
    [TestCase(""" "type":2,"format":"1700000000" """)]
    [TestCase(Yearly + ""","end_at":"1700000000" """)]
    [Platform(Exclude = "Win", Reason = "0.2 knows only time zones that have a file.")]
    public async Task A_line_that_0_2_would_refuse_gets_1040_by_itself_and_also_in_a_dry_run(string task)
    {
        var file = $"{LineOf(1, Yearly)}\n{LineOf(2, task)}\n{LineOf(3, Yearly)}";

        foreach (var path in (string[])[$"{Import}?dry_run=true", Import])
        {
            var answer = await HostOf(ClusterVersion.V02).PostAsync(path, file);
            Assert.That((answer.Code, answer.Data.GetProperty("created").GetInt32()), Is.EqualTo((1040, 2)));
            Assert.That(answer.Message, Does.Contain("line 2").And.Contain(ApiHost.OldNode));
        }
    }

    [TestCase("overlap")]
    [TestCase("misfire")]
    public async Task An_option_that_a_follower_ignores_is_refused_in_an_update_and_left_out_of_a_line(string option)
    {
        var host = HostOf(ClusterVersion.V03);
        await host.PostAsync("/xcron/createTask", CreateOf("+1h"));
        var definition = new TaskDefinition { Type = TaskType.Periodic, Name = "b", Format = "@after a", Url = Url };
        (definition.TimeoutMs, definition.MaxAttempts) = (1000, 1);
        (definition.MinBackoffMs, definition.MaxBackoffMs) = (1000, 1000);
        (definition.Timezone, definition.Overlap, definition.Misfire) = ("UTC", Overlap.Skip, Misfire.Skip);
        var create = new CreateTask { CreateTimeMs = FixedTime.StartMs, Definition = definition.ToByteString() };
        await host.Replica.ProposeAsync(new TaskCommand { Create = new() { Tasks = { create } } }.ToByteArray());

        var refused = await host.PostAsync("/xcron/updateTask", $$"""{"name":"b","{{option}}":"skip"}""");
        var other = await host.PostAsync("/xcron/updateTask", """{"name":"b","deadline":60}""");
        var restored = await HostOf(ClusterVersion.V03).PostAsync(Import, await host.SaveAsync("backup"));

        Assert.That(refused.Message, Does.Contain("has no times of its own"));
        Assert.That((other.Code, restored.Code), Is.EqualTo((0, 0)), $"{other} {restored}");
    }

    [Test]
    public async Task A_cluster_with_the_version_of_0_3_restores_a_backup()
    {
        var (source, target) = (HostOf(ClusterVersion.V03), HostOf(ClusterVersion.V03));
        await source.PostAsync("/xcron/createTask", CreateOf("PT30M"));
        var backup = await source.SaveAsync("backup");

        var answer = await target.PostAsync(Import, backup);

        Assert.That(answer.Code, Is.Zero, $"{answer}");
        Assert.That(await target.SaveAsync("backup"), Is.EqualTo(backup));
    }

    [Test]
    public async Task A_time_that_0_3_stored_too_early_is_found_by_its_create_and_exported_for_0_2()
    {
        var host = await WithUnguardedCallAsync(newest => newest.PostAsync("/xcron/createTask", CreateOf("PT30M")));

        var repeated = await host.PostAsync("/xcron/createTask", CreateOf("PT30M"));
        var other = await host.PostAsync("/xcron/createTask", CreateOf("PT31M"));
        var line = JsonNode.Parse(await host.SaveAsync("export"))!;

        using (Assert.EnterMultipleScope())
        {
            Assert.That(repeated.Data.GetProperty("existing").GetBoolean(), Is.True);
            Assert.That(other.Code, Is.EqualTo(1040));
            Assert.That((string?)line["due_time"], Is.EqualTo("1800001800.250"));
            Assert.That((string?)line["task"]!["format"], Is.EqualTo("1800001800"));
        }
    }

    [Test]
    [Platform(Exclude = "Win", Reason = "0.2 knows only time zones that have a file.")]
    public async Task An_export_has_only_states_that_0_2_imports_and_a_backup_keeps_them()
    {
        var line = LineOf(1, Yearly)[..^1] + """
            ,"queued_time":"1799999999","run_sequence":2,"runs_by_hand":1,"open_runs":[
            {"run_sequence":1,"scheduled_time":"9","attempt":1,"by_hand":true,"retry_time":"1800000900"},
            {"run_sequence":2,"scheduled_time":"10","attempt":1,"unsent":true}]}
            """.ReplaceLineEndings("");
        var host = await WithUnguardedCallAsync(newest => newest.PostAsync(Import, line));

        var (export, backup) = (await host.SaveAsync("export"), await host.SaveAsync("backup"));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(export, Does.Contain("\"due_time\":\"1799999999\"").And.Contain("retry_time"));
            Assert.That(export, Does.Not.Contain("unsent").And.Not.Contain("queued_time"));
            Assert.That(backup, Does.Contain("unsent").And.Contain("queued_time"));
            Assert.That((await HostOf(ClusterVersion.V02).PostAsync(Import, export)).Code, Is.Zero);
        }
    }

    private static ApiHost HostOf(ClusterVersion version) => new(state: ApiHost.NewState(version));

    /// <summary>A cluster with the version of 0.2, whose log has got a command past the guard.</summary>
    private static async Task<ApiHost> WithUnguardedCallAsync(Func<ApiHost, Task<ApiAnswer>> call)
    {
        var (newest, host) = (HostOf(ClusterVersions.Newest), HostOf(ClusterVersion.V02));
        Assert.That((await call(newest)).Code, Is.Zero);
        await host.Replica.ProposeAsync(newest.Replica.Proposed.Single());
        return host;
    }

    private static string CreateOf(string format) =>
        $$"""{"type":2,"name":"a","format":"{{format}}","callback":{"url":"{{Url}}"} }""";

    private static string LineOf(int id, string task) =>
        $$"""{"task_id":"{{id}}","due_time":"1800000100","task":{{{task}},"callback":{"url":"{{Url}}"} } }""";
}
