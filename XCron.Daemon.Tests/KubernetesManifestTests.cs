namespace XCron.Daemon.Tests;

internal sealed class KubernetesManifestTests
{
    /// <summary>With items, Kubernetes mounts only the listed keys. With subPath, it never updates a file.</summary>
    [Test]
    public void Every_key_of_the_secret_is_a_file_and_the_configuration_is_required()
    {
        var manifest = File.ReadAllText(Path.Combine(Repository.Root, "deploy/kubernetes/xcron.yaml"));

        Assert.That(manifest, Does.Contain("mountPath: /etc/xcron,").And.Not.Match("items:|subPath:"));
        Assert.That(manifest, Does.Match(@"name: XCRON_CONF\s+value: /etc/xcron/xcron\.toml"));
        Assert.That(manifest, Does.Contain("{name: XCRON_AUTH__REQUIRED, value: \"true\"}"));
        Assert.That(manifest, Does.Contain("XCRON_PEER__SHARED_SECRET_FILE").And.Not.Contain("api_keys = []"));
    }
}
