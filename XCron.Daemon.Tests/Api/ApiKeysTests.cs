using System.Net;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Api;

internal sealed class ApiKeysTests
{
    private const string ReadKey = "read-key-0123456789abcdef";
    private const string WriteKey = "write-key-0123456789abcdef";
    private const string AdminKey = "admin-key-0123456789abcdef";
    private const string Create = """{"type":2,"format":"+30m","callback":{"url":"http://a.test/x"}}""";

    private ApiHost _host = null!;

    [SetUp]
    public void SetUp() => _host = new ApiHost(keys: new ApiKeys(
        [Hash("read", ReadKey), Hash("write", WriteKey), Hash("admin", AdminKey)]));

    [TestCase(null, null, 1060)]
    [TestCase("Authorization", "Bearer " + ReadKey, 0)]
    [TestCase("Authorization", "bearer  " + ReadKey + " ", 0)]
    [TestCase("X-Api-Key", ReadKey, 0)]
    [TestCase("x-api-key", AdminKey, 0)]
    [TestCase("X-Api-Key", "", 1060)]
    [TestCase("X-Api-Key", "Bearer " + ReadKey, 1060)]
    [TestCase("X-Api-Key", ReadKey + "0", 1060)]
    [TestCase("Authorization", "Bearer", 1060)]
    [TestCase("Authorization", "Bearer ", 1060)]
    [TestCase("Authorization", ReadKey, 1060)]
    [TestCase("Authorization", "Basic " + ReadKey, 1060)]
    public async Task A_key_opens_in_either_header(string? header, string? value, int code)
    {
        var context = ApiHost.Request("GET", "/xcron/stats");
        if (header is not null)
            context.Request.Headers[header] = value;

        var answer = await _host.SendAsync(context);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(answer.Code, Is.EqualTo(code));
            Assert.That(answer.Status, Is.EqualTo(code == 0 ? 200 : 401));
            Assert.That(answer.Headers.GetValueOrDefault("WWW-Authenticate"), Is.EqualTo(code == 0 ? null : "Bearer"));
            Assert.That(answer.Text, Does.Not.Contain("0123456789"), "no key is said back");
        }
    }

    [TestCase("Bearer of-a-proxy-0123456789abcdef", ReadKey, 0)]
    [TestCase("Bearer " + ReadKey, "none-0123456789abcdef", 0)]
    [TestCase("Bearer of-a-proxy-0123456789abcdef", "none-0123456789abcdef", 1060)]
    public async Task One_that_does_not_fit_takes_nothing_from_one_in_the_other_header(
        string authorization, string key, int code)
    {
        var context = ApiHost.Request("GET", "/xcron/stats");
        context.Request.Headers.Authorization = authorization;
        context.Request.Headers["X-Api-Key"] = key;

        Assert.That((await _host.SendAsync(context)).Code, Is.EqualTo(code));
    }

    [TestCase("pay", "", "")]
    [TestCase("pay", """, "title": "new" """, "")]
    [TestCase("pay", """, "title": "new" """, """, "plan": "00000000000000000000000000000000" """)]
    [TestCase("renamed", "", "")]
    [TestCase("renamed", """, "renamed_from": "pay" """, "")]
    public async Task A_reader_gets_the_same_plan_for_a_right_and_a_wrong_guess_at_a_header(
        string name, string ofTask, string ofCall)
    {
        _host = new ApiHost(state: ApiHost.NewState(), keys: new([Hash("read", ReadKey), Hash("write", WriteKey)]));
        await ApplyAsync(WriteKey, "pay", "secret", "", "");

        var right = await ApplyAsync(ReadKey, name, "secret", ofTask, $""", "dry_run": true {ofCall}""");
        var wrong = await ApplyAsync(ReadKey, name, "a guess", ofTask, $""", "dry_run": true {ofCall}""");
        var real = await ApplyAsync(ReadKey, name, "a guess", ofTask, ofCall);
        var task = await SendAsync(ReadKey, ApiHost.Request("GET", "/xcron/queryTask?name=pay"));

        using var _ = Assert.EnterMultipleScope();
        Assert.That((right.Code, real.Code, task.Code), Is.EqualTo((0, 1061, 0)), right.Text);
        Assert.That(right.Data.ToString(), Is.EqualTo(wrong.Data.ToString()).And.Not.Contain("\"plan\""));
        Assert.That(right.Data.GetProperty("changes").GetArrayLength(), Is.EqualTo(name + ofTask == "pay" ? 0 : 1));
        Assert.That(task.Text, Does.Not.Contain("revision"));

        Task<ApiAnswer> ApplyAsync(string key, string task, string header, string options, string fields) =>
            SendAsync(key, ApiHost.Request("POST", "/xcron/apply", $$"""
                {"set": "shop" {{fields}}, "tasks": [{"name": "{{task}}", "format": "@daily" {{options}},
                "callback": {"url": "http://a.test/x", "headers": {"X-Key": "{{header}}"} } }]}
                """));

        Task<ApiAnswer> SendAsync(string key, DefaultHttpContext context)
        {
            context.Request.Headers["X-Api-Key"] = key;
            return _host.SendAsync(context);
        }
    }

    [TestCase(ReadKey, 1061)]
    [TestCase(WriteKey, 0)]
    [TestCase(AdminKey, 0)]
    public async Task A_role_may_do_what_the_ones_before_it_may(string key, int code)
    {
        var context = ApiHost.Request("POST", "/xcron/createTask", Create);
        context.Request.Headers["X-Api-Key"] = key;

        var answer = await _host.SendAsync(context);

        Assert.That(answer.Code, Is.EqualTo(code));
        Assert.That(answer.Status, Is.EqualTo(code == 0 ? 200 : 403));
        Assert.That(_host.Replica.Proposed, Has.Count.EqualTo(code == 0 ? 1 : 0));
    }

    [Test]
    public async Task The_audit_trail_says_which_key_changed_what_from_where_and_nothing_of_reads()
    {
        var told = new List<string>();
        var host = new ApiHost(keys: new ApiKeys([Hash("write:billing", WriteKey)]), audit: told);
        DefaultHttpContext[] calls =
        [
            ApiHost.Request("POST", "/xcron/createTask", Create), ApiHost.Request("GET", "/xcron/stats"),
        ];
        var answers = new List<ApiAnswer>();
        foreach (var call in calls)
        {
            call.Request.Headers["X-Api-Key"] = WriteKey;
            call.Connection.RemoteIpAddress = IPAddress.Parse("10.1.2.3");
            answers.Add(await host.SendAsync(call));
        }

        var uuid = answers[0].Headers["X-Request-Id"];
        Assert.That(answers[0].Code, Is.Zero);
        Assert.That(
            told, Is.EqualTo([$"/xcron/createTask by billing from 10.1.2.3, request {uuid}: {answers[0].Text}"]));
    }

    [Test]
    public async Task The_audit_trail_has_the_code_of_a_refused_call_but_not_the_refused_value()
    {
        var told = new List<string>();

        await new ApiHost(audit: told).PostAsync("/xcron/createTask", """{"callback":{"headers":"Bearer s3cret"}}""");

        Assert.That(told.Single(), Does.EndWith(""":1000,"reason":"invalid_request"}""").And.Not.Contain("s3cret"));
    }

    [Test]
    public async Task The_audit_trail_names_the_task_of_a_delete_whose_outcome_is_unknown()
    {
        var told = new List<string>();
        var host = new ApiHost(audit: told);
        host.Replica.Ending = new Raft.ProposeOutcome.Unknown();

        await host.PostAsync("/xcron/deleteTask", """{"name":"settle"}""");

        Assert.That(told.Single(), Does.EndWith("\"code\":1050,\"reason\":\"outcome_unknown\"} for task settle"));
    }

    [Test]
    public async Task The_audit_trail_has_an_export_without_its_content()
    {
        var told = new List<string>();
        var host = new ApiHost(state: ApiHost.NewState(), audit: told);

        await host.Endpoints.HandleAsync(ApiHost.Request("GET", "/xcron/export"));

        Assert.That(told.Single(), Does.Match("^/xcron/export by no key from .*, request [-0-9a-f]+: download$"));
    }

    [Test]
    public async Task Without_keys_the_API_is_open()
    {
        var host = new ApiHost();

        Assert.That((await host.PostAsync("/xcron/createTask", Create)).Code, Is.Zero);
    }

    [Test]
    public async Task One_key_with_two_roles_has_the_greater()
    {
        var host = new ApiHost(keys: new ApiKeys([Hash("write", WriteKey), Hash("read", WriteKey)]));
        var context = ApiHost.Request("POST", "/xcron/createTask", Create);
        context.Request.Headers["X-Api-Key"] = WriteKey;

        Assert.That((await host.SendAsync(context)).Code, Is.Zero);
    }

    [Test]
    public void Every_call_needs_a_role_that_fits_what_it_does()
    {
        var host = new ApiHost();

        using (Assert.EnterMultipleScope())
        {
            foreach (var call in ApiCalls.All)
            {

                // An export holds the headers of callbacks, and these secrets.
                var isWrite = call.Method == "POST" || call.Path is "/xcron/export" or "/xcron/backup";
                var hasOwnCredential = call.Path == "/xcron/reportRun";
                var isRepair = call.Path is "/xcron/pauseTask" or "/xcron/resumeTask" or "/xcron/changeTasks"
                    or "/xcron/retryRun" or "/xcron/dismissRun" or "/xcron/runFailed" or "/xcron/cancelRun"
                    or "/xcron/setQueue";
                var expected = call.Path.StartsWith("/xcron/", StringComparison.Ordinal) && !hasOwnCredential
                    ? isRepair ? ApiRole.Operate : isWrite ? ApiRole.Write : ApiRole.Read
                    : ApiRole.None;
                var isChangeOfMembers = call.Path is "/xcron/addPeer" or "/xcron/removePeer" or "/xcron/transferLeader"
                    or "/xcron/acceptLoss" or "/xcron/drainPeer" or "/xcron/import";
                Assert.That(call.Role, Is.EqualTo(isChangeOfMembers ? ApiRole.Admin : expected), call.Path);
            }
        }
    }

    [TestCase("read:sha256:", false)]
    [TestCase("owner:sha256:0000000000000000000000000000000000000000000000000000000000000000", false)]
    [TestCase("read:sha1:0000000000000000000000000000000000000000000000000000000000000000", false)]
    [TestCase("read:sha256:00000000000000000000000000000000000000000000000000000000000000", false)]
    [TestCase("read:sha256:g000000000000000000000000000000000000000000000000000000000000000", false)]
    [TestCase("sha256:0000000000000000000000000000000000000000000000000000000000000000", false)]
    [TestCase("read:sha256:0000000000000000000000000000000000000000000000000000000000000000", true)]
    [TestCase("admin:sha256:00000000000000000000000000000000000000000000000000000000000000AB", true)]
    public void An_entry_is_a_role_and_a_hash(string text, bool isGood)
    {
        Assert.That(ApiKeyHash.TryParse(text, out var hash), Is.EqualTo(isGood));
        Assert.That(hash?.ToString(), Is.EqualTo(isGood ? text.ToLowerInvariant() : null));
    }

    [Test]
    public void A_hash_is_the_SHA_256_of_the_key()
    {
        var hex = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(ReadKey)));

        Assert.That(ApiKeyHash.Hash(ReadKey), Is.EqualTo($"sha256:{hex}"));
        string[] fresh = [ApiKeyHash.NewKey(), ApiKeyHash.NewKey()];
        Assert.That(fresh, Is.Unique.And.All.Length.AtLeast(64));
    }

    [Test]
    public void Every_digit_of_a_hash_must_match()
    {
        var entry = $"read:{ApiKeyHash.Hash(ReadKey)}";
        var request = ApiHost.Request("GET", "/xcron/stats").Request;
        request.Headers["X-Api-Key"] = ReadKey;

        for (var index = entry.LastIndexOf(':') + 1; index < entry.Length; index++)
        {
            var other = $"{entry[..index]}{(entry[index] == '0' ? '1' : '0')}{entry[(index + 1)..]}";
            Assert.That(ApiKeyHash.TryParse(other, out var hash), Is.True);
            Assert.That(new ApiKeys([hash!]).Find(request), Is.Null, other);
        }
    }

    private static ApiKeyHash Hash(string role, string key) =>
        ApiKeyHash.TryParse($"{role}:{ApiKeyHash.Hash(key)}", out var hash)
            ? hash
            : throw new ArgumentException("no hash", nameof(key));
}
