using System.Diagnostics;

namespace XCron.Daemon.Tests;

/// <summary>A new advisory of NuGet must not break the build of a release that users already have.</summary>
internal sealed class AdvisoryTests
{
    [Test]
    public async Task Advisories_are_no_errors_in_a_user_s_build_even_in_CI()
    {
        var start = new ProcessStartInfo("dotnet", "msbuild Directory.Build.props -getProperty:WarningsNotAsErrors")
        {
            WorkingDirectory = Repository.Root,
            RedirectStandardOutput = true,
            Environment = { ["CI"] = "true", ["FailOnAdvisories"] = null },
        };

        using var msbuild = Process.Start(start)!;
        var codes = (await msbuild.StandardOutput.ReadToEndAsync()).Split(';', StringSplitOptions.TrimEntries);

        Assert.That(codes, Is.SupersetOf(Enumerable.Range(1900, 5).Select(static number => $"NU{number}")));
    }
}
