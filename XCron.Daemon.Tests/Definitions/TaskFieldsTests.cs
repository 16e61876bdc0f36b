using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Api;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Definitions;

/// <summary>Walks the descriptor of TaskDefinition, so that no stored field can be forgotten anywhere.</summary>
internal sealed class TaskFieldsTests
{
    private const string Needed = """{"task_id":"7","task":{"type":1,"name":"nightly","format":"@daily","""
        + """ "done_within":9,"callback":{"url":"http://a.test"}}}""";

    /// <summary>Together they set every stored field to something other than its default.</summary>
    private static readonly string[] Samples =
    [
        """
        {
          "type": 1, "format": "0 1 * * *", "name": "settle", "timezone": "Asia/Tokyo", "queue": "pay",
          "misfire": "skip", "overlap": "allow", "deadline": 900.5, "jitter": 300,
          "start_at": "1900000000", "end_at": "1950000000.500", "max_runs": 3, "alert": false, "paused": true,
          "retry": {"max_attempts": 3, "min_backoff": 0.5, "max_backoff": 7.25}, "tags": {"b": "", "a": "é漢"},
          "async": {"timeout": 7200, "heartbeat": 1.5}, "keep_runs": 400, "calendar": "cn",
          "title": "每日结算",
          "callback": {"url": "http://a.test/x", "method": "PATCH", "timeout": 2.5,
                       "headers": {"X-One": "1", "X-Two": "\"2\""}, "body": {"z":1.50}, "expect": {"code":0}}
        }
        """,
        """{"type":1,"format":"@daily","retry":{"for":86400.5},"callback":{"url":"http://a.test"}}""",
        """{"type":1,"format":"0 1 * * *","name":"settle","set":"payments","callback":{"url":"http://a.test"}}""",
        """{"type":1,"format":"0 1 25 * *","calendar":"cn","day_off":"next","callback":{"url":"http://a.test"}}""",
        """{"type":1,"format":"0 1 * * *","calendar":"cn","working_days":[2,-1],"callback":{"url":"http://a.test"}}""",
        """{"type":1,"format":"@daily","callback":{"url":"http://a.test/","ok_status":[300,409,499]}}""",
        """{"type":1,"format":"@manual","async":{"timeout":9,"must_report":true},"callback":{"url":"http://a.test"}}""",
        """{"type":1,"format":"@daily","done_within":2678400,"only_latest":true,"callback":{"url":"http://a.test"}}""",
        """{"type":1,"format":"@daily","done_within":9,"in_order":true,"callback":{"url":"http://a.test"}}""",
        """
        {"type": 1, "format": "@monthly", "done_within": 9, "in_order": true, "needs": ["nightly"],
         "callback": {"url": "http://a.test"}}
        """,
    ];

    private static IEnumerable<FieldDescriptor> Stored => TaskDefinition.Descriptor.Fields.InFieldNumberOrder();

    private static IEnumerable<string> StoredNames => Stored.Select(static stored => stored.Name);

    [Test]
    public void Every_stored_field_is_declared_once() => Assert.That(
        TaskFields.All.Select(field => field.Number).Where(number => number != TaskField.NotStored),
        Is.EquivalentTo(Stored.Select(field => field.FieldNumber)));

    [TestCaseSource(nameof(StoredNames))]
    public async Task A_stored_field_survives_an_update(string name)
    {
        var (host, _) = await CreateWithAsync(name);
        var expected = DefinitionIn(host);
        var changesUrl = name != "url";

        var answer = await host.PostAsync("/xcron/updateTask", changesUrl
            ? """{"task_id":"1001","callback":{"url":"http://b.test"}}"""
            : """{"task_id":"1001","name":"other"}""");

        (expected.Url, expected.Name) = changesUrl ? ("http://b.test", expected.Name) : (expected.Url, "other");
        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(DefinitionIn(host), Is.EqualTo(expected));
    }

    [TestCaseSource(nameof(StoredNames))]
    public async Task A_stored_field_survives_export_and_import(string name)
    {
        var (host, _) = await CreateWithAsync(name);
        var other = await NewHostAsync();
        var export = ApiHost.Request("GET", "/xcron/export");
        await host.Endpoints.HandleAsync(export);
        await export.Response.CompleteAsync();

        var answer = await other.SendAsync(
            ApiHost.Request("POST", "/xcron/import?paused=false", ((MemoryStream)export.Response.Body).ToArray()));

        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(DefinitionIn(other), Is.EqualTo(DefinitionIn(host)));
    }

