using System.Diagnostics;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Compatibility;
using XCron.Daemon.State;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Writes;

/// <summary>
/// Handles a request that needs a newer cluster version. It tries to raise the version, and refuses the request if that
/// fails, for example because a member still runs an older release.
/// </summary>
internal static class UpgradeCheck
{
    /// <summary>
    /// Returns the error, or null if the cluster has the version. <c>VersionGuard</c> refuses new commands and fields
    /// anyway. Use this for what that guard cannot see, and before the first of several writes.
    /// </summary>
    /// <param name="needed">The rule that the request depends on.</param>
    /// <param name="what">
    /// What the request asks for, such as "a backup". The error says that this needs a newer version.
    /// </param>
    /// <param name="cancellationToken">Abandons the wait for the other nodes.</param>
    public static Task<ApiError?> RefuseUntilUpgradedAsync(
        this StateAccess state, Rule needed, Wording what, CancellationToken cancellationToken) =>
        state.RefuseUnlessAsync(version => version.Has(needed), what, cancellationToken);

    /// <summary>
    /// For a dry run: the error that the command would get, because a member may not know it. Or null.
    /// </summary>
    public static Task<ApiError?> RefuseIfTooNewAsync(this StateAccess state, byte[] command) =>
        state.RefuseUnlessAsync(version => version.Knows(command), NodeRefusals.ThisRequest, CancellationToken.None);

    public static ApiError ErrorOf(Wording what, string obstacle) => new(
        ApiCode.Conflict,
        NodeRefusals.UpgradePending(what, ClusterVersions.Newest.Name(), obstacle),
        ApiReason.UpgradePending);

    /// <summary>Returns the error, or null if the version of the cluster is enough or could be raised.</summary>
    private static async Task<ApiError?> RefuseUnlessAsync(
        this StateAccess state, Func<ClusterVersion, bool> isEnough, Wording what, CancellationToken cancellationToken)
    {
        if (isEnough(state.Tasks.Version))
            return null;
        var outcome = await state.RaiseVersion(cancellationToken);

        // This node may have been behind. The attempt to raise the version brings it up to date.
        if (isEnough(state.Tasks.Version))
            return null;
        return outcome switch
        {
            MemberOutcome.Done => null,
            MemberOutcome.Refused refused => ErrorOf(what, refused.Why),
            MemberOutcome.NoLeader or MemberOutcome.Unknown => WriteOutcome.NoMajority,
            _ => throw new UnreachableException($"No answer: {outcome}."),
        };
    }
}
