using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Tests.Api.Backups;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>How a real node addresses a bucket, and where it gets its keys. All of the cloud is on loopback.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
internal sealed class BucketAccessTests : DaemonFixture
{
    private const string Expiration = "2099-01-01T00:00:00Z";

    private FakeBucket _bucket = null!;
    private WebApplication _cloud = null!;
    private int _cloudCalls;

    [SetUp]
    public async Task StartCloudAsync()
    {
        (_bucket, _cloudCalls) = (await FakeBucket.StartAsync(), 0);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _cloud = builder.Build();
        _cloud.Run(async context => await context.Response.WriteAsync(await AnswerAsync(context.Request)));
        await _cloud.StartAsync();
    }

    [TearDown]
    public async Task StopCloudAsync()
    {
        await _cloud.DisposeAsync();
        await _bucket.DisposeAsync();
    }

    [Test]
    public async Task A_virtual_host_names_the_bucket_and_given_keys_ask_nobody()
    {
        await BackUpAsync(
            [
                "--backup.to", "s3://bucket/", "--backup.s3_endpoint", "http://store.invalid",
                "--backup.s3_addressing_style", "virtual",
            ],
            new() { ["http_proxy"] = _bucket.Url, ["AWS_ACCESS_KEY_ID"] = "id", ["AWS_SECRET_ACCESS_KEY"] = "s" });

        Assert.That(_bucket.Requests.Select(static request => request.Host), Is.All.EqualTo("bucket.store.invalid"));
        Assert.That(_cloudCalls, Is.Zero);
    }

    [TestCase("OFWEBIDENTITY")]
    [TestCase("OFINSTANCE")]
    public async Task The_credential_chain_finds_a_role(string key)
    {
        var token = Path.GetTempFileName();
        await File.WriteAllTextAsync(token, "the-token-of-the-pod");
        Dictionary<string, string> variables = key == "OFINSTANCE" ? [] : new()
        {
            ["AWS_WEB_IDENTITY_TOKEN_FILE"] = token, ["AWS_ROLE_ARN"] = "arn:aws:iam::123456789012:role/xcron",
        };

        await BackUpAsync(
            ["--backup.to", "s3://b/", "--backup.s3_endpoint", _bucket.Url, "--backup.s3_credential_chain", "true"],
            variables);
        File.Delete(token);

        Assert.That(_bucket.Requests.Select(static one => one.Authorization), Is.All.Contain($"Credential={key}/"));
    }

    private async Task BackUpAsync(string[] settings, Dictionary<string, string> variables)
    {
        var node = await Daemons.StartOneAsync(settings, daemon =>
        {
            foreach (var name in Environment.GetEnvironmentVariables().Keys.Cast<string>().Where(IsOfNetwork))
                daemon.Environment[name] = null;
            daemon.Environment["HOME"] = daemon.Directory;
            daemon.Environment["AWS_REGION"] = "eu-west-1";
            daemon.Environment["AWS_ENDPOINT_URL_STS"] = _cloud.Urls.Single();
            daemon.Environment["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = _cloud.Urls.Single();
            foreach (var (name, value) in variables)
                daemon.Environment[name] = value;
        });
        await node.CreateOneShotAsync((NowMs / 1000) + 3600, Receiver.Url);
        await Eventually.HoldsAsync(() => Task.FromResult(!_bucket.Objects.IsEmpty), () => node.Output);

        static bool IsOfNetwork(string name) => name.StartsWith("AWS_", StringComparison.Ordinal)
            || name.EndsWith("_proxy", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>The token service, and the metadata service of an instance.</summary>
    private async Task<string> AnswerAsync(HttpRequest request)
    {
        Interlocked.Increment(ref _cloudCalls);
        if (request.HasFormContentType && (await request.ReadFormAsync())["WebIdentityToken"] == "the-token-of-the-pod")
        {
            return "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
                + "<AccessKeyId>OFWEBIDENTITY</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
                + $"<SessionToken>t</SessionToken><Expiration>{Expiration}</Expiration>"
                + "</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>";
        }

        return request.Path.Value!.TrimEnd('/').Split('/')[^1] switch
        {
            "security-credentials" => "role",
            "role" => $$"""
                {"Code": "Success", "AccessKeyId": "OFINSTANCE", "SecretAccessKey": "s", "Token": "t",
                 "Expiration": "{{Expiration}}"}
                """,
            _ => "token",
        };
    }
}
