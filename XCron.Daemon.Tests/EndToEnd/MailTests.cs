using System.Net;
using System.Text.Json;
using XCron.Daemon.Tests.Node.Tls;
using XCron.Daemon.Tests.Peers;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.EndToEnd;

[Category("EndToEnd")]
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class MailTests : DaemonFixture
{
    private const string Login = "xcron@example.com:p%40ss%2Fword";
    private const string WithoutAuthority = "--callback.ca=";

    private readonly int _port = FreePorts.Take(1)[0];
    private DirectoryInfo _folder = null!;
    private TestAuthority _authority = null!;

    [SetUp]
    public void MakeAuthority()
    {
        _folder = Directory.CreateTempSubdirectory("xcron-mail-");
        _authority = TestAuthority.Create(_folder.FullName, "mail");
    }

    [TearDown]
    public void DeleteAuthority()
    {
        _authority.Dispose();
        _folder.Delete(recursive: true);
    }

    [TestCase("smtp", "starttls", "en", "pay/night failed")]
    [TestCase("smtps", "tls", "zh", "失败")]
    public async Task A_failure_reaches_the_mailboxes_that_exist_and_text_stays_text(
        string scheme, string security, string language, string words)
    {
        await using var server = await StartServerAsync(security);
        (Receiver.Answer, Receiver.Text) = (static _ => HttpStatusCode.BadGateway, static _ => "<script>x</script>");
        var node = await Daemons.StartOneAsync(
        [
            "--alerts.to", $"{scheme}://{Login}@127.0.0.1:{_port}?to=gone@example.com&to=ops@example.com",
            "--callback.ca", _authority.AuthorityPath, "--alerts.language", language,
            "--alerts.console_url", "https://xcron.test", "--env", "<b>=?utf-8?B?QmNjOg==?=",
        ]);
        await node.PostAsync("/xcron/createTask", $$"""
            {"type":2,"format":"+0s","name":"pay/night","title":"<img src=x> 夜间","retry":{"max_attempts":1},
             "callback":{"url":"{{Receiver.Url}}"} }
            """);

        await Eventually.HoldsAsync(
            () => Task.FromResult(node.Output.Contains("gone@example.com: SMTP 550") && server.Lines.Count > 1),
            () => node.Output);

        var mail = JsonElement.Parse(server.Lines.Last());
        using var _ = Assert.EnterMultipleScope();
        Assert.That($"{mail.GetProperty("to")}", Is.EqualTo("[\"ops@example.com\"]"));
        Assert.That($"{mail.GetProperty("subject")}", Does.Contain("?QmNjOg==").And.Contain(words));
        Assert.That($"{mail.GetProperty("text")}", Does.Contain("<img src=x> 夜间").And.Contain("xcron.test/runs/"));
        Assert.That($"{mail.GetProperty("html")}", Does.Contain("&lt;img").And.Not.Match("<img|<script|<b>="));
        Assert.That(node.Output, Does.Not.Contain("p@ss").And.Not.Contain("p%40ss"));
    }

    [TestCase("plain", Login, "--env=test", "STARTTLS")]
    [TestCase("starttls", Login, WithoutAuthority, "certificate is not accepted: its authority is unknown")]
    [TestCase("starttls", "xcron@example.com:wrong-password", "--env=test", "the user or the password is refused")]
    [TestCase("starttls", Login, "--callback.deny=127.0.0.0/8", "address 127.0.0.1 is not allowed")]
    public async Task A_test_says_why_no_mail_is_sent(string security, string login, string option, string error)
    {
        await using var server = await StartServerAsync(security);
        var node = await Daemons.StartOneAsync(
            ["--alerts.to", $"smtp://{login}@127.0.0.1:{_port}?to=ops@example.com", option],
            daemon => daemon.Environment["XCRON_CALLBACK__CA"] =
                option == WithoutAuthority ? null : _authority.AuthorityPath);

        var answer = $"{await node.PostAsync("/xcron/testAlert", "{}")}";

        Assert.That(answer, Does.Contain(error).And.Not.Contain("wrong-password"));
        Assert.That(server.Lines, Is.EqualTo(["listening"]));
    }

    [Test]
    public async Task A_full_mailbox_stops_no_other_and_each_mail_has_its_own_id()
    {
        await using var server = await StartServerAsync("plain");
        Receiver.Answer = static _ => HttpStatusCode.BadGateway;
        var url = $"smtp://127.0.0.1:{_port}?from=xcron@example.com";
        var node = await Daemons.StartOneAsync(
            ["--alerts.to", $"{url}&to=full@example.com&to=ops@example.com,{url}&to=pay@example.com"]);
        await node.PostAsync("/xcron/createTask", $$"""
            {"type":2,"format":"+0s","retry":{"max_attempts":1},"callback":{"url":"{{Receiver.Url}}"} }
            """);

        await Eventually.HoldsAsync(() => Task.FromResult(server.Lines.Count > 2), () => node.Output);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(All("to"), Is.EquivalentTo(["[\"ops@example.com\"]", "[\"pay@example.com\"]"]));
        Assert.That(All("messageId"), Is.Unique);
        Assert.That(All("greeting"), Has.All.Match(@"^\[127\.0\.0\.1\]$|\.[a-z]"));

        string[] All(string field) =>
            [.. server.Lines.Skip(1).Take(2).Select(line => $"{JsonElement.Parse(line).GetProperty(field)}")];
    }

    private Task<NodePeer> StartServerAsync(string security)
    {
        var (certificate, key) = _authority.Issue("server");
        return NodePeer.StartAsync("mail-server.mjs", $"{_port}", security, certificate, key);
    }
}
