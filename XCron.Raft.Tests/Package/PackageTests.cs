using System.Text.RegularExpressions;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Raft.Tests.Package;

/// <summary>
/// What a stranger gets: the page of the package's README, compiled against the packed package, and run.
/// </summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
internal sealed partial class PackageTests
{
    /// <summary>Runs three shared servers, keeps the state of one, and restores its backup into three others.</summary>
    private const string OperatorOfGuide = """
        Console.WriteLine($"shared: {await AddOnEachAsync("old")}");
        await Diverged.KeepAsync(OptionsOf("old", 2), new Counter());
        await using (var kept = ClusterNode.Open(OptionsOf("old", 2)))
        {
            await kept.StartAsync(new Counter());
            await Backups.TakeAsync(kept, "backup");
        }

        Backups.Restore(OptionsOf("new", 0), "backup");
        Console.WriteLine($"restored: {await AddOnEachAsync("new")}");

        var (authority, other) = (Certificate(null), Certificate(null));
        Console.WriteLine($"same authority: {await FormsAsync("tls", authority)}");
        Console.WriteLine($"other authority: {await FormsAsync("foreign", other)}");

        // The second node joins, and trusts the first. Only the first can refuse.
        async Task<bool> FormsAsync(string cluster, X509Certificate2 issuerOfSecond)
        {
            using var first = HostOf(OptionsOf(cluster, 0) with { Peers = [] }, Certificate(authority));
            using var second = HostOf(
                OptionsOf(cluster, 1) with { Peers = [], Join = [args[0]] }, Certificate(issuerOfSecond));
            await Task.WhenAll(first.StartAsync(), second.StartAsync());
            var node = second.Services.GetRequiredService<ClusterNode>();
            for (var i = 0; i < (cluster == "tls" ? 600 : 80) && node.Node is null; i++)
                await Task.Delay(100);
            await Task.WhenAll(second.StopAsync(), first.StopAsync());
            return node.Node is not null;
        }

        IHost HostOf(ClusterOptions options, X509Certificate2 own)
        {
            var builder = Host.CreateEmptyApplicationBuilder(new());
            options = Secured.WithOwnAuthority(options with { SharedSecret = "" }, own, authority);
            builder.Services.AddRaft<Counter>(options);
            return builder.Build();
        }

        static X509Certificate2 Certificate(X509Certificate2? issuer)
        {
            var key = System.Security.Cryptography.ECDsa.Create();
            var request = new CertificateRequest($"CN={Guid.NewGuid()}", key, new("SHA256"));
            var names = new SubjectAlternativeNameBuilder();
            names.AddIpAddress(System.Net.IPAddress.Loopback);
            request.CertificateExtensions.Add(names.Build());
            request.CertificateExtensions.Add(new X509BasicConstraintsExtension(issuer is null, false, 0, true));
            return issuer is null
                ? request.CreateSelfSigned(DateTime.Now.AddDays(-1), DateTime.Now.AddDays(1))
                : request.Create(issuer, issuer.NotBefore, issuer.NotAfter, [1]).CopyWithPrivateKey(key);
        }

        ClusterOptions OptionsOf(string cluster, int index) => new()
        {
            Directory = cluster + index, Address = args[index], Peers = args[..3], SharedSecret = "s3cret",
            Raft = new() { RequestTimeout = TimeSpan.FromMinutes(1) },
        };

        async Task<string> AddOnEachAsync(string cluster)
        {
            using var stop = new CancellationTokenSource();
            using var http = new HttpClient();
            var urls = args[3..].Select(address => new Uri($"http://{address}/add/5")).ToArray();
            var servers = urls.Select((url, i) => SharedServer.RunAsync(OptionsOf(cluster, i), url.Port, stop.Token))
                .ToArray();
            var sums = new List<string>();
            while (sums.Count < urls.Length)
            {
                try
                {
                    var response = await http.PostAsync(urls[sums.Count], null);
                    sums.Add(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync());
                }
                catch (HttpRequestException)
                {
                    await Task.Delay(100);
                }
            }

            stop.Cancel();
            await Task.WhenAll(servers);
            return sums[^1];
        }
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    private DirectoryInfo _directory = null!;
    private PackedPackage _package = null!;

    private string Feed => Path.Combine(_directory.FullName, "feed");

    /// <summary>The project of the README's program.</summary>
    private string Service => Path.Combine(_directory.FullName, "stranger");

    [OneTimeSetUp]
    public async Task Pack()
    {
        _directory = Directory.CreateTempSubdirectory("xcron-package-");
        await RunAsync(
            TidyTests.SourceFile.Root, "pack", "XCron.Raft", "-c", "Release", "-o", Feed, "-m:1",
            "-p:Version=0.2.0-test", "-p:ContinuousIntegrationBuild=true");
        _package = new PackedPackage(Feed);

        Directory.CreateDirectory(Service);
        var program = CSharpBlock().Match(_package.Readme).Groups[1].Value;
        await File.WriteAllTextAsync(Path.Combine(Service, "Program.cs"), program);
        await File.WriteAllTextAsync(Path.Combine(Service, "kv.csproj"), Project(Feed));
        await RunAsync(Service, "build", "-o", "out", "-warnaserror");
    }

    [OneTimeTearDown]
    public void TearDown()
    {
        _package?.Dispose();
        _directory.Delete(recursive: true);
    }

    [Test]
    [CancelAfter(600_000)]
    public async Task The_service_of_the_readme_survives_the_death_of_its_leader_and_the_loss_of_a_disk(
        CancellationToken cancellation)
    {
        using var nodes = new ServiceProcesses(Service, cancellation);
        Array.ForEach([0, 1, 2], nodes.Start);
        await nodes.PutAsync(0, "colour", "blue");

        var leader = await nodes.LeaderAsync();
        var (second, third) = ((leader + 1) % 3, (leader + 2) % 3);
        await nodes.KillAsync(leader);
        await nodes.PutAsync(second, "size", "large");
        Directory.Delete(nodes.DirectoryOf(leader), recursive: true);
        nodes.Start(leader);
        await nodes.UntilLoggedAsync("is now a voting member");
        await nodes.PutAsync(leader, "shape", "round");
        await nodes.KillAsync(second);
        await nodes.PutAsync(third, "weight", "light");
        await nodes.KillAsync(third);
        await nodes.KillAsync(leader);
        Array.ForEach([leader, second], nodes.Start);

        string[] keys = ["colour", "size", "shape", "weight"];
        Assert.That(
            await Task.WhenAll(keys.Select(key => nodes.GetAsync(second, key))),
            Is.EqualTo(["blue", "large", "round", "light"]));
    }

    /// <summary>All code of the guide is compiled, with the types of the README.</summary>
    [Test]
    [CancelAfter(600_000)]
    public async Task The_tests_of_the_guide_pass(CancellationToken cancellation)
    {
        var project = _directory.CreateSubdirectory("reader").FullName;
        var readme = CSharpBlock().Match(_package.Readme).Groups[1].Value;
        var program = $"""
            using System.Collections.Immutable;
            using System.Net.Security;
            using System.Security.Cryptography.X509Certificates;
            using System.Text.Json;
            using Microsoft.AspNetCore.Server.Kestrel.Https;
            using XCron.Raft;
            using XCron.Raft.Testing;

