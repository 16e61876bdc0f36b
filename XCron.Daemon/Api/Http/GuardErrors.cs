using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>The guards of the log and of a prefix refuse a request with an exception, wherever it has got to.</summary>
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
