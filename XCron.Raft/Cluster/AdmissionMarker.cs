using XCron.Raft.Storage;

namespace XCron.Raft.Cluster;

/// <summary>Remembers across restarts that this node's cluster is the one that it belongs to for good.</summary>
internal interface IAdmissionMarker
{
    bool IsSet { get; }

    /// <returns>False if it could not be stored. Call this again later.</returns>
    bool TrySet();
}

/// <summary>
/// An empty file in the data directory that says that this node has been a member of its cluster. The log does not tell
/// this reliably: a configuration is in force before it is committed and may be undone, and both a new node that
/// catches up and a removed node see a configuration without themselves. A node that is not a member asks to join only
/// if this file does not exist. Otherwise, it was removed and does not join again. On a node that first started alone,
/// the file says that its cluster is the one to remain (<see cref="StandaloneNode"/>).
/// </summary>
/// <remarks>
/// If the machine crashes after the commit but before the file is written, the file is missing. If the node is removed
/// before it has started again and read its log, it then asks to join and becomes a member again.
/// </remarks>
internal sealed class AdmissionMarker(IDisk disk, ClusterTrace trace) : IAdmissionMarker
{
    public const string Name = "taken-in";

    public bool IsSet => disk.Exists(Name);

    public bool TrySet()
    {
        try
        {
            if (!IsSet)
                disk.Create(Name).Dispose();
            disk.SyncDirectory();
            return true;
        }
        catch (IOException failure)
        {
            trace.AdmissionNotNoted(Name, failure.Message);
            return false;
        }
    }
}
