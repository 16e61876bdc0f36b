using System.Text;
using XCron.Raft.Storage;

namespace XCron.Raft.Cluster;

/// <summary>
/// A file in the data directory with the address at which the cluster knows this node. It only saves time: if it is
/// missing or has another address, the start reads the directory once more to find the members.
/// </summary>
internal sealed class AddressMark(IDisk disk, string address, ClusterTrace trace)
{
    private const string Name = "address";

    private readonly byte[] _content = Encoding.UTF8.GetBytes(address);

    /// <summary>Returns the stored members if this node may have moved. The node must not be running.</summary>
    public Membership? ReadMembersUnlessSet() => IsSet() ? null : DirectoryExamination.Examine(disk).Membership;

    public void Set()
    {
        try
        {
            if (IsSet())
                return;

            using var file = disk.Exists(Name) ? disk.Open(Name) : disk.Create(Name);
            file.SetLength(0);
            file.Write(0, _content);
        }
        catch (IOException failure)
        {
            trace.AddressNotNoted(Name, failure.Message);
        }
    }

    private bool IsSet()
    {
        if (!disk.Exists(Name))
            return false;

        using var file = disk.Open(Name);
        var stored = new byte[_content.Length + 1];
        return stored.AsSpan(0, file.Read(0, stored)).SequenceEqual(_content);
    }
}
