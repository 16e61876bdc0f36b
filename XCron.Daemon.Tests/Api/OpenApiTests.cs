using System.Text;
using System.Text.Json;
using Google.Protobuf;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api;

/// <summary>The document against the contract as its page has it: a call or a field that one lacks fails.</summary>
internal sealed class OpenApiTests
{
    private const string Task =
        "type format! callback! callback.url! callback.method callback.body callback.headers callback.timeout name " +
        "callback.text callback.expect callback.ok_status " +
        "calendar day_off working_days title set done_within only_latest in_order needs " +
        "retry.for " +
        "timezone retry retry.max_attempts retry.min_backoff retry.max_backoff misfire tags deadline overlap jitter " +
        "start_at end_at max_runs paused alert queue async async.timeout! async.heartbeat async.must_report " +
        "keep_runs if_exists if_past renamed_from";

    /// <summary>Calls of the contract that are still to come.</summary>
    private static readonly string[] CallsToCome =
        [];

    /// <summary>Path, method, parameters or fields (! where required), and codes beside the common ones.</summary>
    private const string OpenRun =
        "run_sequence! scheduled_time! delay attempt! failures retry_time by_hand body_text unsent start_time "
        + "last_attempt job after_run_id overtaken work deciding_attempt returned reopened url_changed"
        + Marks;

    private const string Job =
        "secrets! revoked in_doubt timeout! heartbeat node accept_time heartbeat_time queue progress message stopping "
        + "address worker log";

    private const string FinishedRun =
        "run_sequence scheduled_time attempt status! http_status error response start_time end_time node secrets "
        + "after_run_id message hung_up work progress_millionths deciding_attempt missed missed_until url_changed"
        + Marks + " address worker log waited";

    private const string Marks =
        " dismissed extra own_body had_failed backfill repeats_success off_schedule repeats_steps";

    private const string EvenTimes = "first_time! step more";

    private const string DecidingAttempt =
        "run_sequence scheduled_time attempt status! http_status error response start_time end_time node message work "
        + "progress_millionths address worker";

