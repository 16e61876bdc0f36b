using System.Diagnostics;
using XCron.Daemon.Cli.Commands;
using XCron.Daemon.Hosting;
using XCron.Daemon.Hosting.Configuration;

if (CliProgram.Handles(args))
    return await CliProgram.RunInThisProcessAsync(args);

ConfigurationWatch.SurviveHangUp();
switch (ConfigurationLoader.Load(ProcessEnvironment.OfThisProcess(args)))
{
    case ConfigurationOutcome.Print print:
        Console.Out.Write(print.Text);
        return 0;
    case ConfigurationOutcome.Refused refused:
        Console.Error.Write(refused.Message);
        return ConfigurationOutcome.Refused.ExitCode;
    case ConfigurationOutcome.Run run:
        if (PoolThreads.StartAll() is { } shortage)
        {
            Console.Error.Write(shortage);
            return Daemon.Failed;
        }

        return await Daemon.RunAsync(run);
    case ConfigurationOutcome.Recover recover:
        return RecoverCommand.Run(recover, Console.Out, Console.Error);
    default:
        throw new UnreachableException("every outcome of the configuration is handled");
}
