namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>No deployment gives xcron a capability of Linux, so no test does, even if root runs it.</summary>
internal static class Capabilities
{
    /// <summary>Returns a command line that runs this one without capabilities. The process keeps its id.</summary>
    public static string[] Without(string[] command)
    {
        var hasAny = OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess;

        // A process in a user namespace has none on this machine, but root needs them to make that namespace.
        return hasAny && command[0] != "unshare"
            ? ["setpriv", "--inh-caps=-all", "--bounding-set=-all", .. command]
            : command;
    }
}
