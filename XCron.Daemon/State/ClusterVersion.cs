using System.Diagnostics;

namespace XCron.Daemon.State;

/// <summary>
/// The release whose commands and rules the cluster uses. A log entry raises it, and it never falls. So each entry is
/// applied by the same rules on every node and in every replay. The numbers are stored, and sent to other nodes.
/// </summary>
internal enum ClusterVersion
{
    /// <summary>xcron 0.2. Every log begins with it.</summary>
    V02 = 0,

    /// <summary>xcron 0.3.</summary>
    V03 = 1,

    /// <summary>xcron 0.4.</summary>
    V04 = 2,

    /// <summary>xcron 0.5.</summary>
    V05 = 3,

    /// <summary>xcron 0.6.</summary>
    V06 = 4,

    /// <summary>xcron 0.7.</summary>
    V07 = 5,

    /// <summary>xcron 0.8.</summary>
    V08 = 6,

    /// <summary>xcron 0.9 and 0.10.</summary>
    V09 = 7,

    /// <summary>xcron 0.11.</summary>
    V011 = 8,

    /// <summary>xcron 0.12.</summary>
    V012 = 9,

    /// <summary>xcron 0.13.</summary>
    V013 = 10,
}

internal static class ClusterVersions
{
    /// <summary>The version that this build knows.</summary>
    public const ClusterVersion Newest = ClusterVersion.V013;

    /// <summary>
    /// The version of the previous release. Below it, a node only replays the log and raises the version.
    /// </summary>
    public const ClusterVersion Floor = ClusterVersion.V012;

    /// <summary>Every log begins with the oldest version.</summary>
    public static bool IsInitial(this ClusterVersion version) => version is ClusterVersion.V02;

    public static bool Has(this ClusterVersion version, Rule rule) => version >= rule.Since;

    /// <summary>The number of the release, such as "0.3".</summary>
    public static string Name(this ClusterVersion version) => version switch
    {
        ClusterVersion.V02 => "0.2",
        ClusterVersion.V03 => "0.3",
        ClusterVersion.V04 => "0.4",
        ClusterVersion.V05 => "0.5",
        ClusterVersion.V06 => "0.6",
        ClusterVersion.V07 => "0.7",
        ClusterVersion.V08 => "0.8",
        ClusterVersion.V09 => "0.9",
        ClusterVersion.V011 => "0.11",
        ClusterVersion.V012 => "0.12",
        ClusterVersion.V013 => "0.13",
        _ => throw new UnreachableException($"No version: {version}."),
    };

    /// <exception cref="InvalidDataException">The version is newer than this build.</exception>
    public static ClusterVersion Read(uint stored) => stored <= (uint)Newest
        ? (ClusterVersion)stored
        : throw new InvalidDataException(
            $"The cluster uses a newer version than xcron {Newest.Name()}. Start the version that the other nodes "
            + "have.");
}
