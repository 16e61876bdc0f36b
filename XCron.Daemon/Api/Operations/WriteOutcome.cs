using System.Diagnostics;
using XCron.Daemon.Basics.Contract;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations;

/// <summary>Converts the outcome of a proposal to an error of the API.</summary>
internal static class WriteOutcome
{
    private static readonly ApiError NoLeader = new(
        ApiCode.NoLeader,
        "no leader within request_timeout, or this node was removed from its cluster (its /readyz says which); "
        + "nothing was written, try again or use another node",
        ApiReason.NotWritten);

    private static readonly ApiError Stopping = new(
        ApiCode.NoLeader, "the node is stopping; nothing was written, try again", ApiReason.NotWritten);

    private static readonly ApiError Unknown = new(
        ApiCode.NoLeader,
        "no majority confirmed the change within request_timeout; the outcome is unknown: the change may be written "
        + "now or later. Check before you try again, or repeat a create with the same name",
        ApiReason.OutcomeUnknown);

    private static readonly ApiError Overloaded = new(
        ApiCode.Overloaded, "too many changes are waiting to be written; nothing was written, try again");

    private static readonly ApiError DiskFull = new(
        ApiCode.DiskFull, "the disk is full, or the node cannot open more files; nothing was written");

    private static readonly ApiError TooLarge = new(
        ApiCode.TooLarge, "the change is too large for the log; nothing was written");

    /// <summary>The error of a write that had to read the state first and could not.</summary>
    public static ApiError OfBarrier { get; } = new(
        ApiCode.NoLeader,
        "no leader or no majority within request_timeout; nothing was written, try again",
        ApiReason.NotWritten);

    /// <summary>The error, or null if the command was applied.</summary>
    public static ApiError? Of(ProposeOutcome outcome) => outcome switch
    {
        ProposeOutcome.Applied => null,
        ProposeOutcome.Rejected rejected => Of(rejected.Reason),
        ProposeOutcome.Unknown => Unknown,
        _ => throw new UnreachableException($"No outcome: {outcome}."),
    };

    private static ApiError Of(RejectReason reason) => reason switch
    {
        RejectReason.NoLeader => NoLeader,
        RejectReason.Stopping => Stopping,
        RejectReason.Overloaded => Overloaded,
        RejectReason.TooLarge => TooLarge,
        RejectReason.DiskFull => DiskFull,
        _ => throw new UnreachableException($"No reason: {reason}."),
    };
}
