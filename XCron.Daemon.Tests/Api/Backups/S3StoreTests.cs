using XCron.Daemon.BackupStores;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Api.Backups;

[Category("EndToEnd")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class S3StoreTests
{
    private FakeBucket _bucket = null!;
    private S3Store _store = null!;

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
    [Category("Slow")]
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

        var listed = await _store.ListAsync("own-", CancellationToken.None);
        Assert.That(listed.Select(static file => file.Name), Is.EqualTo(["own-1", "own-3"]));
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

    [Test]
    public async Task A_part_that_takes_minutes_is_progress()
    {
        const int BytesPerMs = 20;
        var time = new ManualClock(0);
        _bucket.Received = bytes => time.Advance(bytes / BytesPerMs);

        await WriteAsync("own-1", new byte[_store.PartBytes], time);

        Assert.That(_bucket.Objects["xcron/own-1"], Has.Length.EqualTo(_store.PartBytes));
    }

    [TestCase("https://s3.oss-cn-hangzhou.aliyuncs.com", "auto", false)]
    [TestCase("https://cos.ap-guangzhou.myqcloud.com/", "auto", false)]
    [TestCase("https://cos.ap-guangzhou.myqcloud.com", "path", true)]
    [TestCase("https://minio.example.com:9000", "auto", true)]
    [TestCase("https://minio.example.com", "virtual", false)]
    public void The_bucket_is_in_the_path_unless_the_store_refuses_that(string endpoint, string style, bool isInPath)
    {
        var options = new BackupOptions { S3Endpoint = endpoint, S3AddressingStyle = style };

        Assert.That(options.HasBucketInPath, Is.EqualTo(isInPath));
    }

    private async Task WriteAsync(string name, byte[] content, TimeProvider? time = null)
    {
        using var deadline = new BackupDeadline(time ?? TimeProvider.System, CancellationToken.None);
        await using var upload = await _store.BeginAsync(name, deadline.Token);
        await using var parts = new PartStream(upload, new byte[_store.PartBytes], deadline);
        await parts.WriteAsync(content);
        await parts.CompleteAsync();
    }
}
