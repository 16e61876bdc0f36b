using System.Runtime.InteropServices;

namespace XCron.Daemon.Hosting;

/// <summary>Says what to type if the node may not use its directory, as with a bind mount that root owns.</summary>
internal static partial class DeniedAccess
{
    /// <summary>Returns the message of the failure, with advice if a right is missing.</summary>
    public static string Explain(Exception failure, string directory)
    {
        if (failure is not UnauthorizedAccessException && failure.InnerException is not UnauthorizedAccessException)
            return failure.Message;
        if (OperatingSystem.IsWindows())
        {
            var user = $@"{Environment.UserDomainName}\{Environment.UserName}";
            return $"{failure.Message} xcron runs as {user}. To give it its directory, run as administrator: "
                + $"icacls \"{directory}\" /grant \"{user}:(OI)(CI)F\" /T";
        }

        var isInContainer = Environment.GetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER") == "true";
        return $"{failure.Message} xcron runs as user {UserId()}, who must own {directory}. "
            + (isInContainer ? "If that is a folder of the host, run there" : "Run")
            + $": sudo chown -R {UserId()}:{GroupId()} {(isInContainer ? "FOLDER" : $"'{directory}'")}";
    }

    [LibraryImport("libc", EntryPoint = "geteuid")]
    private static partial uint UserId();

    [LibraryImport("libc", EntryPoint = "getegid")]
    private static partial uint GroupId();
}
