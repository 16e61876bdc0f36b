using System.Reflection;

namespace XCron.Daemon.Platform;

/// <summary>The version of this program.</summary>
internal static class DaemonVersion
{
    /// <summary>"0.2.0".</summary>
    public static string Number { get; } =
        typeof(DaemonVersion).Assembly
            .GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    /// <summary>The version with the commit, if the build knew it: "0.2.0+COMMIT".</summary>
    public static string Full { get; } = $"{Number}{AppContext.GetData("XCron.CommitSuffix")}";
}
