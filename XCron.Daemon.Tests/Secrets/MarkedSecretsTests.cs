using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Tests.Cli;
using XCron.Daemon.Tests.Hosting.Configuration;

namespace XCron.Daemon.Tests.Secrets;

/// <summary>
/// A node at its most talkative gets a marked secret in every place, and every call. Each mark must then show in
/// exactly the places that security.md lists for it.
/// </summary>
[Category("Slow")]
[NonParallelizable] // metrics and traces belong to the process
internal sealed partial class MarkedSecretsTests
{
    /// <summary>A limit in rounds, and not in time, grows with the load of the machine.</summary>
    private const int MaxRounds = 200;

    private static readonly TimeSpan BetweenRounds = TimeSpan.FromMilliseconds(500);

    /// <summary>A single node cannot do these, and has lost no cluster.</summary>
    private static readonly ApiCall[] Impossible =
        [ApiCalls.AddPeer, ApiCalls.RemovePeer, ApiCalls.DrainPeer, ApiCalls.AcceptLoss];

    /// <summary>What must have happened before the absence of a mark means anything.</summary>
    private static readonly (string Place, string Text)[] Events =
    [
        (Sightings.Log, "heartbeat_url failed"), (Sightings.Log, "A backup to"), (Sightings.Log, "The alert to smtp"),
        (Sightings.Log, "The alert to slack"), (Sightings.Log, "The keys of the issuer"), (Sightings.Log, "HTTP 302"),
        (Sightings.Log, "invalid_client"), (Sightings.Log, "unknown API key"), (Sightings.Metrics, "/xcron/status"),
        (Sightings.AuditLog, "/xcron/testCallback"), (Sightings.Alerts, "runs_retrying"), (Sightings.Alerts, "order/"),
        (Sightings.Alerts, "HTTP 302"), (Sightings.Alerts, "msgtype"),
        (Sightings.History, "token/a"), (Sightings.History, "\"batch\""),
        (Sightings.Api, "event: "),
    ];