    private static readonly (string Name, string Method, string Fields, int[] Codes)[] Contract =
    [
        ("addPeer", "post", "host! note", [1040, 1041, 1050]),
        ("removePeer", "post", "host! note", [1040, 1041, 1050]),
        ("acceptLoss", "post", "cluster! note", [1040, 1041, 1050, 1051, 1052]),
        ("drainPeer", "post", "host! drained note", [1040, 1041, 1050, 1051, 1052]),
        ("transferLeader", "post", "host! note", [1040, 1041, 1050]),
        (
            "createTask",
            "post",
            $"{Task} note dry_run",
            [1001, 1002, 1003, 1005, 1010, 1011, 1020, 1040, 1041, 1050, 1051, 1052]),
        (
            "createTasks",
            "post",
            "tasks! note " + string.Join(' ', Task.Split(' ').Select(field => $"tasks.{field}")),
            [1001, 1002, 1003, 1005, 1010, 1011, 1020, 1040, 1041, 1050, 1051, 1052]),
        ("deleteTask", "post", "task_id name dry_run note", [1030, 1040, 1041, 1050, 1051, 1052]),
        (
            "updateTask",
            "post",
            "task_id note rewind if_revision dry_run " + Task.Replace("!", "").Replace(" paused", "").Replace(" "
                + "if_exists if_past renamed_from", ""),
            [1001, 1002, 1003, 1005, 1010, 1011, 1020, 1030, 1040, 1041, 1050, 1051, 1052]),
        ("pauseTask", "post", "task_id name until note", [1030, 1040, 1041, 1050, 1051, 1052]),
        ("resumeTask", "post", "task_id name note", [1030, 1040, 1041, 1050, 1051, 1052]),
        (
            "changeTasks",
            "post",
            "action! dry_run state type tag name_prefix url_prefix q last_run queue calendar set task_ids list_ids "
                + "paused_by pause_time family match until note plan run_ids all_tasks all_pauses skip_healthy "
                + "include_unknown since",
            [1020, 1040, 1041, 1050, 1051, 1052]),
        (
            "apply",
            "post",
            "set! env tasks queues calendars prune adopt dry_run plan note "
                + Within("tasks", Task.Replace(" name ", " name! "))
                + Within("queues", "name! max_concurrent max_per_second paused")
                + Within("calendars", "name! weekdays off on through holiday_cn").TrimEnd(),
            [1001, 1002, 1003, 1005, 1010, 1011, 1020, 1040, 1041, 1050, 1051, 1052]),
        ("runTask", "post", "task_id name scheduled_time again repeat extra body text dry_run plan note",
            [1030, 1040, 1041, 1050, 1051, 1052]),
        (
            "listRuns",
            "get",
            "task_id name status url_prefix since until ended_since name_prefix q queue limit cursor consistency "
                + "type family match run_id",
            [1020, 1030, 1050]),
        (
            "listFamilies",
            "get",
            "state type tag name_prefix url_prefix q last_run queue calendar set "
                + "paused_by pause_time family match since until "
                + "merge consistency",
            [1020, 1050]),
        (
            "listUpcoming",
            "get",
            "from! to! step! state type tag name_prefix url_prefix q last_run queue calendar set "
                + "paused_by pause_time family "
                + "match merge limit consistency",
            [1020, 1050]),
        (
            "runFailed",
            "post",
            "since until ended_since url_prefix queue error run_ids set family match same_id unless_settled "
                + "dry_run plan note",
            [1040, 1041, 1050, 1051, 1052]),
        ("backfill", "post", "task_id name since until again dry_run plan cancel note",
            [1030, 1040, 1041, 1050, 1051, 1052]),
        ("dismissRun", "post", "task_id name scheduled_time until skip followers dry_run plan note",
            [1030, 1040, 1041, 1050, 1051, 1052]),
        ("reportRun", "post", "token! status! progress message worker log retry", [1030, 1040, 1041, 1050, 1051, 1052]),
        ("retryRun", "post", "run_id attempt task_id name scheduled_time all unless_settled dry_run plan note",
            [1030, 1040, 1041, 1050, 1051, 1052]),
        ("cancelRun", "post", "run_id! note", [1030, 1040, 1041, 1050, 1051, 1052]),
        ("setQueue", "post", "name! max_concurrent max_per_second paused note", [1040, 1041, 1050, 1051, 1052]),
        ("deleteQueue", "post", "name! note", [1030, 1040, 1041, 1050, 1051, 1052]),
        ("listHistory", "get",
            "task_id name status url_prefix since until ended_since name_prefix queue type family run_id limit cursor "
            + "match consistency q ended_until attempts",
            [1020, 1050, 1051]),
        ("listChanges", "get", "task_id name name_prefix q by since until limit cursor consistency", [1050]),
        ("listQueues", "get", "consistency", [1050]),
        (
            "setCalendar",
            "post",
            "name! weekdays off on through holiday_cn dry_run note",
            [1040, 1041, 1050, 1051, 1052]),
        (
            "readHolidays",
            "post",
            "files! calendar from through encoding " + Within("files", "name! content! choices")
                + Within("calendar", "name! weekdays off on through").TrimEnd(),
            [1041]),
        ("deleteCalendar", "post", "name! note", [1030, 1040, 1041, 1050, 1051, 1052]),
        ("listCalendars", "get", "consistency", [1050]),
        ("queryTask", "get", "task_id name consistency", [1030, 1050]),
        (
            "listTasks",
            "get",
            "state type tag name_prefix url_prefix q last_run queue calendar set order limit cursor partial "
                + "predecessor needs paused_by pause_time family match consistency",
            [1020, 1050]),
        ("previewSchedule", "get", "format! timezone count after calendar day_off working_days", [1010, 1011, 1050]),
        ("export", "get", "consistency", [1050, 1051]),
        ("backup", "get", "consistency", [1050, 1051]),
        (
            "import",
            "post",
            "part dry_run task_id create_time state due_time delay queued_time expire_time run_sequence run_count " +
            "fail_count missed_count runs_by_hand open_runs history body_text task queue failed_run task_type " +
            "task_name task_title task_url task_queue unrepeated format version time xcron stale lost " +
            "unresolved_times " + Within("unresolved_times", "scheduled_time! since! failed work dismissed") +
            "former_name settled_times " + Within("settled_times", "done dismissed extra forgotten") +
            Within("settled_times.done", EvenTimes) + Within("settled_times.dismissed", EvenTimes) +
            Within("settled_times.extra", EvenTimes) + Within("settled_times.forgotten", "first_time! last_time!") +
            "end queues failed_runs " +
            "tasks calendar calendars calendar_plan " + Within("calendar", "name! weekdays off on through") +
            Within("calendar_plan", "calendar_hash used_mark used_time queued_mark start_time first_mark") +
            "expect_text stored_values replace taken_times " + Within("taken_times", "first_time! last_time!") +
            "has_forgotten forgotten_until open_failure " + Within("open_failure", FinishedRun) +
            "own_bodies " + Within("own_bodies", "scheduled_time! body_text! failure") +
            Within("own_bodies.failure", FinishedRun) + Within("own_bodies.failure.deciding_attempt", DecidingAttempt) +
            "ledger debts " + Within("debts", "scheduled_time! deadline! state status work") +
            Within(
                "ledger",
                "done_within! only_latest free_until dismissed_until next_owed_time change_time older_count "
                    + "older_until later_count skip_until") +
            "change changes after_forgotten gaps " + Within(
                "change",
                "order! time! action kind name former_name task_id run_sequence scheduled_time until by user note "
                    + "debts summary count task_ids names before after") +
            "paused note pause " + Within("pause", "time by user note until") + "open_runs.held " +
            "kept_until busy_until queue.resume_time " +
            Within("open_runs", "failing_since retry_since unreported earliest_retry_time lost_contact last_try") +
            "backfill " + Within("backfill", "first_task_id stopped_run delayed_until all") +
            Within("backfill.stopped_run", FinishedRun) + Within(
                "backfill.stopped_run.deciding_attempt", DecidingAttempt) +
            Within(
                "backfill.all",
                "plan since! until! first_sequence start_time end_time total done done_until times steps step "
                    + "stopped_by") +
            Within("backfill.all.steps", "task_id! depth left_out") +
            "has_followers " + Within("open_runs.job", Job) +
            Within("open_runs", OpenRun) + Within("open_runs.last_attempt", FinishedRun) +
            string.Concat(
                from run in (string[])["open_failure", "open_runs", "open_runs.last_attempt", "history", "failed_run"]
                select Within($"{run}.deciding_attempt", DecidingAttempt)) +
            Within("history", FinishedRun) + Within("failed_run", FinishedRun) +
            Within("queue", "name! max_concurrent max_per_second paused") + Within("task", Task).TrimEnd(),
            [1001, 1002, 1003, 1005, 1010, 1011, 1020, 1040, 1041, 1050, 1051, 1052]),
        ("cluster", "get", "", []),
        ("stats", "get", "consistency", [1050]),
        ("status", "get", "consistency", []),
        ("timeline", "get", "from! to! step!", []),
        ("targets", "get", "", []),
        (
            "events",
            "get",
            "state type tag name_prefix url_prefix q last_run queue calendar set paused_by pause_time family match",
            [1020, 1051]),
        ("queryProgress", "get", "id!", []),
        ("whoami", "get", "", []),
        ("listAlerts", "get", "consistency", [1050]),
        ("testAlert", "post", "address", [1040, 1041, 1051]),
        (
            "testCallback",
            "post",
            "callback! callback.url! callback.method callback.body callback.headers callback.timeout callback.text " +
            "callback.expect callback.ok_status name all_nodes",
            [1003, 1005, 1041, 1051]),
    ];

