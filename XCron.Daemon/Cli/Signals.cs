using System.Runtime.InteropServices;

namespace XCron.Daemon.Cli;

/// <summary>
/// Lets a command clean up after SIGINT or SIGTERM, and then dies of that signal. A shell stops its script only if the
/// program has died of SIGINT. It takes any exit code, also 130, to mean that the program has dealt with the signal.
/// </summary>
internal static partial class Signals
{
    // The same on Linux, macOS and the BSDs.
    private const int Interrupt = 2;
    private const int Terminate = 15;
    private const nint DefaultAction = 0;

    /// <summary>Shells add this to the number of the signal that has ended a program.</summary>
    private const int SignalExitOffset = 128;

    /// <summary>Not everything can be cancelled, such as a write to a pipe that nobody reads.</summary>
    private static readonly TimeSpan MaxCleanup = TimeSpan.FromSeconds(3);

    /// <summary>Returns the exit code, unless the process dies of a signal.</summary>
    public static async Task<int> RunAsync(Func<CancellationToken, Task<int>> command, TimeProvider time)
    {
        var received = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var interrupt = new CancellationTokenSource();
        using var onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Receive);
        using var onTerminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Receive);
        var running = Task.Run(() => command(interrupt.Token), CancellationToken.None);
        await Task.WhenAny(running, received.Task);
        if (!received.Task.IsCompleted)
            return await running;

        await Task.WhenAll(interrupt.CancelAsync(), running).WaitAsync(MaxCleanup, time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var signal = await received.Task;
        if (!OperatingSystem.IsWindows())
        {
            _ = SetAction(signal, DefaultAction);
            _ = Raise(signal);
        }

        // Windows has no death by a signal, and the first process of a container ignores it.
        return SignalExitOffset + signal;

        void Receive(PosixSignalContext context)
        {
            context.Cancel = true;
            received.TrySetResult(context.Signal == PosixSignal.SIGINT ? Interrupt : Terminate);
        }
    }

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetAction(int signal, nint action);

    [LibraryImport("libc", EntryPoint = "raise")]
    private static partial int Raise(int signal);
}
