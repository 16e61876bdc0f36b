using System.Diagnostics;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations;

/// <summary>Refuses what needs a newer cluster version while a member may not know it.</summary>
internal static class UpgradeCheck
{
    /// <summary>
    /// Returns the error, or null if the cluster has the version. <c>VersionGuard</c> refuses new
    /// commands and fields anyway. Use this for what it cannot see, and before the first of several writes.
    /// </summary>
    /// <param name="state">Those of the operation.</param>
    /// <param name="needed">The rule that the request depends on.</param>
    /// <param name="what">What the request asks for, as the subject of "needs".</param>
    /// <param name="cancellationToken">Abandons the wait for the other nodes.</param>
    public static async Task<ApiError?> RefuseUntilUpgradedAsync(
        this StateAccess state, Rule needed, string what, CancellationToken cancellationToken) =>
        state.Tasks.Version.Has(needed) ? null : await state.RaiseVersion(cancellationToken) switch
        {
            // This node may have been behind. The attempt to raise the version brings it up to date.
            _ when state.Tasks.Version.Has(needed) => null,
            MemberOutcome.Done => null,
            MemberOutcome.Refused refused => ErrorOf(what, refused.Why),
            MemberOutcome.NoLeader or MemberOutcome.Unknown => WriteOutcome.OfBarrier,
            var answer => throw new UnreachableException($"No answer: {answer}."),
        };

    /// <summary>
    /// For a dry run: the error that the command would get, because a member may not know it. Or null.
    /// </summary>
    public static async Task<ApiError?> RefuseUnknownAsync(this StateAccess state, byte[] command) =>
        state.Tasks.Version.Knows(command)
            ? null
            : await state.RefuseUntilUpgradedAsync(new(ClusterVersions.Newest), "this request", CancellationToken.None);

    public static ApiError ErrorOf(string what, string obstacle) => new(
        ApiCode.Conflict,
        $"{what} needs xcron {ClusterVersions.Newest.Name()} on every node, but {obstacle}",
        ApiReason.UpgradePending);
}