    private static readonly int[] CommonCodes = [0, 1000, 1031, 1060, 1061, 1099];

    private ApiHost _host = null!;
    private JsonElement _served;
    private JsonElement _document;

    [OneTimeSetUp]
    public async Task SetUpAsync()
    {
        _host = new ApiHost();
        var context = ApiHost.Request("GET", "/openapi/v2.json");
        await _host.Endpoints.HandleAsync(context);
        await context.Response.CompleteAsync();
        Assert.That(context.Response.ContentType, Is.EqualTo("application/json"));
        var text = Encoding.UTF8.GetString(((MemoryStream)context.Response.Body).ToArray());
        using var parsed = JsonDocument.Parse(text);
        _served = parsed.RootElement.Clone();
        _document = InlinedOpenApi.Of(_served);
    }

    [Test]
    public void It_has_the_calls_of_the_contract_and_no_others()
    {
        var paths = _document.GetProperty("paths").EnumerateObject()
            .SelectMany(path => path.Value.EnumerateObject().Select(method => (path.Name, Method: method.Name)));

        var expected = Contract.Select(call => ($"/xcron/{call.Name}", Method: call.Method))
            .Append(("/openapi/v2.json", Method: "get"));
        Assert.That(paths, Is.EquivalentTo(expected));
        Assert.That(Contract.Select(call => call.Name).Intersect(CallsToCome), Is.Empty);
    }

