using System.Diagnostics;
using XCron.Daemon.State;

namespace XCron.Daemon.Planning.Compatibility;

/// <summary>Says what a node may propose under each cluster version.</summary>
internal static class KnownCommands
{
    /// <summary>Whether every release that can run with this version understands an encoded TaskCommand.</summary>
    public static bool Knows(this ClusterVersion version, ReadOnlySpan<byte> command) => version switch
    {
        ClusterVersion.V02 => ReleasedCommands.Of02.Understands(command),
        ClusterVersion.V03 => ReleasedCommands.Of03.Understands(command),
        ClusterVersion.V04 => ReleasedCommands.Of04.Understands(command),
        ClusterVersion.V05 => ReleasedCommands.Of05.Understands(command),
        ClusterVersion.V06 => ReleasedCommands.Of06.Understands(command),
        ClusterVersion.V07 => ReleasedCommands.Of07.Understands(command),
        ClusterVersion.V08 or ClusterVersion.V09 => true,
        _ => throw new UnreachableException($"No version: {version}."),
    };
}
