using System.Text;
using Microsoft.AspNetCore.Http.Features;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Api.Access;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class TokenTests : IDisposable
{
    private static readonly RoleRule Admins = new(ApiRole.Admin, "sre", null, null);

    private readonly RunningHost _running = new();
    private readonly ManualClock _clock = new(1_800_000_000_000);
    private readonly List<string> _log = [];
    private readonly FakeIssuer _issuer;
    private readonly ApiKeys _keys;
    private readonly ApiEndpoints _api;

    public TokenTests()
    {
        _issuer = new FakeIssuer(_clock, _log);
        _keys = new ApiKeys([KeyOf("read", "a.key.with-dots")], _issuer.SignInWith(Admins))
        {
            Refusals = new(new Listener<ApiKeys>(_log), _clock),
        };
        var parts = _running.Host.Parts;
        _api = new ApiEndpoints(parts with
        {
            Keys = _keys,
            State = parts.State with { Time = _clock },
            Observers = parts.Observers with { Audit = new(_keys, new Listener<AuditTrail>(_log)) },
        });
    }

    private static IEnumerable<TestCaseData> CallsAndRoles =>
        from call in ApiCalls.All
        where call.Role != ApiRole.None
        from role in Enum.GetValues<ApiRole>()
        where role != ApiRole.None
        select new TestCaseData(call, role).SetArgDisplayNames(call.Path, role.Name());

    public void Dispose() => _issuer.Dispose();

    [TestCaseSource(nameof(CallsAndRoles))]
    [Category("Slow")]
    public async Task Each_call_needs_its_role_from_a_token_as_from_a_key(ApiCall call, ApiRole role)
    {
        foreach (var names in (string?[])[null, "pay/"])
        {
            NamePrefix? prefix = null;
            Assert.That(names is null || NamePrefix.TryParse(names, out prefix));
            var signIn = _keys.SignIn! with { Roles = [new(role, "sre", null, prefix)] };
            _keys.Replace([KeyOf(role.Name(), "key", names)], signIn);

            // A call that is allowed fails for its unknown parameter, and so does nothing.
            var leastRole = call.Path == "/xcron/apply" ? ApiRole.Read : call.Role;
            var isAllowed = role >= leastRole && (prefix is null || call.ServesPrefix);
            foreach (var credential in (string[])["key", _issuer.Token()])
            {
                var answer = await AskAsync(credential, call.Method, $"{call.Path}?unknown=1", "[");
                Assert.That(answer.Code, Is.EqualTo(isAllowed ? ApiCode.BadRequest : ApiCode.NotAllowed), answer.Text);
            }
        }
    }

    [Test]
    public void The_role_operate_has_exactly_these_changes() => Assert.That(
        ApiCalls.All.Where(static call => call.Role == ApiRole.Operate).Select(static call => call.Path[7..]),
        Is.EquivalentTo(
        [
            "retryRun", "runFailed", "dismissRun", "cancelRun", "pauseTask", "resumeTask", "changeTasks", "setQueue",
        ]));

    [TestCase("changeTasks", """{"action":"pause","type":1}""", true)]
    [TestCase("changeTasks", """{"action":"resume","type":1}""", true)]
    [TestCase("changeTasks", """{"action":"Delete","type":1}""", false)]
    [TestCase("apply", """{"set":"pay","tasks":[],"dry_run":true}""", true)]
    [TestCase("apply", """{"set":"pay","tasks":[]}""", false)]
    [TestCase("runFailed", """{"error":"HTTP","same_id":true}""", true)]
    [TestCase("runFailed", """{"error":"HTTP"}""", false)]
    [TestCase("dismissRun", """{"name":"pay","scheduled_time":1700000000,"followers":"dismiss"}""", true)]
    [TestCase("dismissRun", """{"name":"pay","scheduled_time":1700000000,"followers":"run"}""", false)]
    [TestCase("retryRun", """{"name":"pay","scheduled_time":1700002800}""", false)]
    public async Task The_role_operate_repairs_but_starts_no_new_work(string call, string body, bool isAllowed)
    {
        await _running.CreateAsync("pay");
        _keys.Replace([KeyOf("operate", "key")]);

        var answer = await AskAsync("key", "POST", $"/xcron/{call}", body);

        Assert.That(
            answer.Code, isAllowed ? Is.AnyOf(0, ApiCode.Conflict) : Is.EqualTo(ApiCode.NotAllowed), answer.Text);
    }

    [TestCase("", "RS256", 1, "its signature is wrong")]
    [TestCase("", "HS256", 0, "its algorithm must be")]
    [TestCase("", "none", 0, "its algorithm must be")]
    [TestCase("\"iss\":\"https://login.test/other\"", "RS256", 0, "its issuer is not")]
    [TestCase("\"aud\":[\"account\",\"xcron/\"]", "RS256", 0, "its audience is not xcron")]
    [TestCase("\"aud\":null", "RS256", 0, "its audience is not xcron")]
    [TestCase("\"exp\":1799999999", "RS256", 0, "it has expired")]
    [TestCase("\"exp\":null", "RS256", 0, "has no end")]
    [TestCase("\"nbf\":1800000100", "RS256", 0, "it is not valid yet")]
    [TestCase("\"sub\":null", "RS256", 0, "it has no claim sub")]
    public async Task A_wrong_token_is_refused_and_is_written_nowhere(
        string claims, string algorithm, int key, string fault)
    {
        var token = _issuer.Token(claims, key, algorithm, keyId: "k0");

        var answer = await WhoAmIAsync(token);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(answer.Code, Is.EqualTo(ApiCode.NoKey));
        Assert.That(_log.Append(answer.Text), Has.Exactly(2).Contain(fault).And.None.Contain(token.Split('.')[1]));
    }

    [Test]
    public async Task No_damage_to_a_token_is_a_defect_or_lets_it_in()
    {
        var (token, random) = (_issuer.Token(), new Random(1));
        string[] odd =
            ["..", "a.b.c", "e30.e30.", "W10.W10.W10", _issuer.Token("\"exp\":\"soon\""), _issuer.Token("\"iss\":7")];
        var damaged = Enumerable.Range(0, 300).Select(_ => random.Next(token.Length - 1))
            .Select(place => token[..place] + (token[place] == 'A' ? 'B' : 'A') + token[(place + 1)..]);

        foreach (var text in odd.Concat(damaged))
            Assert.That((await WhoAmIAsync(text)).Code, Is.EqualTo(ApiCode.NoKey), text);
    }

    [Test]
    public async Task The_first_rule_that_fits_decides_and_open_lets_nobody_in()
    {
        _keys.Replace([], _issuer.SignInWith(new(ApiRole.Read, null, "u-1", null), Admins));

        using var _ = Assert.EnterMultipleScope();
        Assert.That((await WhoAmIAsync(_issuer.Token("\"sub\":\"u-1\""))).Text, Does.Contain("\"role\":\"read\""));
        Assert.That((await WhoAmIAsync(_issuer.Token("\"groups\":\"sre\""))).Text, Does.Contain("\"role\":\"admin\""));
        Assert.That((await WhoAmIAsync(_issuer.Token("\"groups\":[\"SRE\"]"))).Code, Is.EqualTo(ApiCode.NotAllowed));
        Assert.That((await WhoAmIAsync(null)).Code, Is.EqualTo(ApiCode.NoKey));
    }

    [Test]
    public async Task Unknown_keys_cause_one_fetch_a_minute_and_known_ones_outlast_the_issuer()
    {
        var (old, next) = (_issuer.Token(), _issuer.Token(key: 1));
        await _keys.SignIn!.Tokens.Keys.KeepFreshAsync();
        _issuer.IsDown = true;
        for (var count = 0; count < 20; count++)
            Assert.That((await WhoAmIAsync(next)).Text, Does.Contain("cannot ask the issuer"));
        Assert.That(_issuer.Fetches, Is.EqualTo(2));
        Assert.That(((await WhoAmIAsync(old)).Code, (await WhoAmIAsync("a.key.with-dots")).Code), Is.EqualTo((0, 0)));

        (_issuer.IsDown, _issuer.Published) = (false, 1);
        _clock.Advance(60_000);

        Assert.That(((await WhoAmIAsync(next)).Code, (await WhoAmIAsync(old)).Code), Is.EqualTo((0, ApiCode.NoKey)));
        Assert.That(_issuer.Fetches, Is.EqualTo(3));
    }

    [Test]
    public async Task A_withdrawn_key_is_forgotten_without_a_token_that_asks_for_it()
    {
        var token = _issuer.Token();
        await WhoAmIAsync(token);
        _issuer.Published = 1;
        _clock.Advance(300_000);

        await _keys.SignIn!.Tokens.Keys.KeepFreshAsync();

        Assert.That((await WhoAmIAsync(token)).Code, Is.EqualTo(ApiCode.NoKey));
    }

    [TestCase(""" "tokenType": "access-token" """, ApiCode.Ok)]
    [TestCase(""" "typ": "Bearer" """, ApiCode.Ok)]
    [TestCase(""" "tokenType": "refresh-token" """, ApiCode.NoKey)]
    [TestCase(""" "tokenType": "access-token", "TokenType": "refresh-token" """, ApiCode.NoKey)]
    [TestCase(""" "typ": "Offline" """, ApiCode.NoKey)]
    public async Task A_refresh_token_is_no_access_token(string claims, int code) =>
        Assert.That((await WhoAmIAsync(_issuer.Token(claims))).Code, Is.EqualTo(code));

    [TestCase("""{"status":"error","msg":"connection refused"}""", ApiCode.Ok)]
    [TestCase("""{"keys":null}""", ApiCode.Ok)]
    [TestCase("[]", ApiCode.Ok)]
    [TestCase("<html>", ApiCode.Ok)]
    [TestCase("""{"keys":[]}""", ApiCode.NoKey)]
    public async Task Only_a_list_of_keys_withdraws_a_key(string response, int code)
    {
        await WhoAmIAsync(_issuer.Token());
        _issuer.KeySet = response;
        _clock.Advance(300_000);

        await _keys.SignIn!.Tokens.Keys.KeepFreshAsync();

        Assert.That((await WhoAmIAsync(_issuer.Token())).Code, Is.EqualTo(code));
    }

    [TestCase("/index.php/discovery", ApiCode.Ok)]
    [TestCase("https://other.test/discovery", ApiCode.NoKey)]
    [TestCase("http://login.test/discovery", ApiCode.NoKey)]
    [TestCase("openid-configuration", ApiCode.NoKey)]
    public async Task The_discovery_may_move_within_its_origin(string location, int code)
    {
        _issuer.MovedTo = location;

        Assert.That((await WhoAmIAsync(_issuer.Token())).Code, Is.EqualTo(code));
    }

    [TestCase(23, true, null, ApiCode.Ok)]
    [TestCase(25, true, null, ApiCode.NoKey)]
    [TestCase(0, false, null, ApiCode.NoKey)]
    [TestCase(0, true, "", ApiCode.NoKey)]
    [TestCase(0, true, "[]", ApiCode.NoKey)]
    [TestCase(0, true, """{"time": 1800000000, "keys": 7}""", ApiCode.NoKey)]
    public async Task A_restart_uses_recent_saved_keys_only_if_the_issuer_is_down(
        int hours, bool isDown, string? damage, int code)
    {
        var path = Path.GetTempFileName();
        _issuer.Saved = new(path, _clock, new Listener<SavedIssuer>(_log));
        await _issuer.SignInWith().Tokens.Keys.KeepFreshAsync();
        if (damage is not null)
            await File.WriteAllTextAsync(path, damage);
        (_issuer.IsDown, _issuer.Published) = (isDown, 1);
        _clock.Advance(hours * 3_600_000L);

        _keys.Replace([], _issuer.SignInWith(Admins));
        var answer = await WhoAmIAsync(_issuer.Token());

        File.Delete(path);
        Assert.That(answer.Code, Is.EqualTo(code));
    }

    [Test]
    public async Task Long_subjects_stay_different_authors()
    {
        foreach (var stage in (string[])["staging", "production"])
        {
            var token = _issuer.Token(
                $$""" "preferred_username": null, "sub": "repo:{{new string('a', 80)}}:environment:{{stage}}" """);
            await AskAsync(token, "POST", "/xcron/createTask", Jobs.JobWorld.TaskOf(stage, "@daily"));
        }

        Assert.That(
            (await AskAsync(_issuer.Token(), "GET", "/xcron/listChanges")).Text,
            Does.Contain("environment:staging").And.Contain("environment:production"));
    }

    [Test]
    public async Task The_journal_has_the_verified_name_and_it_survives_a_backup()
    {
        await _running.CreateAsync("pay");
        var token = _issuer.Token($"\"preferred_username\":\"李\\n{new string('雷', 80)}\"");

        await AskAsync(token, "POST", "/xcron/pauseTask", """{"name":"pay"}""");

        var change = (await AskAsync(token, "GET", "/xcron/listChanges")).Data.GetProperty("changes")[0];
        Assert.That(change.GetProperty("by").GetString(), Does.StartWith("user 李").And.Not.Contain("\n"));
        Assert.That(change.TryGetProperty("user", out _), Is.False, "the header X-Xcron-User does not count");
        Assert.That(_log, Has.Some.Contain("(sub u-17)").And.None.Contain(token));
        var backup = ApiHost.Request("GET", "/xcron/backup");
        await _running.Host.Endpoints.HandleAsync(backup);
        await backup.Response.CompleteAsync();
        var lines = Encoding.UTF8.GetString(((MemoryStream)backup.Response.Body).ToArray());
        var restored = await new RunningHost().Host.PostAsync("/xcron/import?paused=false", lines);
        Assert.That((restored.Code, lines.Contains("\"by\":\"user ")), Is.EqualTo((0, true)), restored.Text);
    }

    [Test]
    public async Task A_stream_ends_with_its_token_or_its_role([Values] bool expires)
    {
        var context = ApiHost.Request("GET", "/xcron/events");
        using var lifetime = new Lifetime();
        context.Features.Set<IHttpRequestLifetimeFeature>(lifetime);
        context.Request.Headers.Authorization = $"Bearer {_issuer.Token("\"exp\":1800000002")}";
        await _keys.SignIn!.Tokens.Keys.KeepFreshAsync();
        var stream = _api.HandleAsync(context);
        _keys.Replace([], _keys.SignIn with { Roles = [Admins, new(ApiRole.Read, "guests", null, null)] });
        _clock.Advance(1999);
        Assert.That(lifetime.RequestAborted.IsCancellationRequested, Is.False);

        if (expires)
            _clock.Advance(1);
        else
            _keys.Replace([], _keys.SignIn with { Roles = [Admins with { Role = ApiRole.Read }] });

        Assert.That(lifetime.RequestAborted.IsCancellationRequested);
        await stream;
    }

    private static ApiKeyHash KeyOf(string role, string key, string? prefix = null) => ApiKeyHash.TryParse(
        $"{role}:{ApiKeyHash.Hash(key)}{(prefix is null ? "" : $":{prefix}")}", out var hash)
        ? hash
        : throw new FormatException();

    private Task<ApiAnswer> WhoAmIAsync(string? credential) => AskAsync(credential, "GET", "/xcron/whoami");

    private async Task<ApiAnswer> AskAsync(string? credential, string method, string path, string body = "")
    {
        var context = ApiHost.Request(method, path, body);
        context.Request.Headers.Authorization = credential is null ? null : $"Bearer {credential}";
        context.Request.Headers[ApiLimits.UserHeader] = "somebody else";
        await _api.HandleAsync(context);
        return await ApiHost.ReadAsync(context);
    }

    private sealed class Lifetime : IHttpRequestLifetimeFeature, IDisposable
    {
        private readonly CancellationTokenSource _aborted = new();

        public CancellationToken RequestAborted
        {
            get => _aborted.Token;
            set => throw new NotSupportedException();
        }

        public void Abort() => _aborted.Cancel();

        public void Dispose() => _aborted.Dispose();
    }
}
