using System.Diagnostics;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Compatibility;
using XCron.Daemon.State;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Writes;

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
    public static Task<ApiError?> RefuseUntilUpgradedAsync(
        this StateAccess state, Rule needed, Wording what, CancellationToken cancellationToken) =>
        state.RefuseUnlessAsync(version => version.Has(needed), what, cancellationToken);

    /// <summary>
    /// For a dry run: the error that the command would get, because a member may not know it. Or null.
    /// </summary>
    public static Task<ApiError?> RefuseUnknownAsync(this StateAccess state, byte[] command) =>
        state.RefuseUnlessAsync(version => version.Knows(command), NodeRefusals.ThisRequest, CancellationToken.None);

    public static ApiError ErrorOf(Wording what, string obstacle) => new(
        ApiCode.Conflict,
        NodeRefusals.UpgradePending(what, ClusterVersions.Newest.Name(), obstacle),
        ApiReason.UpgradePending);

    /// <summary>Returns the error, or null if the version of the cluster is enough or could be raised.</summary>
    private static async Task<ApiError?> RefuseUnlessAsync(
        this StateAccess state, Func<ClusterVersion, bool> isEnough, Wording what,
        CancellationToken cancellationToken) =>
        isEnough(state.Tasks.Version) ? null : await state.RaiseVersion(cancellationToken) switch
        {
            // This node may have been behind. The attempt to raise the version brings it up to date.
            _ when isEnough(state.Tasks.Version) => null,
            MemberOutcome.Done => null,
            MemberOutcome.Refused refused => ErrorOf(what, refused.Why),
            MemberOutcome.NoLeader or MemberOutcome.Unknown => WriteOutcome.OfBarrier,
            var answer => throw new UnreachableException($"No answer: {answer}."),
        };
}
