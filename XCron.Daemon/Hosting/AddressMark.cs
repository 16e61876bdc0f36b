using XCron.Daemon.Diagnostics;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// A file in the data directory with the address at which the cluster knows this node. It only saves time: if it is
/// missing or has another address, the start reads the directory once more to find the members.
/// </summary>
internal sealed class AddressMark(string directory, string address, ILogger logger)
{
    private readonly string _path = Path.Combine(directory, "address");

    private bool IsSet => File.Exists(_path) && File.ReadAllText(_path) == address;

    /// <summary>Returns the stored members if this node may have moved. The directory must not be open.</summary>
    public Membership? ReadMembersUnlessSet()
    {
        if (!Directory.Exists(directory) || IsSet)
            return null;

        using var recovery = RaftRecovery.Open(directory);
        return recovery.Report.Membership;
    }

    public void Set()
    {
        try
        {
            if (IsSet)
                return;

            var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
            if (!OperatingSystem.IsWindows())
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            using var file = new StreamWriter(_path, options);
            file.Write(address);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            logger.AddressNotNoted(_path, failure.Message);
        }
    }
}
