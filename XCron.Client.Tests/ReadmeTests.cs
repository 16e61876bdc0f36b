using System.Diagnostics;
using System.IO.Compression;
using System.Text.RegularExpressions;
using System.Threading.Channels;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft.Tests.EndToEnd;
using XCron.Raft.Tests.Package;

namespace XCron.Client.Tests;

/// <summary>The page of the package's README, compiled against the packed package, and run.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Parallelizable]
internal sealed partial class ReadmeTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    [Test]
    public async Task The_page_of_the_readme_runs_against_the_packed_package()
    {
        var directory = Directory.CreateTempSubdirectory("xcron-client-");
        var secret = CallbackSignatureTests.NewSecret(9);
        await using var server = new DaemonProcess(
            directory.CreateSubdirectory("data").FullName, Ports.Free(), "--callback.signing_secrets", secret);

        await BuildAsync(directory);
        var url = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        var start = new ProcessStartInfo("dotnet", ["out/shop.dll", "--urls", url])
        {
            WorkingDirectory = directory.FullName,
            RedirectStandardOutput = true,
        };
        start.Environment["XCron__Servers"] = server.HttpAddress;
        start.Environment["XCron__CallbackUrl"] = url;
        start.Environment["XCron__SigningSecrets"] = secret;
        start.Environment["PayWithin"] = "00:00:03";
        using var shop = Process.Start(start)!;

        // Read all the time. With a full pipe, a request that prints a line would never end.
        var output = Channel.CreateBounded<string?>(100_000);
        shop.OutputDataReceived += (_, line) => output.Writer.TryWrite(line.Data);
        shop.BeginOutputReadLine();
        try
        {
            using var limit = new CancellationTokenSource(Limit);
            using var customer = new HttpClient { BaseAddress = new Uri(url) };
            List<string> lines = [];

            // The shop starts while xcron is down.
            await ReadUntilAsync("Application started.");
            server.Start();
            await ReadUntilAsync("The set shop is declared.");
            await PostAsync("/orders/1");
            await ReadUntilAsync("order 1 has expired");
            await server.PostAsync("/xcron/runTask", """{"name":"pay/settle"}""");
            await ReadUntilAsync("reconciling");
            Assert.That(await PostAsync("/orders/1/paid"), Is.EqualTo("refund"));

            async Task<string> PostAsync(string path)
            {
                using var response = await customer.PostAsync(new Uri(path, UriKind.Relative), null, limit.Token);
                return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(limit.Token);
            }

            async Task ReadUntilAsync(string expected)
            {
                while (!lines.Exists(line => line.Contains(expected)))
                {
                    var next = await output.Reader.ReadAsync(limit.Token);
                    Assert.That(next, Is.Not.Null, $"The shop ended before it printed '{expected}'.");
                    lines.Add(next!);
                }
            }
        }
        finally
        {
            shop.Kill();
            await shop.WaitForExitAsync();
            await server.KillAsync();
            directory.Delete(recursive: true);
        }
    }

    /// <summary>Packs what was built for these tests, and builds the page's program into the folder out.</summary>
    private static async Task BuildAsync(DirectoryInfo directory)
    {
        var root = directory.FullName;
        var sources = new DirectoryInfo(AppContext.BaseDirectory);
        var configuration = sources.Name;
        while (!File.Exists(Path.Combine(sources.FullName, "XCron.slnx")))
            sources = sources.Parent!;
        await RunAsync(
            sources.FullName, "pack", "XCron.Client", "--no-build", "-c", configuration, "-o", root,
            "-p:Version=0.2.0-test");
        using (var package = await ZipFile.OpenReadAsync(Path.Combine(root, "XCron.Client.0.2.0-test.nupkg")))
        using (var description = new StreamReader(package.GetEntry("XCron.Client.nuspec")!.Open()))
            Assert.That(await description.ReadToEndAsync(), Does.Not.Contain("<dependency "));

        var readme = await File.ReadAllTextAsync(Path.Combine(sources.FullName, "XCron.Client", "README.md"));
        await File.WriteAllTextAsync(Path.Combine(root, "Program.cs"), CSharpBlock().Match(readme).Groups[1].Value);
        await File.WriteAllTextAsync(
            Path.Combine(root, "shop.csproj"),
            $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup>
                <TargetFramework>net10.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
                <RestoreSources>{root}</RestoreSources>
                <RestorePackagesPath>{root}/packages</RestorePackagesPath>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="XCron.Client" Version="0.2.0-test" />
              </ItemGroup>
            </Project>
            """);
        await RunAsync(root, "build", "-o", "out");
    }

    private static Task<string> RunAsync(string workingDirectory, params string[] arguments) =>
        DotnetCommand.RunAsync(workingDirectory, Limit, arguments);

    [GeneratedRegex("```csharp\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex CSharpBlock();
}
