using XCron.Daemon.Api.Backups;

namespace XCron.Daemon.Tests.Api.Backups;

[Category("EndToEnd")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class S3StoreTests
{
    private FakeBucket _bucket = null!;
    private IBackupStore _store = null!;

    [SetUp]
    public async Task StartAsync()
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        _bucket = await FakeBucket.StartAsync();
        _store = S3Store.Open(new BackupOptions
        {
            To = "s3://b/xcron",
            S3Endpoint = _bucket.Url,
            Aws = new(new Dictionary<string, string> { ["AWS_ACCESS_KEY_ID"] = "id", ["AWS_SECRET_ACCESS_KEY"] = "s" }),
        });
    }

    [TearDown]
    public async Task StopAsync()
    {
        _store.Dispose();
        await _bucket.DisposeAsync();
    }

    [Test]
    public async Task A_backup_of_several_parts_arrives_whole()
    {
        var content = new byte[_store.PartBytes + 1000];
        new Random(1).NextBytes(content);

        await WriteAsync("own-1", content);

        Assert.That(_bucket.Objects["xcron/own-1"].AsSpan().SequenceEqual(content));
    }

    [Test]
    public async Task Listing_and_removing_touch_only_the_prefix()
    {
        foreach (var name in (string[])["own-1", "own-2", "own-3", "other-1"])
            (_bucket.Objects[$"xcron/{name}"], _bucket.Uploads[$"xcron/{name}"]) = ([], []);

        await _store.DeleteAsync("own-2", CancellationToken.None);
        await _store.RemoveUnfinishedAsync("own-", CancellationToken.None);

        Assert.That(await _store.ListAsync("own-", CancellationToken.None), Is.EqualTo(["own-1", "own-3"]));
        Assert.That(_bucket.Uploads.Keys, Is.EqualTo(["xcron/other-1"]));
    }

    [TestCase(true, "cannot upload: HTTP 403 AccessDenied")]
    [TestCase(false, "the store does not list the backup with the size that was sent")]
    public async Task A_failed_upload_leaves_nothing_and_its_error_quotes_no_key(bool isRefused, string error)
    {
        (_bucket.RefusesParts, _bucket.LosesBytes) = (isRefused, true);

        await Assert.ThatAsync(
            () => WriteAsync("own-1", [1, 2, 3]), Throws.TypeOf<IOException>().With.Message.EqualTo(error));

        Assert.That(_bucket.Objects.Count + _bucket.Uploads.Count, Is.Zero);
    }

    private async Task WriteAsync(string name, byte[] content)
    {
        using var deadline = new BackupDeadline(TimeProvider.System, CancellationToken.None);
        await using var upload = await _store.BeginAsync(name, deadline.Token);
        await using var parts = new PartStream(upload, new byte[_store.PartBytes], deadline);
        await parts.WriteAsync(content);
        await parts.CompleteAsync();
    }
}
