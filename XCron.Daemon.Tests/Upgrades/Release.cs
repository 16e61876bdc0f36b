using System.Diagnostics;
using System.Text.RegularExpressions;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>The build of a release that a node can go back to.</summary>
/// <param name="Name">Such as "0.10".</param>
/// <param name="Version">The newest cluster version that it knows. Not every release has one of its own.</param>
/// <param name="Program">What starts its server.</param>
internal sealed partial record Release(string Name, ClusterVersion Version, string[] Program)
{
    /// <summary>The only release that works beside this one. Skips the test unless a variable names its server.
    /// </summary>
    public static async Task<Release> PreviousAsync()
    {
        var (name, variable) = ("0.12", "XCRON_TEST_SERVER_012");
        var server = Environment.GetEnvironmentVariable(variable);
        if (string.IsNullOrEmpty(server))
            Assert.Ignore($"needs a server of xcron {name} in {variable}; .ci/released-server builds one");
        var release = await OfServerAsync(server);
        Assert.That(release.Name, Is.EqualTo(name), variable);
        return release;
    }

    /// <param name="path">An xcron_server, or an XCron.Daemon.dll.</param>
    public static async Task<Release> OfServerAsync(string path)
    {
        path = Path.GetFullPath(path);
        string[] program = path.EndsWith(".dll", StringComparison.Ordinal) ? ["dotnet", path] : [path];
        using var process = Process.Start(
            new ProcessStartInfo(program[0], [.. program[1..], "--version"]) { RedirectStandardOutput = true })!;
        var said = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return Of(said, program);
    }

    /// <param name="said">What the program prints for --version.</param>
    /// <param name="program">What starts its server.</param>
    public static Release Of(string said, string[] program)
    {
        var found = NameInOutput().Match(said);
        var known = Enum.GetValues<ClusterVersion>()
            .Where(version => found.Success && NumberOf(version.Name()) <= NumberOf(found.Value)).ToArray();
        return known.Length > 0
            ? new Release(found.Value, known.Max(), program)
            : throw new ArgumentException(
                $"{program[^1]} is \"{said.Trim()}\"; must be xcron 0.2 or later.", nameof(said));
    }

    public override string ToString() => Name;

    /// <summary>As a text or as a decimal number, 0.10 would come before 0.9.</summary>
    private static Version NumberOf(string name) => System.Version.Parse(name);

    [GeneratedRegex(@"(?<=^xcron )[0-9]+\.[0-9]+(?=\.)")]
    private static partial Regex NameInOutput();
}
