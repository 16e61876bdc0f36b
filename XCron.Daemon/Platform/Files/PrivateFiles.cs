using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace XCron.Daemon.Platform.Files;

/// <summary>Creates files and folders that only this user and the machine's administrators can read.</summary>
internal static class PrivateFiles
{
    private const UnixFileMode OwnersFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Opens a file for writing that must not exist yet. It has no buffer unless one is asked for.</summary>
    public static FileStream Create(string path, FileOptions options = FileOptions.None, int bufferBytes = 1)
    {
        if (OperatingSystem.IsWindows())
        {
            return new FileInfo(path).Create(
                FileMode.CreateNew, FileSystemRights.Write, FileShare.Read, bufferBytes, options,
                Closed(new FileSecurity(), inheritance: ""));
        }

        return new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            Options = options,
            BufferSize = bufferBytes,
            UnixCreateMode = OwnersFile,
        });
    }

    /// <summary>
    /// Opens what exists for writing, as a shell's "&gt;" does, so a named pipe waits for its reader. A new file is
    /// private, also at the end of a link.
    /// </summary>
    public static FileStream Overwrite(string path)
    {
        if (OperatingSystem.IsWindows())
            return Path.Exists(path) ? File.Create(path) : Create(path);

        return new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.Create,
            Access = FileAccess.Write,
            UnixCreateMode = OwnersFile,
        });
    }

    /// <summary>A folder that exists stays as it is.</summary>
    public static DirectoryInfo CreateFolder(string path) => OperatingSystem.IsWindows()
        ? Closed(new DirectorySecurity(), inheritance: "OICI").CreateDirectory(path)
        : Directory.CreateDirectory(path, OwnersFile | UnixFileMode.UserExecute);

    /// <summary>
    /// Gives full access only to this user, the owner (OW), the system (SY) and the administrators (BA). On a share,
    /// the owner is another account than the user of this process.
    /// </summary>
    [SupportedOSPlatform("windows")]
    private static T Closed<T>(T security, string inheritance)
        where T : FileSystemSecurity
    {
        using var user = WindowsIdentity.GetCurrent();
        string[] allowed = [$"{user.User}", "OW", "SY", "BA"];

        // In SDDL, "D:P" inherits no rights from the parent, and (A;…;FA;;;who) allows full access. "OICI" passes the
        // right on to the files and folders inside.
        security.SetSecurityDescriptorSddlForm(
            "D:P" + string.Concat(allowed.Select(who => $"(A;{inheritance};FA;;;{who})")),
            AccessControlSections.Access);
        return security;
    }
}
