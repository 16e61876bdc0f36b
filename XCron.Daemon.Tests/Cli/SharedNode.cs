using System.Text.Json;

namespace XCron.Daemon.Tests.Cli;

/// <summary>One node for all tests of a class, and a folder for the files of each test.</summary>
internal abstract class SharedNode
{
    private DirectoryInfo _folder = null!;

    protected InProcessNode Node { get; private set; } = null!;

    protected FakeShell Shell => new(Node.HttpAddress);

    protected string Folder => _folder.FullName;

    [OneTimeSetUp]
    public async Task StartAsync() => Node = await InProcessNode.StartAsync([]);

    [OneTimeTearDown]
    public async Task StopAsync() => await Node.DisposeAsync();

    [SetUp]
    public void CreateFolder() => _folder = Directory.CreateTempSubdirectory("xcron-files-");

    [TearDown]
    public void DeleteFolder() => _folder.Delete(recursive: true);

    /// <summary>Returns the output of a command that must succeed.</summary>
    protected static async Task<CommandOutcome> SucceedAsync(FakeShell shell, params string[] arguments)
    {
        var outcome = await shell.RunAsync(arguments);
        Assert.That(outcome.Exit, Is.Zero, outcome.Errors);
        return outcome;
    }

    /// <summary>Returns the path.</summary>
    protected string Save(string name, string text)
    {
        var path = Path.Combine(Folder, name);
        File.WriteAllText(path, text);
        return path;
    }

    /// <summary>Returns the data of a call that must succeed.</summary>
    protected async Task<JsonElement> CallAsync(string call, string? body = null)
    {
        var answer = await Node.CallAsync(call, body);
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
        return answer.GetProperty("data");
    }
}