            var put = JsonSerializer.SerializeToUtf8Bytes(new Put("colour", "blue"));
            Console.Write(await StoreTests.A_write_survives_its_leader(put));
            Console.Write(await CounterTests.Limits_work_after_the_last_upgrade());
            {OperatorOfGuide}

            {readme[readme.IndexOf("record Put", StringComparison.Ordinal)..]}
            {string.Concat(CSharpBlock().Matches(_package.Guide).Select(static block => block.Groups[1].Value))}
            """;
        await File.WriteAllTextAsync(Path.Combine(project, "Program.cs"), program, cancellation);
        await File.WriteAllTextAsync(Path.Combine(project, "guide.csproj"), Project(Feed), cancellation);

        await RunAsync(project, "build", "-o", "out", "-warnaserror");
        await File.WriteAllTextAsync(Path.Combine(project, "backup.tmp"), "left by a failure", cancellation);

        var addresses = Enumerable.Range(0, 6).Select(static _ => FreePorts.NextAddress());
        Assert.That(
            await RunAsync(project, ["out/guide.dll", .. addresses]),
            Does.Contain("TrueTrue").And.Contain("shared: 15").And.Contain("restored: 30")
                .And.Contain("same authority: True").And.Contain("other authority: False"));
        if (!OperatingSystem.IsWindows())
        {
            Assert.That(
                File.GetUnixFileMode(Path.Combine(project, "backup")),
                Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
        }
    }

    [Test]
    public void The_package_says_what_it_is_and_brings_four_others()
    {
        var metadata = _package.Metadata;

        using (Assert.EnterMultipleScope())
        {
            Assert.That(metadata.Element("id")!.Value, Is.EqualTo("XCron.Raft"));
            Assert.That(metadata.Element("license")!.Attribute("type")!.Value, Is.EqualTo("expression"));
            Assert.That(metadata.Element("license")!.Value, Is.EqualTo("Apache-2.0"));
            Assert.That(metadata.Element("readme")!.Value, Is.EqualTo("README.md"));
            Assert.That(metadata.Element("description")!.Value, Has.Length.GreaterThan(40));
            Assert.That(
                metadata.Descendants("dependency").Select(dependency => dependency.Attribute("id")!.Value),
                Is.EquivalentTo(["Google.Protobuf", "Grpc.AspNetCore.Server", "Grpc.Core.Api", "Grpc.Net.Client"]));
            Assert.That(
                _package.Files.Where(file => file.StartsWith("lib/", StringComparison.Ordinal)),
                Is.EquivalentTo(["lib/net10.0/XCron.Raft.dll", "lib/net10.0/XCron.Raft.xml"]));
        }
    }

    [Test]
    public void The_readme_points_only_to_what_a_reader_of_the_package_has()
    {
        Assert.That(_package.Readme, Does.Not.Match(@"\]\((?!https://|#)"), "a relative link is dead in a gallery");
        Assert.That(_package.Files, Does.Contain("GUIDE.md"));
        Assert.That(_package.Guide, Does.Not.Match(@"\]\((?!https://|#|README\.md)"));
    }

    [Test]
    public void Only_the_root_the_transport_and_the_test_cluster_are_public()
    {
        var namespaces = _package.PublicTypes.Select(type => type[..type.LastIndexOf('.')]).Distinct();

        Assert.That(namespaces, Is.EquivalentTo(["XCron.Raft", "XCron.Raft.Grpc", "XCron.Raft.Testing"]));
        Assert.That(
            _package.PublicTypes.Where(type => type.StartsWith("XCron.Raft.Grpc.", StringComparison.Ordinal)),
            Is.EquivalentTo(
            [
                "XCron.Raft.Grpc.GrpcRaftTransport", "XCron.Raft.Grpc.GrpcTransportOptions",
                "XCron.Raft.Grpc.RaftHosting",
            ]));
    }

    [Test]
    public void The_guide_names_every_public_type()
    {
        var list = _package.Guide[_package.Guide.IndexOf("## The types", StringComparison.Ordinal)..];

        Assert.That(
            _package.PublicTypes.Select(static type => type.Split('.')[^1].Split('`')[0])
                .Where(name => !list.Contains($"`{name}`", StringComparison.Ordinal)),
            Is.Empty);
    }

    [Test]
    public void Every_public_type_has_a_summary()
    {
        var described = _package.Documentation.Descendants("member")
            .Where(member => !string.IsNullOrWhiteSpace(member.Element("summary")?.Value))
            .Select(member => member.Attribute("name")!.Value);

        Assert.That(_package.PublicTypes.Select(type => $"T:{type}"), Is.SubsetOf(described));
    }

    [Test]
    public void The_same_source_gives_the_same_bytes_and_symbols_name_no_machine()
    {
        using (Assert.EnterMultipleScope())
        {
            Assert.That(_package.IsReproducible, Is.True);
            Assert.That(_package.SymbolDocuments, Has.Length.GreaterThan(50));
            Assert.That(_package.SymbolDocuments, Has.All.StartsWith("/_"));
        }
    }

    private static string Project(string feed) =>
        $"""
        <Project Sdk="Microsoft.NET.Sdk.Web">
          <PropertyGroup>
            <TargetFramework>net10.0</TargetFramework>
            <Nullable>enable</Nullable>
            <ImplicitUsings>enable</ImplicitUsings>
            <RestoreAdditionalProjectSources>{feed}</RestoreAdditionalProjectSources>
            <RestorePackagesPath>{feed}-cache</RestorePackagesPath>
          </PropertyGroup>
          <ItemGroup>
            <PackageReference Include="XCron.Raft" Version="0.2.0-test" />
          </ItemGroup>
        </Project>
        """;

    private static Task<string> RunAsync(string workingDirectory, params string[] arguments) =>
        DotnetCommand.RunAsync(workingDirectory, Limit, arguments);

    [GeneratedRegex("```csharp\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex CSharpBlock();
}