    [TestCaseSource(nameof(StoredNames))]
    public async Task A_query_shows_a_stored_field_as_it_was_given(string name)
    {
        var (host, sample) = await CreateWithAsync(name);
        var number = TaskDefinition.Descriptor.FindFieldByName(name).FieldNumber;
        var path = TaskFields.All.Single(field => field.Number == number).Path.Split('.');

        var answer = await host.GetAsync("/xcron/queryTask?task_id=1001");

        var (given, shown) = (JsonElement.Parse(sample), answer.Data);
        foreach (var part in path)
            (given, shown) = (given.GetProperty(part), shown.GetProperty(part));
        Assert.That(JsonElement.DeepEquals(given, shown), $"{given} is shown as {shown}");
    }

    [Test]
    public async Task Null_in_an_update_gives_each_field_the_value_of_a_create_without_it()
    {
        var plain = await NewHostAsync();
        await plain.PostAsync(
            "/xcron/createTask", """{"type":1,"format":"0 1 * * *","callback":{"url":"http://a.test"}}""");

        foreach (var stored in Stored)
        {
            var field = TaskFields.All.Single(field => field.Number == stored.FieldNumber);

            // DefaultsTests has the defaults that depend on other fields.
            if (!field.Describe(FieldUse.Update).IsNullable || field.ByDefault is not null || IsBackoff(field))
                continue;
            var (host, _) = await CreateWithAsync(stored.Name);
            var reset = field.Path.Split('.') is [var around, var inner]
                ? $"\"{around}\":{{\"{inner}\":null}}"
                : $"\"{field.Name}\":null";

            var answer = await host.PostAsync("/xcron/updateTask", $"{{\"task_id\":\"1001\",{reset}}}");

            Assert.That(answer.Code, Is.Zero, answer.Text);
            Assert.That(
                stored.Accessor.GetValue(DefinitionIn(host)),
                Is.EqualTo(stored.Accessor.GetValue(DefinitionIn(plain))),
                stored.Name);
        }

        static bool IsBackoff(TaskField field) => field == TaskFields.MinBackoff || field == TaskFields.MaxBackoff;
    }

    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 10 })]
    [Category("Slow")]
    public void A_draft_reads_and_writes_the_bytes_of_the_generated_code(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 20; round++)
        {
            var encoded = RandomDefinitions.Next(random).ToByteArray();

            Assert.That(TaskDraft.Decode(encoded).Encode(), Is.EqualTo(encoded), $"seed {seed}, round {round}");
        }
    }

    [Test]
    public void The_contract_lists_the_options_that_a_task_shows() =>
        Assert.That(TaskWords.Options, Is.EqualTo(TaskJson.ShownOptions.Names));

    private static TaskDefinition DefinitionIn(ApiHost host) =>
        TaskDefinition.Parser.ParseFrom(host.Parts.State.Tasks.Find(new TaskId(1001))!.DefinitionBytes);

    /// <summary>A host with everything that the samples refer to.</summary>
    private static async Task<ApiHost> NewHostAsync()
    {
        var host = new ApiHost(state: ApiHost.NewState());
        await host.PostAsync("/xcron/setQueue", """{"name":"pay"}""");
        await host.PostAsync("/xcron/setCalendar", """{"name":"cn"}""");
        await host.PostAsync("/xcron/import?paused=false", Needed);
        return host;
    }

    /// <summary>Creates the first sample that stores something in this field, as the task 1001.</summary>
    private static async Task<(ApiHost Host, string Sample)> CreateWithAsync(string name)
    {
        foreach (var sample in Samples)
        {
            var host = await NewHostAsync();
            var answer = await host.PostAsync("/xcron/createTask", sample);
            Assert.That(answer.Code, Is.Zero, answer.Text);
            var without = DefinitionIn(host);
            TaskDefinition.Descriptor.FindFieldByName(name).Accessor.Clear(without);
            if (!without.Equals(DefinitionIn(host)))
                return (host, sample);
        }

        throw new AssertionException($"No sample sets {name}; add it to {nameof(Samples)}.");
    }
}
