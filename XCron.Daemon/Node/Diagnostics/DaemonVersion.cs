using System.Reflection;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>The version of this program.</summary>
internal static class DaemonVersion
{
    /// <summary>The version with the commit, if the build knew it: "0.2.0+COMMIT".</summary>
    public static string Full { get; } =
        typeof(DaemonVersion).Assembly
            .GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;

    /// <summary>"0.2.0".</summary>
    public static string Number { get; } = Full.Split('+')[0];
}
