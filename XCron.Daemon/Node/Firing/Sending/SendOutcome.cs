using System.Net;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State.Rules;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>What became of an attempt that this session tried to send. A permit is closed with one of these.</summary>
internal abstract record SendOutcome
{
    private protected SendOutcome()
    {
    }

    /// <summary>The attempt was made, and has succeeded or failed.</summary>
    /// <param name="Answer">The response, or why there was none.</param>
    /// <param name="StartMs">When the attempt started, by the wall clock.</param>
    /// <param name="Took">How long it took, including the connection.</param>
    /// <param name="WasWritten">Whether the service may have received the request.</param>
    /// <param name="Address">Where it went, if that is known.</param>
    public sealed record Made(
        CallbackAnswer Answer, long StartMs, TimeSpan Took, bool WasWritten = false, IPAddress? Address = null)
        : SendOutcome
    {
        /// <summary>For an attempt that has failed.</summary>
        public FailureKind KindOf(long timeoutMs, bool countsLateErrors = true) => AttemptFailure.Of(
            Answer.HttpStatus, WasWritten, (long)Took.TotalMilliseconds, timeoutMs, countsLateErrors);
    }

    /// <summary>Not sent: the attempt has ended or belongs to another session. There is nothing to record.</summary>
    public sealed record Gone : SendOutcome;

    /// <summary>Not sent: this session keeps the attempt and tries again later. It does not count.</summary>
    /// <param name="IsShortage">Whether this machine lacked something, such as a file descriptor.</param>
    public sealed record Postponed(bool IsShortage = false) : SendOutcome;

    /// <summary>Not sent: the owner of the task claims the run again, when its queue allows it.</summary>
    public sealed record Requeued : SendOutcome;

    /// <summary>Not sent: the run was claimed in time, but then waited for a slot until its deadline.</summary>
    public sealed record PastDeadline : SendOutcome;

    /// <summary>This node is stopping and aborted the attempt. It stays claimed, and may have been sent.</summary>
    public sealed record CutOff : SendOutcome;
}
