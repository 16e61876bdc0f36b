namespace XCron.Daemon.Tests.Hosting.Configuration;

internal sealed class BackupRulesTests
{
    [TestCase("s3:/bucket", "", "a bucket such as")]
    [TestCase("gs://bucket", "", "a bucket such as")]
    [TestCase("s3://", "", "a bucket such as")]
    [TestCase("data/backups", "", "must be outside raft_dir")]
    [TestCase("bucket/xcron", "http://127.0.0.1:1", "must begin with s3://")]
    [TestCase("s3://bucket/", "127.0.0.1:1", "an http or https URL")]
    [TestCase("s3://bucket/", "http://127.0.0.1:1", "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")]
    public void A_place_that_cannot_work_is_refused(string to, string endpoint, string error)
    {
        using var configuration = new LoadedConfiguration();

        Assert.That(configuration.Error("--backup.to", to, $"--backup.s3_endpoint={endpoint}"), Does.Contain(error));
    }

    [Test]
    public void Aws_needs_a_region()
    {
        using var configuration = new LoadedConfiguration();
        configuration.WithVariable("AWS_ACCESS_KEY_ID", "id").WithVariable("AWS_SECRET_ACCESS_KEY", "secret");

        Assert.That(configuration.Error("--backup.to", "s3://bucket"), Does.Contain("AWS_REGION"));
        configuration.WithVariable("AWS_DEFAULT_REGION", "eu-west-1");
        Assert.That(configuration.Options("--backup.to", "s3://bucket").Backup.Aws.Region, Is.EqualTo("eu-west-1"));
    }
}
