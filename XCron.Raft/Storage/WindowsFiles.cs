using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace XCron.Raft.Storage;

/// <summary>What a directory needs on Windows in place of modes and mount points.</summary>
[SupportedOSPlatform("windows")]
internal static partial class WindowsFiles
{
    /// <summary>Leaves access to this user, the system and administrators. A folder hands that down.</summary>
    public static void CloseToOthers(string path)
    {
        using var user = WindowsIdentity.GetCurrent();
        var inherited = Directory.Exists(path) ? "OICI" : "";
        string[] allowed = [$"{user.User}", "SY", "BA"];
        var rules = "D:P" + string.Concat(allowed.Select(who => $"(A;{inherited};FA;;;{who})"));
        if (Directory.Exists(path))
            new DirectoryInfo(path).SetAccessControl(With(new DirectorySecurity(), rules));
        else
            new FileInfo(path).SetAccessControl(With(new FileSecurity(), rules));
    }

    /// <summary><see cref="DriveInfo"/> knows only drive letters, and no share or mounted folder.</summary>
    public static long FreeBytesOf(string directory) =>
        GetDiskFreeSpaceExW(Path.TrimEndingDirectorySeparator(directory) + '\\', out var free, out _, out _) != 0
            ? free
            : throw new IOException($"The size of {directory} is unknown: {Marshal.GetLastPInvokeErrorMessage()}");

    private static T With<T>(T security, string rules)
        where T : FileSystemSecurity
    {
        security.SetSecurityDescriptorSddlForm(rules, AccessControlSections.Access);
        return security;
    }

    [LibraryImport("kernel32", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int GetDiskFreeSpaceExW(string directory, out long free, out long total, out long allFree);
}
