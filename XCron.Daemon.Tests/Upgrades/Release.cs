using System.Diagnostics;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>The build of a release that a node can go back to.</summary>
/// <param name="Version">The newest cluster version that it knows.</param>
/// <param name="Program">What starts its server.</param>
internal sealed record Release(ClusterVersion Version, string[] Program)
{
    /// <param name="path">An xcron_server, or an XCron.Daemon.dll.</param>
    public static async Task<Release> OfServerAsync(string path)
    {
        path = Path.GetFullPath(path);
        string[] program = path.EndsWith(".dll", StringComparison.Ordinal) ? ["dotnet", path] : [path];
        using var process = Process.Start(
            new ProcessStartInfo(program[0], [.. program[1..], "--version"]) { RedirectStandardOutput = true })!;
        var said = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        foreach (var version in Enum.GetValues<ClusterVersion>())
        {
            if (said.StartsWith($"xcron {version.Name()}.", StringComparison.Ordinal))
                return new Release(version, program);
        }

        throw new ArgumentException(
            $"{path} is \"{said.Trim()}\"; must be a release from 0.2 to {ClusterVersions.Newest.Name()}.",
            nameof(path));
    }

    public override string ToString() => Version.Name();
}
