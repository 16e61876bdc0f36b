using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Hosting.WindowsServices;
using XCron.Daemon.Cli.Commands;
using XCron.Daemon.Hosting;
using XCron.Daemon.Hosting.Configuration;

// .NET looks for the user's own certificates whenever it checks a chain, and fails if the user has no home.
if (!OperatingSystem.IsWindows() && Environment.GetEnvironmentVariable("HOME") is null or ""
    && Environment.GetFolderPath(Environment.SpecialFolder.UserProfile) is "" or "/")
{
    Environment.SetEnvironmentVariable("HOME", "/nonexistent");
}

if (CliProgram.Handles(args))
    return await CliProgram.RunInThisProcessAsync(args, FirstConfiguration.Draft);

if (OperatingSystem.IsWindows() && WindowsServiceHelpers.IsWindowsService())
{
    await WindowsService.RunAsync(RunAsync);
    return 0;
}

// In a container, xcron can be process 1, and Linux drops a signal for which process 1 has no handler. A node sets its
// handler only after it has opened its data. Without this one, a SIGTERM during the start would be lost.
using var terminated = new CancellationTokenSource();
using var sigterm = Environment.ProcessId != 1 ? null : PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
{
    signal.Cancel = true;
    terminated.Cancel();
});
ConfigurationWatch.SurviveHangUp();
return await RunAsync(terminated.Token);

async Task<int> RunAsync(CancellationToken stop)
{
    var environment = ProcessEnvironment.OfThisProcess(args) with { ProgramName = ProgramName.OfThisProcess() };
    using var testServer = args is [CliProgram.TestServer, ..] ? new TestServer() : null;
    switch (ConfigurationLoader.Load(testServer?.Prepare(environment) ?? environment))
    {
        case ConfigurationOutcome.Print print:
            await Console.Out.WriteAsync(print.Text);
            return 0;
        case ConfigurationOutcome.Refused refused:
            await Console.Error.WriteAsync(ProgramName.PutInto(refused.Message, environment.ProgramName));
            return ConfigurationOutcome.Refused.ExitCode;
        case ConfigurationOutcome.Run run:
            StartupPages.Release();
            if (PoolThreads.StartAll() is { } shortage)
            {
                await Console.Error.WriteAsync(shortage);
                return Daemon.Failed;
            }

            return testServer is null
                ? await Daemon.RunAsync(run, whenReady: null, stop)
                : await TestServer.RunAsync(run, stop);
        case ConfigurationOutcome.Probe probe:
            return await ProbeCommand.RunAsync(probe, Console.Out);
        case ConfigurationOutcome.Recover recover:
            return RecoverCommand.Run(recover, Console.Out, Console.Error);
        default:
            throw new UnreachableException("every outcome of the configuration is handled");
    }
}
