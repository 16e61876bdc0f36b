using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class AlertEndpointsTests
{
    private readonly ApiHost _host = new();

    [Test]
    public async Task Alerts_are_listed_with_what_goes_on_and_the_last_messages()
    {
        _host.AddAlertDestination("https://ops.test/…", 7);
        _host.AddAlertDestination("slack+https://s/…", 8);
        _host.Tasks.Alerts = new AlertState
        {
            News = 4,
            Incidents =
            {
                new Incident
                {
                    Opened = 1, Kind = IncidentKind.TaskFailing, Subject = 42, Name = "settle", BeganMs = 1_000_000,
                    Count = 3, Detail = "HTTP 500", RunSequence = 9,
                },
                new Incident { Opened = 2, Closed = 3, Kind = IncidentKind.TaskFailing, Subject = 43 },
                new Incident { Opened = 4, Kind = IncidentKind.MemberGone, Name = "b:1", BeganMs = 2_000_000 },
            },
            Messages =
            {
                new RecordAlert { Address = 8, SentMs = 1_000_500, Title = "t", Error = "HTTP 404" },
                new RecordAlert { Address = 7, SentMs = 2_000_500, Title = "u" },
            },
        };

        var answer = await _host.GetAsync("/xcron/listAlerts");

        var data = answer.Envelope.GetProperty("data");
        Assert.That(data.GetRawText().Replace($"{data.GetProperty("revision")}", "R"), Is.EqualTo(
            """
            {"addresses":["https://ops.test/…","slack+https://s/…"],"revision":"R","incidents":[
            {"kind":"member_gone","name":"b:1","since":"2000","detail":null},
            {"kind":"task_failing","name":"settle","since":"1000","detail":"HTTP 500","task_id":"42",
            "run_id":"42-9","failed_runs":3}],"more":0,"held_back":[],"messages":[
            {"time":"2000.500","address":"https://ops.test/…","title":"u","status":"ok","error":null},
            {"time":"1000.500","address":"slack+https://s/…","title":"t","status":"failed","error":"HTTP 404"}]}
            """.ReplaceLineEndings("")));
    }

    [Test]
    public async Task Many_newer_failures_do_not_hide_an_outstanding_time()
    {
        var incidents = Enumerable.Range(1, 151).Select(static number => new Incident
        {
            Opened = number, Subject = (ulong)number, Name = $"task{number}",
            Kind = number == 1 ? IncidentKind.RunsOutstanding : IncidentKind.TaskFailing,
        });
        _host.Tasks.Alerts = new AlertState { News = 151, Incidents = { incidents } };

        var data = (await _host.GetAsync("/xcron/listAlerts")).Envelope.GetProperty("data");

        var names = data.GetProperty("incidents").EnumerateArray().Select(static one => $"{one.GetProperty("name")}");
        Assert.That((names.First(), names.Last()), Is.EqualTo(("task151", "task1")));
        Assert.That(data.GetProperty("more").GetInt32(), Is.EqualTo(51));
    }

    [Test]
    public async Task A_test_goes_to_every_address_or_to_one_and_says_what_came_back()
    {
        _host.AddAlertDestination("a", 7);
        _host.AddAlertDestination("b", 8);

        var all = await _host.PostAsync("/xcron/testAlert", "{}");
        var one = await _host.PostAsync("/xcron/testAlert", """{"address":2}""");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(all.Envelope.GetProperty("data").GetRawText(), Is.EqualTo(
                """
                {"results":[{"address":"a","status":"failed","http_status":500,"error":"HTTP 500","duration":0.2,
                "answer":"no"},{"address":"b","status":"ok","http_status":200,"error":null,"duration":0.2,
                "answer":null}]}
                """.ReplaceLineEndings("")));
            Assert.That(one.Envelope.GetProperty("data").GetProperty("results").GetArrayLength(), Is.EqualTo(1));
        }
    }

    [Test]
    public async Task A_test_that_cannot_be_is_refused()
    {
        Assert.That((await _host.PostAsync("/xcron/testAlert", "{}")).Code, Is.EqualTo(ApiCode.Conflict));

        _host.AddAlertDestination("a", 7);
        _host.AddAlertDestination("b", 8);
        _host.AddAlertDestination("c", 9);
        var unknown = await _host.PostAsync("/xcron/testAlert", """{"address":4}""");
        var tooMany = await _host.PostAsync("/xcron/testAlert", """{"address":3}""");

        Assert.That((unknown.Code, unknown.Message), Is.EqualTo(
            (ApiCode.BadRequest, "address is 4; must be 1 to 3, a position in [alerts] to")));
        Assert.That(tooMany.Code, Is.EqualTo(ApiCode.Overloaded));
    }

    [TestCase("pay/", "{}", 0, "eu all")]
    [TestCase("pay/", """{"address":2}""", 0, "all")]
    [TestCase("pay/eu/", "{}", 0, "eu")]
    [TestCase("pay/", """{"address":3}""", ApiCode.BadRequest, "address is 3; must be 1 to 2, a position among")]
    [TestCase("pay/us/", """{"address":9}""", ApiCode.Conflict, "no alert address is limited to pay/us/")]
    public async Task A_team_tests_only_the_addresses_within_its_prefix(
        string prefix, string body, int code, string expected)
    {
        Assert.That(ApiKeyHash.TryParse($"write:{ApiKeyHash.Hash("key")}:{prefix}", out var key));
        var host = new ApiHost(keys: new ApiKeys([key!]));
        (string Name, string Prefix)[] targets = [("eu", "pay/eu/"), ("all", "pay/"), ("ops", ""), ("wide", "pay")];
        foreach (var (index, target) in targets.Index())
            host.AddAlertDestination(target.Name, (ulong)index, target.Prefix);
        var request = ApiHost.Request("POST", "/xcron/testAlert", body);
        request.Request.Headers[ApiKeys.KeyHeader] = "key";

        var answer = await host.SendAsync(request);

        Assert.That(answer.Code, Is.EqualTo(code));
        if (code == 0)
        {
            var tested = answer.Data.GetProperty("results").EnumerateArray();
            Assert.That(tested.Select(test => test.GetProperty("address").GetString()), Is.EqualTo(expected.Split()));
        }
        else
        {
            Assert.That(answer.Message, Does.StartWith(expected));
        }
    }

    [Test]
    public async Task A_task_may_say_that_nobody_is_told()
    {
        const string Task = """{"type":2,"format":"+1h","callback":{"url":"http://a.test"},"alert":""";

        var created = await _host.PostAsync("/xcron/createTask", Task + "false}");
        Assert.That(_host.LastDefinition().NoAlert, Is.True);
        var shown = await _host.GetAsync($"/xcron/queryTask?task_id={created.Data.GetProperty("task_id")}");
        Assert.That(shown.Envelope.GetProperty("data").GetProperty("alert").GetBoolean(), Is.False);

        await _host.PostAsync("/xcron/createTask", Task + "true}");
        Assert.That(_host.LastCreated().Definition.View.IsWithoutAlert, Is.False);
    }
}