    [TestCaseSource(nameof(Contract))]
    public void A_call_has_the_fields_of_the_contract((string Name, string, string Fields, int[]) call)
    {
        var operation = OperationOf(call.Name);
        var fields = new List<string>();
        if (operation.TryGetProperty("parameters", out var parameters))
        {
            fields.AddRange(parameters.EnumerateArray().Select(parameter =>
                parameter.GetProperty("name").GetString() +
                (parameter.GetProperty("required").GetBoolean() ? "!" : "")));
        }

        if (operation.TryGetProperty("requestBody", out var body))
            Collect(body.GetProperty("content").EnumerateObject().Single().Value.GetProperty("schema"), "", fields);

        Assert.That(fields, Is.EquivalentTo(call.Fields.Split(' ', StringSplitOptions.RemoveEmptyEntries)));
    }

    [TestCaseSource(nameof(Contract))]
    public void A_call_has_the_codes_of_the_contract((string Name, string, string, int[] Codes) call)
    {
        var responses = OperationOf(call.Name).GetProperty("responses").EnumerateObject().ToArray();

        var codes = responses.SelectMany(response =>
            response.Value.GetProperty("x-xcron-codes").EnumerateArray().Select(code => code.GetInt32()));
        Assert.That(codes, Is.EquivalentTo(CommonCodes.Concat(call.Codes)));
        Assert.That(
            responses.Select(response => response.Value.GetProperty("description").GetString()),
            Has.None.Empty);
    }

    [Test]
    public void What_an_update_may_set_back_may_be_null()
    {
        var update = OperationOf("updateTask").GetProperty("requestBody").GetProperty("content")
            .GetProperty("application/json").GetProperty("schema").GetProperty("properties");

        Assert.That(TypesOf("deadline"), Is.EqualTo(["number", "null", "string"]));
        Assert.That(TypesOf("format"), Is.EqualTo(["string", "number"]));

        IEnumerable<string?> TypesOf(string field) => update.GetProperty(field).GetProperty("oneOf").EnumerateArray()
            .Select(static form => form.GetProperty("type"))
            .SelectMany(static type => type.ValueKind == JsonValueKind.Array ? type.EnumerateArray().ToArray() : [type])
            .Select(static type => type.GetString());
    }

    [Test]
    public void Every_answer_with_an_envelope_has_typed_data()
    {
        var untyped = _document.GetProperty("paths").EnumerateObject()
            .Select(static path => (path.Name, Schema: path.Value.EnumerateObject().Single().Value
                .GetProperty("responses").GetProperty("200").GetProperty("content").EnumerateObject().Single().Value
                .GetProperty("schema")))
            .Where(static answer => !answer.Schema.TryGetProperty("properties", out var fields)
                || (fields.TryGetProperty("data", out var data)
                    && !data.TryGetProperty("properties", out _) && !data.TryGetProperty("$ref", out _)))
            .Select(static answer => answer.Name);

        Assert.That(untyped, Is.EquivalentTo(["/xcron/events", "/openapi/v2.json"]));
    }