    private Sightings _seen = null!;
    private TalkativeService _service = null!;
    private ILoggerFactory _loggers = null!;
    private InProcessNode _node = null!;
    private HttpClient _http = null!;
    private MarkedRequests _requests = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _seen = new Sightings();
        _service = await TalkativeService.StartAsync(_seen);
        _requests = new MarkedRequests(_service.Host);
        _loggers = LoggerFactory.Create(logging =>
        {
            ConsoleLogging.Configure(logging, LogLevel.Trace);
            logging.ClearProviders().AddProvider(_seen);
        });
        _node = await InProcessNode.StartAsync([], Configure, _loggers);
        _http = new HttpClient { BaseAddress = new Uri(_node.HttpAddress), Timeout = Timeout.InfiniteTimeSpan };
    }

    [TearDown]
    public async Task StopAsync()
    {
        _http.Dispose();
        await _node.DisposeAsync();
        await _service.DisposeAsync();
        _loggers.Dispose();
        _seen.Dispose();
    }

    [Test]
    public async Task Each_secret_shows_exactly_where_the_manual_says()
    {
        var table = ReadTable("docs/operate/security.md");
        Assert.That(table.Keys, Is.EquivalentTo(Marks.OfRows.Keys));
        using var done = new CancellationTokenSource();
        var events = FollowEventsAsync(done.Token);

        await RunTasksAsync();
        using (Assert.EnterMultipleScope())
        {
            foreach (var call in ApiCalls.All.Except([ApiCalls.Events, ApiCalls.Import]))
                await MakeAsync(call);
        }

        await ImportAsync();
        await SendMalformedHeaderAsync();
        var promised = table.SelectMany(static row => row.Value.Select(place => (place, Marks.OfRows[row.Key][0])));
        await ReadUntilAsync([.. Events, .. promised]);
        await done.CancelAsync();
        await events;

        string[] leaks =
        [
            .. Marks.OfRows.SelectMany(row => row.Value.SelectMany(mark => Leaks(mark, table[row.Key]))),
            .. _service.Jobs.SelectMany(job => Leaks(job.Token, [])),
        ];
        Assert.That(leaks, Has.Length.Zero, string.Join('\n', leaks));
    }

    [Test]
    public void The_Chinese_table_has_as_many_places_in_each_row() => Assert.That(
        ReadTable("docs/zh/operate/security.md").Values.Select(static places => places.Length),
        Is.EqualTo(ReadTable("docs/operate/security.md").Values.Select(static places => places.Length)));

    private static Dictionary<string, string[]> ReadTable(string page)
    {
        var table = Table().Match(File.ReadAllText(Path.Combine(Repository.Root, page))).Groups["rows"].Value;
        return table.TrimEnd().Split('\n').Select(static row => row.Split('|', StringSplitOptions.TrimEntries))
            .ToDictionary(
                static cells => cells[1],
                static cells => cells[2] is "nowhere" or "无" ? [] : cells[2].Split([", ", "、"], default));
    }

    [GeneratedRegex(@"\| (can appear in|可能出现在) \|\n.*\n(?<rows>(\|.*\n)+)")]
    private static partial Regex Table();

    /// <summary>The least key for the requests of a call. The role operate may use setQueue only to pause.</summary>
    private static string KeyOf(ApiCall call) => KeyOf(call == ApiCalls.SetQueue ? ApiRole.Write : call.Role);

    private static string KeyOf(ApiRole role) => role switch
    {
        ApiRole.Admin => Marks.AdminKey,
        ApiRole.Write => Marks.WriteKey,
        ApiRole.Operate => Marks.OperateKey,
        _ => Marks.ReadKey,
    };

    private static string PlaceOf(ApiCall call, string key) =>
        call == ApiCalls.Status ? Sightings.Status
        : call == ApiCalls.ListHistory ? Sightings.History
        : call == ApiCalls.ListChanges ? Sightings.Journal
        : key is Marks.WriteKey or Marks.AdminKey ? Sightings.ApiForWriters
        : Sightings.Api;

    private IEnumerable<string> Leaks(string mark, string[] allowed) =>
        from found in _seen.Find(mark)
        where !allowed.Contains(found.Key)
        where found.Key != Sightings.ApiForWriters || !allowed.Contains(Sightings.Api)
        let start = Math.Max(0, found.Value.IndexOf(mark, StringComparison.OrdinalIgnoreCase) - 200)
        select $"{mark} in {found.Key}: {string.Concat(found.Value.Skip(start).Take(260))}";

    private void Configure(LoadedConfiguration configuration)
    {
        var host = _service.Host;
        var keys = ((ApiRole[])[ApiRole.Read, ApiRole.Operate, ApiRole.Write, ApiRole.Admin])
            .Select(static role => $"'{role.ToString().ToLowerInvariant()}:{ApiKeyHash.Hash(KeyOf(role))}'");
        var credentials = ((string[])["token", "no-token"]).Select(kind => $"""
            [[callback.credentials]]
            origin = "http://{host}"
            name_prefix = "{kind}/"
            token_url = "http://{host}/{kind}?key={Marks.TokenUrlQuery}"
            client_id = "xcron"
            client_secret = "{Marks.ClientSecret}"
            """);
        configuration.WithVariable("AWS_ACCESS_KEY_ID", "id").WithVariable("AWS_SECRET_ACCESS_KEY", Marks.BucketSecret)
            .WithVariable("AWS_SESSION_TOKEN", Marks.BucketSecret).WithFile($$"""
            task_metrics = true
            request_timeout = 60
            owner_timeout = 60
            misfire_threshold = 3600
            log = { audit = true, runs = true }
            peer.shared_secret = "{{Marks.SharedSecret}}"
            [auth]
            api_keys = [{{string.Join(", ", keys)}}]
            oidc = { issuer = "http://{{host}}/issuer", audience = "xcron", roles = [{ role = "read", sub = "a" }] }
            [backup]
            to = "s3://bucket/xcron?key={{Marks.BucketQuery}}"
            s3_endpoint = "http://{{host}}"
            every = 1
            [alerts]
            late_after = 1
            heartbeat_url = "http://u:{{Marks.Heartbeat}}@{{host}}/ping/{{Marks.Heartbeat}}?key={{Marks.Heartbeat}}"
            to = [
              "http://{{host}}/alerts/{{Marks.HookPath}}?key={{Marks.HookQuery}}",
              "dingtalk+http://{{host}}/alerts?access_token={{Marks.HookQuery}}&secret={{Marks.RobotSecret}}",
              "slack+http://{{host}}/gone/{{Marks.HookPath}}?key={{Marks.HookQuery}}",
              "smtps://u:{{Marks.MailPassword}}@{{host}}?from=a@shop.test&to=b@shop.test",
            ]
            [callback]
            allow = ["127.0.0.1", "::1"]
            signing_secrets = ["whsec_{{Marks.SigningSecret}}"]
            proxy = "http://u:{{Marks.ProxyPassword}}@{{host}}"
            proxy_hosts = ["localhost"]
            {{string.Join('\n', credentials)}}
            """);
    }

    private async Task RunTasksAsync()
    {
        foreach (var task in _requests.Tasks)
        {
            await SucceedAsync(ApiCalls.CreateTask, task);
            var fields = JsonElement.Parse(task);
            if (fields.GetProperty("type").GetInt32() == 1)
                await SucceedAsync(ApiCalls.RunTask, $$"""{"name":"{{fields.GetProperty("name")}}"}""");
        }

        await ReadUntilAsync(
        [
            (Sightings.History, "\"expecting\""), (Sightings.History, "\"proxied\""), (Sightings.History, "order/1"),
            (Sightings.Alerts, "HTTP 302"), (Sightings.Alerts, "runs_retrying"),
            (Sightings.Traces, "job/a"), (Sightings.Traces, "job/b"),
        ]);
    }

    private async Task MakeAsync(ApiCall call)
    {
        foreach (var right in RightRequests(call))
        {
            string[] forms = call.Body?.Names.Contains("dry_run") == true
                ? [$"{{\"dry_run\":true,{right[1..]}", right]
                : [right];
            foreach (var form in forms)
            {
                await SendAsync(call, form, Marks.WrongKey);
                await SendAsync(call, form, $"{Marks.WrongKey}.{Marks.WrongKey}.{Marks.WrongKey}");
                foreach (var wrong in _requests.Wrong(call, form))
                    await SendAsync(call, wrong, KeyOf(call), isWrong: true);
                if (Impossible.Contains(call))
                    await SendAsync(call, form, Marks.AdminKey);
                else
                    await SucceedAsync(call, form);
            }
        }
    }

    private async Task ImportAsync()
    {
        foreach (var download in (ApiCall[])[ApiCalls.Export, ApiCalls.Backup])
        {
            var lines = await SucceedAsync(download, "");
            string[] files = [lines, lines.Replace("\"working\"", "\"copy\""), .. _requests.WithWrongCallbacks(lines)];
            foreach (var file in files)
            {
                await SendAsync(ApiCalls.Import, file, Marks.AdminKey, query: "dry_run=true");
                await SendAsync(ApiCalls.Import, file, Marks.AdminKey);
            }
        }
    }

    private async Task SendMalformedHeaderAsync()
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, _http.BaseAddress!.Port);
        await client.GetStream().WriteAsync(
            Encoding.ASCII.GetBytes($"GET /xcron/status HTTP/1.1\r\nHost: a\r\nX-Api-Key {Marks.ReadKey}\r\n\r\n"));
        using var response = new StreamReader(client.GetStream());
        Assert.That(await response.ReadToEndAsync(), Does.StartWith("HTTP/1.1 400").And.Not.Contain(Marks.ReadKey));
    }

    /// <summary>Reads everything, with the least and the most rights, until these texts have shown.</summary>
    private async Task ReadUntilAsync((string Place, string Text)[] awaited)
    {
        for (var round = 0; awaited.Any(IsMissing); round++)
        {
            Assert.That(round, Is.LessThan(MaxRounds), $"missing: {string.Join(", ", awaited.Where(IsMissing))}");
            await ReadAllAsync();
            await Task.Delay(BetweenRounds, TimeProvider.System);
        }

        await ReadAllAsync();

        bool IsMissing((string Place, string Text) one) => !_seen.Has(one.Place, one.Text);
    }

    private async Task ReadAllAsync()
    {
        foreach (var call in ApiCalls.All.Where(static call => call.Body is null && !call.AnswersEvents))
        {
            foreach (var query in RightRequests(call))
            {
                await SendAsync(call, query, Marks.ReadKey);
                await SendAsync(call, query, Marks.AdminKey);
            }
        }

        _seen.ReadMetrics();
    }

    private async Task FollowEventsAsync(CancellationToken done)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, ApiCalls.Events.Path);
        request.Headers.Add("X-Api-Key", Marks.ReadKey);
        try
        {
            using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, done);
            using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(done));
            while (await lines.ReadLineAsync(done) is { } line)
                _seen.Add(Sightings.Api, line);
        }
        catch (OperationCanceledException) when (done.IsCancellationRequested)
        {
            // The stream has no end of its own.
        }
    }

    private string[] RightRequests(ApiCall call) => _requests.Right(call, _node.Address, [.. _service.Jobs]);

    private async Task<string> SucceedAsync(ApiCall call, string content)
    {
        var (status, text) = await SendAsync(call, content, KeyOf(call));
        Assert.That(status, Is.EqualTo(HttpStatusCode.OK), $"{call.Path} {content}: {text}");
        return text;
    }

    /// <param name="call">The call.</param>
    /// <param name="content">The body of a POST, or the query of a GET.</param>
    /// <param name="key">The caller's.</param>
    /// <param name="isWrong">A refusal goes only to the caller, so it is no part of status or of the history.</param>
    /// <param name="query">That of a POST.</param>
    private async Task<(HttpStatusCode Status, string Text)> SendAsync(
        ApiCall call, string content, string key, bool isWrong = false, string query = "")
    {
        var isGet = call.Body is null;
        using var request = new HttpRequestMessage(new(call.Method), $"{call.Path}?{(isGet ? content : query)}");
        request.Content = isGet ? null : new StringContent(content);
        request.Headers.Add("Authorization", $"Bearer {key}");
        using var response = await _http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        _seen.Add(isWrong && isGet && !response.IsSuccessStatusCode ? Sightings.Api : PlaceOf(call, key), text);
        return (response.StatusCode, text);
    }
}
