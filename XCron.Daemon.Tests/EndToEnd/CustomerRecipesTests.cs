using System.Diagnostics;
using System.Text.Json;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>The recipes for billing and for testing work as their pages show them.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Smoke")]
[Platform(Exclude = "Win", Reason = "The documents use bash.")]
internal sealed class CustomerRecipesTests : DaemonFixture
{
    private const string Customers = "docs/guides/customers.md";
    private const string Testing = "docs/guides/testing.md";

    // The pages start xcron with exec and from Python, so it must be a file. That file runs the script's arguments.
    private const string Prelude = """
        set -e
        { echo '#!/usr/bin/env bash'; printf '%q ' exec "$@"; echo '"$@"'; } > "$FOLDER/xcron"
        chmod +x "$FOLDER/xcron"
        export PATH="$FOLDER:$PATH" XCRON="$FOLDER/xcron" PYTHONDONTWRITEBYTECODE=1
        curl() { command curl -sS "$@"; echo; }
        """;

    [Test]
    public async Task The_calls_for_a_customer_create_show_and_edit_the_task()
    {
        var daemon = await Daemons.StartOneAsync([]);
        var script = string.Join('\n', DocumentedCodeTests.Blocks(Customers, "bash"))
            .Replace("http://localhost:8000", daemon.HttpAddress, StringComparison.Ordinal);

        var output = await RunAsync(script);

        var codes = output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(CodeOf);
        var task = (await daemon.GetAsync("/xcron/queryTask?name=billing/42")).GetProperty("data");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(codes, Is.Not.Empty.And.All.Zero, output);
            Assert.That(output, Does.Contain("next_run_time").And.Contain("next_runs"));
            Assert.That(task.GetProperty("format").GetString(), Is.EqualTo("0 9 L * *"));
        }
    }

    [Test]
    public void The_forms_for_late_days_are_those_that_the_example_tests()
    {
        var forms = File.ReadLines(Path.Combine(Repository.Root, Customers))
            .Where(static line => line.Contains("or the last day |", StringComparison.Ordinal))
            .Select(static line => $"{line.Substring("| the ".Length, 2)}: \"{line.Split('`')[1]}\"")
            .ToArray();

        Assert.That(forms, Is.Not.Empty);
        Assert.That(DocumentedCodeTests.Example("customers/customers.py"), Does.Contain(string.Join(", ", forms)));
    }

    [Test]
    public async Task The_script_of_the_testing_guide_runs_a_task_at_once()
    {
        var steps = DocumentedCodeTests.Blocks(Testing, "bash").Where(static block => !IsPython(block));

        await RunAsync(string.Join('\n', steps));

        Assert.That(await Receiver.WaitForAsync(1), Has.Exactly(1).Items);
    }

    [Test]
    public async Task The_tests_of_the_example_pass() =>
        await RunAsync(DocumentedCodeTests.Blocks(Testing, "bash").Single(IsPython));

    private static bool IsPython(string block) => block.StartsWith("python3 ", StringComparison.Ordinal);

    private static int CodeOf(string answer)
    {
        using var document = JsonDocument.Parse(answer);
        return document.RootElement.GetProperty("code").GetInt32();
    }

    /// <summary>Returns the standard output of a script. The test fails if one of its commands does.</summary>
    private async Task<string> RunAsync(string script)
    {
        var folder = Directory.CreateTempSubdirectory("xcron-recipes-");
        var commands = $"{Prelude}\n{script.Replace("http://localhost:9001", Receiver.Url, StringComparison.Ordinal)}";
        string[] arguments = ["-c", commands, "bash", .. Capabilities.Without(DaemonProcess.ThisVersion)];
        var start = new ProcessStartInfo("bash", arguments)
        {
            WorkingDirectory = Repository.Root,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["FOLDER"] = folder.FullName },
        };
        using var shell = Process.Start(start)!;
        try
        {
            // A server that the script has started holds standard error open, so this also waits until it has stopped.
            var printed = await Task.WhenAll(
                    shell.StandardOutput.ReadToEndAsync(), shell.StandardError.ReadToEndAsync())
                .WaitAsync(Eventually.Limit, TimeProvider.System);
            await shell.WaitForExitAsync();
            Assert.That(shell.ExitCode, Is.Zero, string.Concat(printed));
            return printed[0];
        }
        finally
        {
            shell.Kill(entireProcessTree: true);
            folder.Delete(recursive: true);
        }
    }
}
