using System.Diagnostics;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>
/// Other languages: what public tools make of the OpenAPI document compiles, and creates, queries and deletes a task on
/// a real node. The tools are those that .ci/release installs into artifacts/tools. Without its tool a test is skipped.
/// </summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
internal sealed class GeneratedClientTests : DaemonFixture
{
    private const string CSharpProject = """
        <Project Sdk="Microsoft.NET.Sdk">
          <PropertyGroup>
            <OutputType>Exe</OutputType>
            <TargetFramework>net10.0</TargetFramework>
            <Nullable>enable</Nullable>
            <ImplicitUsings>enable</ImplicitUsings>
          </PropertyGroup>
          <ItemGroup>
            <PackageReference Include="Microsoft.Kiota.Bundle" Version="2.1.2" />
            <PackageReference Include="Newtonsoft.Json" Version="13.0.4" />
          </ItemGroup>
        </Project>
        """;

    private const string CSharpProgram = """
        using Microsoft.Kiota.Abstractions.Authentication;
        using Microsoft.Kiota.Http.HttpClientLibrary;
        using Shop;

        using var adapter = new HttpClientRequestAdapter(new AnonymousAuthenticationProvider()) { BaseUrl = args[0] };
        var xcron = new XCronApi(adapter).Xcron;
        var created = await xcron.CreateTask.PostAsync(new()
        {
            Format = new() { String = "+1h" }, Deadline = new() { String = "2h" }, Name = "typed",
            Callback = new() { Url = "http://127.0.0.1:1/settle" },
        });
        string id = created!.Data!.TaskId!;
        var found = await xcron.QueryTask.GetAsync(ask => ask.QueryParameters.TaskId = id);
        var deleted = await xcron.DeleteTask.PostAsync(new() { TaskId = id });
        Console.WriteLine($"{found!.Data!.Callback!.Url} {found.Data.Retry!.For} {deleted!.Data!.Running}");
        """;

    private const string NSwagProgram = """
        using Shop;

        var xcron = new XCronApi(new HttpClient()) { BaseUrl = args[0] };
        var callback = new CreateTaskRequestCallback { Url = "http://127.0.0.1:1/settle" };
        var created = await xcron.CreateTaskAsync(new CreateTaskRequest { Format = "+1h", Callback = callback });
        var found = await xcron.QueryTaskAsync(created.Data.Task_id, null, null);
        var deleted = await xcron.DeleteTaskAsync(new DeleteTaskRequest { Task_id = created.Data.Task_id });
        Console.WriteLine($"{found.Data.Callback.Url} {found.Data.Retry.For} {deleted.Data.Running}");
        """;

    private const string TypeScriptProgram = """
        import createClient from "openapi-fetch";
        import type { paths } from "./xcron";

        declare const process: { argv: string[] };
        const xcron = createClient<paths>({ baseUrl: process.argv[2] });
        const created = await xcron.POST("/xcron/createTask", {
          body: { type: "once", format: "+1h", name: "typed", callback: { url: "http://127.0.0.1:1/settle" } },
        });
        const id: string = created.data!.data.task_id;
        const found = await xcron.GET("/xcron/queryTask", { params: { query: { task_id: id } } });
        const seconds: number | undefined = found.data!.data.retry.for;
        const deleted = await xcron.POST("/xcron/deleteTask", { body: { task_id: id } });
        const running: boolean = deleted.data!.data.running;
        console.log(`${found.data!.data.callback.url} ${seconds} ${running}`);

        type Task = paths["/xcron/createTask"]["post"]["requestBody"]["content"]["application/json"];
        const right: Partial<Task> = { deadline: "2h", misfire: "skip", callback: { url: "u", body: { id: 1 } } };
        // @ts-expect-error
        const wrong: Partial<Task> = { misfire: "banana" };
        // @ts-expect-error
        const never = found.data!.data.last_run?.status === "succeeded";
        """;

    private static readonly string Tools = Path.Combine(Repository.Root, "artifacts", "tools");

    private string _folder = null!;
    private string _document = null!;
    private DaemonProcess _daemon = null!;

