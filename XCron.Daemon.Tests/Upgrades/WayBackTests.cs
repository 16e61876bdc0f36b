using XCron.Daemon.Tasks;

namespace XCron.Daemon.Tests.Upgrades;

[Category("Slow")]
[Category("EndToEnd")]
[NonParallelizable]
internal sealed class WayBackTests
{
    [TestCase(ClusterVersion.V02, "XCRON_TEST_SERVER_02", Category = "Release")]
    [TestCase(ClusterVersion.V03, "XCRON_TEST_SERVER_03", Category = "Release")]
    [TestCase(ClusterVersion.V04, "XCRON_TEST_SERVER_04")]
    [Parallelizable(ParallelScope.Children)]
    public async Task A_release_can_use_all_that_a_new_node_wrote_before_the_switch(
        ClusterVersion version, string variable)
    {
        var server = Environment.GetEnvironmentVariable(variable);
        if (string.IsNullOrEmpty(server))
            Assert.Ignore($"needs a server of xcron {version.Name()} in {variable}; .ci/released-server builds one");
        var old = await Release.OfServerAsync(server);
        Assert.That(old.Version, Is.EqualTo(version), variable);

        await WayBack.CheckAsync(old);
    }
}
