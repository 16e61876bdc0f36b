using System.Diagnostics;
using XCron.Daemon.Contract;
using XCron.Daemon.Text.Errors;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations;

/// <summary>
/// Converts a proposal that Raft has rejected, or whose outcome is unknown, to an error of the API. If a command was
/// applied and the state has refused it, <see cref="StateErrors"/> has the error.
/// </summary>
internal static class WriteOutcome
{
    private static readonly ApiError NoLeader = new(ApiCode.NoLeader, NodeRefusals.NoLeader, ApiReason.NotWritten);

    private static readonly ApiError Stopping = new(ApiCode.NoLeader, NodeRefusals.Stopping, ApiReason.NotWritten);

    private static readonly ApiError Unknown = new(
        ApiCode.NoLeader,
        NodeRefusals.Unconfirmed,
        ApiReason.OutcomeUnknown);

    private static readonly ApiError Overloaded = new(ApiCode.Overloaded, NodeRefusals.Overloaded);

    private static readonly ApiError DiskFull = new(ApiCode.DiskFull, NodeRefusals.DiskFull);

    private static readonly ApiError TooLarge = new(ApiCode.TooLarge, NodeRefusals.TooLargeForLog);

    /// <summary>The error of a write that had to read the state first and could not.</summary>
    public static ApiError NoMajority { get; } = new(ApiCode.NoLeader, NodeRefusals.NoMajority, ApiReason.NotWritten);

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
        RejectReason.NoLeader or RejectReason.RestoreUnfinished => NoLeader,
        RejectReason.Stopping or RejectReason.DirectoryGone => Stopping,
        RejectReason.Overloaded => Overloaded,
        RejectReason.TooLarge => TooLarge,
        RejectReason.DiskFull => DiskFull,
        _ => throw new UnreachableException($"No reason: {reason}."),
    };
}