    [SetUp]
    public async Task SaveDocumentAsync()
    {
        _daemon = await Daemons.StartOneAsync();
        _folder = Directory.CreateTempSubdirectory("xcron-client-").FullName;
        _document = Path.Combine(_folder, "openapi.json");
        using var client = new HttpClient();
        await File.WriteAllBytesAsync(
            _document, await client.GetByteArrayAsync(new Uri($"{_daemon.HttpAddress}/openapi/v2.json")));
    }

    [TearDown]
    public void DeleteFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task A_linter_has_nothing_to_say() =>
        Assert.That(
            await RunAsync(NodeTool("redocly"), "lint", "--extends=recommended", "--format=json", _document),
            Does.Contain("\"errors\": 0").And.Contains("\"warnings\": 0"));

    [Test]
    public async Task A_client_by_Kiota_compiles_and_works()
    {
        await RunAsync(
            Tool("kiota"), "generate", "-l", "CSharp", "-d", _document, "-c", "XCronApi", "-n", "Shop",
            "-o", Path.Combine(_folder, "client"), "--exclude-backward-compatible");
        await File.WriteAllTextAsync(Path.Combine(_folder, "shop.csproj"), CSharpProject);
        await File.WriteAllTextAsync(Path.Combine(_folder, "Program.cs"), CSharpProgram);

        var output = await RunAsync("dotnet", "run", "--project", _folder, "--", _daemon.HttpAddress);

        Assert.That(output, Does.EndWith("http://127.0.0.1:1/settle 86400 False\n"));
    }

    [Test]
    public async Task A_client_by_NSwag_with_the_command_of_the_guide_works_and_has_no_numbered_types()
    {
        var guide = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "guides", "api.md"));
        var arguments = Regex.Match(guide, "^nswag ([^`]+)", RegexOptions.Multiline).Groups[1].Value;
        await RunAsync(Tool("nswag"), arguments.Split([' ', '\\', '\n'], StringSplitOptions.RemoveEmptyEntries));
        await File.WriteAllTextAsync(Path.Combine(_folder, "shop.csproj"), CSharpProject);
        await File.WriteAllTextAsync(Path.Combine(_folder, "Program.cs"), NSwagProgram);

        var output = await RunAsync("dotnet", "run", "--project", _folder, "--", _daemon.HttpAddress);

        Assert.That(output, Does.EndWith("http://127.0.0.1:1/settle 86400 False\n"));
        var client = await File.ReadAllTextAsync(Path.Combine(_folder, "XCronApi.cs"));
        Assert.That(Regex.Matches(client, @"public (partial class|enum) \w+\d\b"), Is.Empty);
    }

    [Test]
    public async Task Types_by_openapi_typescript_compile_and_are_true()
    {
        await RunAsync(NodeTool("openapi-typescript"), _document, "-o", Path.Combine(_folder, "xcron.d.ts"));
        await File.WriteAllTextAsync(Path.Combine(_folder, "shop.mts"), TypeScriptProgram);
        Directory.CreateSymbolicLink(Path.Combine(_folder, "node_modules"), Path.Combine(Tools, "node_modules"));
        await RunAsync(
            NodeTool("tsc"), "--strict", "--target", "es2022", "--module", "esnext", "--moduleResolution", "bundler",
            Path.Combine(_folder, "shop.mts"));

        var output = await RunAsync("node", Path.Combine(_folder, "shop.mjs"), _daemon.HttpAddress);

        Assert.That(output, Does.EndWith("http://127.0.0.1:1/settle 86400 false\n"));
    }

    private static string NodeTool(string name) => Tool(Path.Combine("node_modules", ".bin", name));

    private static string Tool(string name)
    {
        var path = Path.Combine(Tools, name);
        if (!File.Exists(path))
            Assert.Ignore($"there is no {path}; .ci/release installs it (install_generators)");
        return path;
    }

    /// <summary>What the program prints; it must succeed.</summary>
    private async Task<string> RunAsync(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = _folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["KIOTA_OFFLINE_ENABLED"] = "true", ["REDOCLY_TELEMETRY"] = "off" },
        };
        using var process = Process.Start(start)!;
        var errors = process.StandardError.ReadToEndAsync();
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.That(process.ExitCode, Is.Zero, $"{program}: {output}{await errors}");
        return output;
    }
}