    [Test]
    public void The_callback_has_the_headers_that_are_sent()
    {
        var record = new TaskRecord
        {
            Id = new TaskId(1),
            CreateTimeMs = 1,
            DefinitionBytes = [],
            Revision = 1,
            Phase = TaskPhase.Scheduled,
            Run = TestRuns.Claimed(1, 1, 1) with
            {
                Job = new() { Secrets = ByteString.CopyFrom(new byte[16]), TimeoutMs = 1000, HeartbeatMs = 1000 },
                AfterRun = "2-1",
            },
        };
        Assert.That(SigningSecret.TryParse($"whsec_{Convert.ToBase64String(new byte[24])}", out var secret));
        using var request = CallbackRequest.Build(
            record, TestMark.AddTo(new TaskDefinition { Url = "http://a.test", Name = "x" }), 0,
            new SenderOptions { SigningSecrets = [secret!] }, "00-1-2-01");

        var described = _document.GetProperty("webhooks").GetProperty("callback").GetProperty("post")
            .GetProperty("parameters").EnumerateArray().Select(static header => header.GetProperty("name").GetString());

        Assert.That(described, Is.EquivalentTo(
            request.Headers.Select(static header => header.Key).Except(["User-Agent", "Accept"])));
    }

    [Test]
    public void The_codes_of_all_calls_are_the_contract_s_table()
    {
        int[] table =
        [
            0, 1000, 1001, 1002, 1003, 1005, 1010, 1011, 1020, 1030, 1031, 1040, 1041, 1050, 1051, 1052, 1060, 1061,
            1099,
        ];

        Assert.That(CommonCodes.Concat(Contract.SelectMany(call => call.Codes)).Distinct(), Is.EquivalentTo(table));
        Assert.That(
            typeof(Daemon.Contract.ApiCode).GetFields().Select(field => (int)field.GetRawConstantValue()!),
            Is.EquivalentTo(table));
    }

    [Test]
    public void Schemas_keep_the_names_that_generated_clients_have() =>
        Assert.That(
            _document.GetProperty("components").GetProperty("schemas").EnumerateObject().Select(static one => one.Name),
            Is.SupersetOf(["Task", "Queue", "Run", "Member", "Refusal"]));

    [Test]
    public void Every_reference_leads_somewhere()
    {
        var components = _served.GetProperty("components");

        foreach (var reference in ReferencesIn(_served).Distinct())
        {
            Assert.That(reference, Does.StartWith("#/components/"));
            var path = reference.Split('/');
            Assert.That(components.GetProperty(path[2]).TryGetProperty(path[3], out _), Is.True, reference);
        }
    }

    [Test]
    public void It_needs_no_key_and_is_said_to_every_client() =>
        Assert.That(
            _document.GetProperty("paths").GetProperty("/openapi/v2.json").GetProperty("get")
                .GetProperty("x-xcron-role").GetString(),
            Is.EqualTo("none"));

    private JsonElement OperationOf(string name) =>
        _document.GetProperty("paths").GetProperty($"/xcron/{name}").EnumerateObject().Single().Value;

    private static void Collect(JsonElement schema, string prefix, List<string> fields)
    {
        if (schema.TryGetProperty("items", out var items))
        {
            Collect(items, prefix, fields);
            return;
        }

        if (!schema.TryGetProperty("properties", out var properties))
            return;
        Assert.That(schema.GetProperty("additionalProperties").GetBoolean(), Is.False);
        var required = schema.TryGetProperty("required", out var names)
            ? names.EnumerateArray().Select(name => name.GetString()).ToArray()
            : [];
        foreach (var property in properties.EnumerateObject())
        {
            fields.Add($"{prefix}{property.Name}{(required.Contains(property.Name) ? "!" : "")}");
            Assert.That(property.Value.GetProperty("description").GetString(), Does.EndWith("."));
            Collect(property.Value, $"{prefix}{property.Name}.", fields);
        }
    }

    private static IEnumerable<string> ReferencesIn(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.Object => element.EnumerateObject().SelectMany(property => property.Name == "$ref"
            ? [property.Value.GetString()!]
            : ReferencesIn(property.Value)),
        JsonValueKind.Array => element.EnumerateArray().SelectMany(ReferencesIn),
        _ => [],
    };

    private static string Within(string parent, string fields) =>
        string.Concat(fields.Split(' ').Select(field => $"{parent}.{field} "));
}
