using System.Diagnostics;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Node.Tls;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

/// <summary>The real program in a real shell, against real nodes.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class CliProcessTests : DaemonFixture
{
    [Test]
    public async Task Commands_go_on_with_the_next_node_and_status_exits_with_the_state_of_the_cluster()
    {
        await Daemons.StartThreeAsync();
        var shell = new FakeShell(string.Join(',', Daemons.All.Select(node => node.HttpAddress)));
        await Daemons[0].CreateOneShotAsync((NowMs / 1000) + 86_400, Receiver.Url);
        var id = (await shell.RunAsync("list")).Lines[1].Split(' ')[0];
        using var watch = shell.Start("watch");
        await Eventually.HoldsAsync(() => Task.FromResult(watch.Errors.Length > 0), () => "it does not watch");
        await UntilStatusAsync(shell, "3 of 3 up");

        await Daemons[0].KillAsync();
        await UntilStatusAsync(shell, $"Node {Daemons[0].Address} is down");
        await Eventually.HoldsAsync(
            () => Task.FromResult(watch.Output.Contains($"{Daemons[0].Address} is down", StringComparison.Ordinal)),
            () => watch.Errors + watch.Output);

        // Until the others have taken over the shards, no node may own the task.
        var run = new CommandOutcome(-1, "", "");
        await Eventually.HoldsAsync(
            async () => (run = await BashAsync(shell.Url, $"xcron run {id} --extra --wait")).Exit == 0,
            () => run.Errors);
        var degraded = await BashAsync(shell.Url, "xcron status --json");
        await Daemons[1].KillAsync();
        await UntilStatusAsync(shell, "1 of 3 up");
        await UntilStatusAsync(shell, "no leader"); // a leader steps down a moment after it lost the others
        var leaderless = await BashAsync(shell.Url, "xcron status");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(run.Lines[^1], Does.StartWith("succeeded"));
        Assert.That(degraded.Exit, Is.Not.Zero);
        Assert.That(degraded.Output, Does.Contain("node_down"));
        Assert.That(leaderless.Exit, Is.EqualTo(4));
        Assert.That(leaderless.Output, Does.Contain("no leader").And.Not.Contain("\e"));
    }

    [Test]
    public async Task Over_https_a_closed_pipe_and_a_signal_end_a_command_quietly_and_bash_completes()
    {
        var directory = Directory.CreateTempSubdirectory("xcron-cli-").FullName;
        try
        {
            using var authority = TestAuthority.Create(directory, "ours");
            var (certificate, key) = authority.Issue("web");
            var node = await Daemons.StartOneAsync(["--tls.http_cert", certificate, "--tls.http_key", key]);
            var url = $"https://{node.Host}:{node.Ports.Http}";

            var untrusted = await new FakeShell(url).RunAsync("status");
            var outcome = await BashAsync(
                url,
                $$"""
                export XCRON_CA_FILE='{{authority.AuthorityPath}}'
                xcron watch --json | head -c 9; echo " ${PIPESTATUS[0]}"
                coproc { exec "${program[@]}" watch 2>&1; }
                pid=$COPROC_PID; read -r <&"${COPROC[0]}"; kill "$pid"; wait "$pid"; echo $?
                xcron stauts; xcron stauts 2>/dev/full; echo $?
                source <(xcron completion bash)
                COMP_LINE='xcron list --state pa' COMP_POINT=21 _xcron; echo "${COMPREPLY[@]}"
                """);

            using var _ = Assert.EnterMultipleScope();
            Assert.That(untrusted.Exit, Is.EqualTo(4));
            Assert.That(untrusted.Errors, Does.Contain("--ca-file"));
            Assert.That(outcome.Lines, Is.EqualTo(new[] { "{\"event\": 141", "143", "2", "paused" }));
            Assert.That(outcome.Errors, Does.Match("^Watching .*\nerror: \"stauts\" is not a command.*\n  See .*\n$"));
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Test]
    [Platform("Linux")]
    public async Task With_NO_COLOR_a_real_terminal_gets_no_escape_sequence_and_an_answer_can_be_corrected()
    {
        if (!File.Exists("/usr/bin/script"))
            Assert.Ignore("there is no script");
        var node = await Daemons.StartOneAsync();
        await node.CreateOneShotAsync((NowMs / 1000) + 86_400, Receiver.Url);

        var outcome = await BashAsync(
            node.HttpAddress,
            """
            export SHELL=$BASH TERM=xterm NO_COLOR=1
            printf 'n\177y\n' | script -qec "${program[*]@Q} delete --type once" /dev/null
            """);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(outcome.Exit, Is.Zero, outcome.Output);
        Assert.That(outcome.Output, Does.Contain("[y/N]").And.Contain("Deleted"));
        Assert.That(outcome.Output.ToCharArray(), Has.None.EqualTo('\e'));
    }

    [Test]
    [Platform("Linux")]
    public async Task Ctrl_C_stops_the_script_too_and_no_variable_sends_a_call_to_a_proxy()
    {
        var node = await Daemons.StartOneAsync();

        // Like a terminal, this signals the whole group. The port of the proxy is closed.
        var outcome = await BashAsync(
            node.HttpAddress,
            $$"""
            export http_proxy=http://127.0.0.1:{{FreePorts.Take(1)[0]}}
            export ALL_PROXY=$http_proxy
            xcron list --json
            set -m
            coproc { exec env --default-signal=INT bash -c '"$@" watch 2>&1; exit 7' bash "${program[@]}"; }
            pid=$COPROC_PID; read -r <&"${COPROC[0]}"; kill -INT -- "-$pid"; wait "$pid"; echo $?
            """);

        Assert.That(outcome.Lines, Is.EqualTo(new[] { """{"tasks":[],"complete":true}""", "130" }), outcome.Errors);
    }

    private static Task UntilStatusAsync(FakeShell shell, string part)
    {
        var seen = "";
        return Eventually.HoldsAsync(
            async () => (seen = (await shell.RunAsync("status")).Output).Contains(part, StringComparison.Ordinal),
            () => seen);
    }

    private static async Task<CommandOutcome> BashAsync(string url, string script)
    {
        const string Prelude = """program=("$@"); xcron() { "${program[@]}" "$@"; }; """;
        var start = new ProcessStartInfo("bash", ["-c", Prelude + script, "bash", .. DaemonProcess.ThisVersion])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["XCRON_URL"] = url, ["XCRON_API_KEY"] = null, ["XCRON_CA_FILE"] = null },
        };
        using var process = Process.Start(start)!;
        var (output, errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return new CommandOutcome(process.ExitCode, await output, await errors);
    }
}
