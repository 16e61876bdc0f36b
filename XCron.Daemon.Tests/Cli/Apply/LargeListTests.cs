using System.Diagnostics;
using System.Text.Json;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli.Apply;

/// <summary>list --toml with large bodies. Each test has a prefix of its own.</summary>
[Category("EndToEnd")]
internal sealed class LargeListTests : SharedNode
{
    [TestCase("fits", 30, 'x', null)]
    [TestCase("tokens", 4, '\n', "apply will refuse the file, which is too large; must have at most 400000 names")]
    [TestCase("request", 40, 'x', "apply takes at most 4 MiB of tasks")]
    [TestCase("file", 75, 'x', "apply takes a file of at most 8 MiB")]
    public async Task It_warns_if_and_only_if_the_file_is_too_large_for_apply(
        string prefix, int tasks, char sign, string? warning)
    {
        await CreateAsync(prefix, tasks, new string(sign, 120_000));

        var listed = await SucceedAsync(Shell, "list", "--toml", "--prefix", $"{prefix}/");
        var applied = await Shell.RunAsync("apply", Save("tasks.toml", listed.Output), "--dry-run", "--json");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(listed.Errors, warning is null ? Is.Empty : Does.Contain(warning));
            Assert.That(applied.Exit, warning is null ? Is.Zero : Is.Not.Zero);
        }
    }

    [Test]
    [Category("Slow")]
    public async Task It_writes_more_bodies_than_fit_into_its_memory()
    {
        const int Tasks = 1500;
        var text = new string('x', 64_000);
        await CreateAsync("large", Tasks, text);
        string[] command =
            [.. DaemonProcess.ThisVersion, "list", "--toml", "--prefix", "large/", "--url", Node.HttpAddress];
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            Environment = { ["DOTNET_GCHeapHardLimit"] = $"{80 << 20:x}", ["TMPDIR"] = Folder },
        };

        using var process = Process.Start(start)!;
        List<string> numbers = [];
        while (await process.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line.Split(text) is ["callback.text = \"", var number])
                numbers.Add(number.TrimEnd('"'));
        }

        await process.WaitForExitAsync();
        using (Assert.EnterMultipleScope())
        {
            Assert.That(process.ExitCode, Is.Zero);
            Assert.That(numbers, Is.EqualTo(Enumerable.Range(0, Tasks).Select(number => $"{number:D4}")));
            Assert.That(Directory.GetFiles(Folder, "xcron-*"), Is.Empty);
        }
    }

    /// <summary>Each text ends with the number of its task. The order of the ids is not that of the names.</summary>
    private async Task CreateAsync(string prefix, int tasks, string text)
    {
        foreach (var numbers in Enumerable.Range(0, tasks).Reverse().Chunk(10))
        {
            await Task.WhenAll(numbers.Select(number => CallAsync(
                "createTask",
                $$"""
                {"type": 1, "name": "{{prefix}}/{{number:D4}}", "format": "@manual",
                 "callback": {"url": "{{Node.HttpAddress}}/job",
                              "text": "{{JsonEncodedText.Encode(text)}}{{number:D4}}"} }
                """)));
        }
    }
}
