using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Two guards can throw at any point of an operation: one if a command needs an upgrade of the cluster, and one if a
/// key reaches outside its prefix. This class turns their exceptions into errors of the API.
/// </summary>
internal static class GuardErrors
{
    /// <summary>The error if a guard has thrown this exception. Otherwise null.</summary>
    public static ApiError? Of(Exception exception) => exception switch
    {
        UpgradeNeededException needed => UpgradeCheck.ErrorOf(NodeRefusals.ThisRequest, needed.Obstacle),
        OutsidePrefixException outside => outside.Error,
        _ => null,
    };
}
