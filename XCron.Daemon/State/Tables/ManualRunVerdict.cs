using Google.Protobuf;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.State.Tables;

/// <summary>What a command that sends a time by hand would do. <see cref="ManualRunCheck"/> decides it.</summary>
internal abstract record ManualRunVerdict
{
    private ManualRunVerdict()
    {
    }

    /// <summary>The command is refused with this <see cref="ResultCode"/>.</summary>
    public sealed record Refused(long Code) : ManualRunVerdict;

    /// <summary>Nothing changes, because the time has this run already.</summary>
    public sealed record Known(RunView Run) : ManualRunVerdict;

    /// <summary>An open run that waits for a retry gets its next attempt now.</summary>
    public sealed record Hasten(OpenRun Run) : ManualRunVerdict;

    /// <summary>A failed or cancelled run is opened again, with its id.</summary>
    public sealed record Reopen(FinishedRun Run) : ManualRunVerdict;

    /// <summary>The time gets a new run.</summary>
    /// <param name="ScheduledMs">The scheduled time of the new run.</param>
    /// <param name="AfterRun">The run of the predecessor that it follows, or empty.</param>
    /// <param name="Body">Empty for the body of the task.</param>
    /// <param name="Owner">Who may send it at once. None if it waits for its turn.</param>
    public sealed record Open(long ScheduledMs, string AfterRun, ByteString Body, OwnerSession Owner)
        : ManualRunVerdict;
}
