using XCron.Daemon.Contract;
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
    /// Returns the error, or null if the cluster has the version. Call this before a request writes anything that the
    /// previous release does not know.
    /// </summary>
    /// <param name="needed">The rule that the request depends on.</param>
    /// <param name="what">
    /// What the request asks for, such as "a backup". The error says that this needs a newer version.
    /// </param>
    /// <param name="cancellationToken">Abandons the wait for the other nodes.</param>
    public static async Task<ApiError?> RefuseUntilUpgradedAsync(
        this StateAccess state, Rule needed, Wording what, CancellationToken cancellationToken)
    {
        if (state.Tasks.Version.Has(needed))
            return null;
        var outcome = await state.RaiseVersion(cancellationToken);

        // This node may have been behind. The attempt to raise the version brings it up to date.
        if (state.Tasks.Version.Has(needed))
            return null;
        return outcome is MemberOutcome.Refused refused
            ? new ApiError(
                ApiCode.Conflict,
                NodeRefusals.UpgradePending(what, needed.Since.Name(), refused.Why),
                ApiReason.UpgradePending)
            : WriteOutcome.NoMajority;
    }
}
