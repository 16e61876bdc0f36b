using System.Text.RegularExpressions;
using XCron.Daemon.Platform;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Upgrades;

internal sealed class ReleaseTests
{
    private static readonly string[] Program = ["xcron_server"];

    [TestCase("xcron 0.2.0\n", "0.2", ClusterVersion.V02)]
    [TestCase("xcron 0.8.1\n", "0.8", ClusterVersion.V08)]
    [TestCase("xcron 0.9.0+7cccc929\n", "0.9", ClusterVersion.V09)]
    [TestCase("xcron 0.10.0\n", "0.10", ClusterVersion.V09)]
    [TestCase("xcron 0.11.0\n", "0.11", ClusterVersion.V011)]
    [TestCase("xcron 0.12.0\n", "0.12", ClusterVersion.V012)]
    public void A_release_has_the_newest_cluster_version_up_to_its_number(
        string said, string name, ClusterVersion version) =>
        Assert.That(Release.Of(said, Program), Is.EqualTo(new Release(name, version, Program)));

    [TestCase("xcron 0.1.0\n")]
    [TestCase("another 0.9.0\n")]
    [TestCase("")]
    public void A_program_without_a_cluster_version_is_refused(string said) =>
        Assert.That(() => Release.Of(said, Program), Throws.ArgumentException);

    [Test]
    public void The_number_of_this_build_stands_for_its_newest_cluster_version() =>
        Assert.That(Release.Of($"xcron {DaemonVersion.Full}", Program).Version, Is.EqualTo(ClusterVersions.Newest));

    /// <summary>These files cannot read the version from Directory.Build.props.</summary>
    [TestCase("clients/java/all.xml", "^  <version>(.+)</version>")]
    [TestCase("clients/java/pom.xml", "^  <version>(.+)</version>")]
    [TestCase("clients/java/spring/pom.xml", "^  <version>(.+)</version>")]
    [TestCase("clients/java/README.md", "^  <version>(.+)</version>")]
    [TestCase("clients/java/README_CN.md", "^  <version>(.+)</version>")]
    [TestCase("deploy/helm/xcron/Chart.yaml", @"^(?:version|appVersion): (\S+)")]
    [TestCase("deploy/kubernetes/xcron.yaml", @"app\.kubernetes\.io/version: (\S+)")]
    [TestCase("docs/start/quick-start.md", "xcron:xcron-spring:([^`]+)")]
    [TestCase("docs/zh/start/quick-start.md", "xcron:xcron-spring:([^`]+)")]
    public async Task A_file_that_repeats_the_version_has_that_of_the_server(string file, string pattern)
    {
        var text = await File.ReadAllTextAsync(Path.Combine(Repository.Root, file));

        var versions = Regex.Matches(text, pattern, RegexOptions.Multiline)
            .Select(static found => found.Groups[1].Value);

        Assert.That(versions, Is.Not.Empty.And.All.EqualTo(DaemonVersion.Number));
    }
}
