using System.Runtime.InteropServices;

namespace XCron.Daemon.Hosting;

/// <summary>Says what to type if the node may not use its files, as with a bind mount that root owns.</summary>
internal static partial class DeniedAccess
{
    // These have the values of Linux: AT_FDCWD, W_OK | X_OK, AT_EACCESS, EACCES and EROFS.
    private const int FromWorkingDirectory = -100;
    private const int WriteAndEnter = 3;
    private const int AsEffectiveUser = 0x200;
    private const int Denied = 13;
    private const int ReadOnlyFileSystem = 30;

    private static string WindowsUser => $@"{Environment.UserDomainName}\{Environment.UserName}";

    /// <summary>Asks the system, and writes nothing. True if it cannot tell, as on other systems than Linux.</summary>
    public static bool MayWriteIn(string folder) => !OperatingSystem.IsLinux()
        || CheckAccess(FromWorkingDirectory, folder, WriteAndEnter, AsEffectiveUser) == 0
        || Marshal.GetLastPInvokeError() is not (Denied or ReadOnlyFileSystem);

    /// <summary>Returns the message of the failure, with advice if a right is missing.</summary>
    public static string Explain(Exception failure, string directory) =>
        failure is UnauthorizedAccessException || failure.InnerException is UnauthorizedAccessException
            ? $"{failure.Message} {AdviceForDirectory(directory)}"
            : failure.Message;

    public static string AdviceForDirectory(string directory)
    {
        if (OperatingSystem.IsWindows())
        {
            return $"xcron runs as {WindowsUser}. To give it its directory, run as administrator: "
                + $"icacls \"{directory}\" /grant \"{WindowsUser}:(OI)(CI)F\" /T";
        }

        var isInContainer = Environment.GetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER") == "true";
        var isInPodman = Environment.GetEnvironmentVariable("container") == "podman";
        return $"xcron runs as user {UserId()}, who must own {directory}. "
            + (isInContainer ? "If that is a folder of the host, run there" : "Run")
            + $": sudo chown -R {UserId()}:{GroupId()} {(isInContainer ? "FOLDER" : $"'{directory}'")}"
            + (isInPodman ? ". With rootless Podman, type podman unshare in place of sudo" : "");
    }

    /// <summary>For a file with secrets. It also fits an operator who has only forgotten sudo.</summary>
    public static string AdviceForFile(string path) => OperatingSystem.IsWindows()
        ? $"If the node is to run as {WindowsUser}, run as administrator: icacls \"{path}\" /grant \"{WindowsUser}:R\""
        : $"If the node is to run as user {UserId()}, let that user enter its folder, and run: sudo chown {UserId()} "
            + $"'{path}'";

    [LibraryImport("libc", EntryPoint = "faccessat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int CheckAccess(int start, string path, int rights, int flags);

    [LibraryImport("libc", EntryPoint = "geteuid")]
    private static partial uint UserId();

    [LibraryImport("libc", EntryPoint = "getegid")]
    private static partial uint GroupId();
}
