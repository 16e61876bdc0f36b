using XCron.Daemon.Cli;
using XCron.Daemon.Tests.Api.Backups;

namespace XCron.Daemon.Tests.Cli;

/// <summary>A lost cluster has left backups of two nodes, and its successor has written a later one.</summary>
[Category("EndToEnd")]
internal sealed class BackupLocationTests : CommandFixture
{
    private const string Newest = "xcron-5f2c81d0-b-00000007-20260101T020000Z.jsonl.gz";

    private static readonly string[] Others =
    [
        "xcron-5f2c81d0-a-00000009-20260101T010000Z.jsonl.gz", "xcron-0000beef-c-00000001-20260102T000000Z.jsonl.gz",
        "xcron-5f2c81d0-b-00000006-20300101T000000Z.jsonl.gz", // its clock was ahead
        "xcron-notes.txt",
    ];

    private FakeBucket _bucket = null!;
    private string _folder = null!;
    private FakeShell _shell = null!;

    [OneTimeSetUp]
    public async Task FillAsync()
    {
        _bucket = await FakeBucket.StartAsync();
        _folder = Directory.CreateDirectory(Path.Join(Node.Directory, "kept")).FullName;
        await CreateAsync("pay/night");
        await Pipe.RunAsync("backup", Path.Join(_folder, Newest));
        await Pipe.RunAsync("delete", "pay/night", "--yes");
        foreach (var name in Others)
            await File.WriteAllTextAsync(Path.Join(_folder, name), "damaged");
        foreach (var path in Directory.GetFiles(_folder))
            _bucket.Objects[$"xcron/{Path.GetFileName(path)}"] = await File.ReadAllBytesAsync(path);
        _shell = Pipe with
        {
            Variables = new(Pipe.Variables)
            {
                ["AWS_ACCESS_KEY_ID"] = "id", ["AWS_SECRET_ACCESS_KEY"] = "s",
                ["XCRON_BACKUP__S3_ENDPOINT"] = _bucket.Url,
            },
        };
    }

    [OneTimeTearDown]
    public async Task EmptyAsync() => await _bucket.DisposeAsync();

    [Test]
    public async Task Backups_are_listed_by_cluster_with_the_newest_first([Values] bool isBucket)
    {
        var listed = (await _shell.RunAsync("backups", LocationOf(isBucket), "--json")).Json.GetProperty("backups");

        Assert.That(
            listed.EnumerateArray().Select(static one => Path.GetFileName(one.GetProperty("path").GetString())),
            Is.EqualTo([Others[1], Newest, Others[2], Others[0]]));
        Assert.That(
            (await _shell.RunAsync("backups", LocationOf(isBucket), "--cluster", "0000BEEF")).Lines,
            Has.Length.EqualTo(2).And.Contain($"0000beef  2026-01-02 08:00:00 +08:00  7      {Others[1]}"));
    }

    [Test]
    public async Task Restore_takes_the_newest_of_the_named_cluster_and_never_guesses([Values] bool isBucket)
    {
        var unclear = await _shell.RunAsync("restore", LocationOf(isBucket), "--yes");
        var restored = await _shell.RunAsync("restore", LocationOf(isBucket), "--cluster", "5f2c81d0", "--yes");
        var deleted = await _shell.RunAsync("delete", "pay/night", "--yes");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(unclear.Exit, Is.EqualTo(ExitCode.Usage));
        Assert.That(unclear.Errors, Does.Contain("--cluster").And.Contain("5f2c81d0: 3 backups"));
        Assert.That(restored.Output, Does.Contain(Newest).And.Contain("Restored."), restored.Errors);
        Assert.That(deleted.Exit, Is.EqualTo(ExitCode.Ok));
    }

    [Test]
    public async Task One_file_of_a_bucket_can_be_named()
    {
        var planned = await _shell.RunAsync("restore", $"s3://b/xcron/{Newest}", "--dry-run");

        Assert.That(planned.Output, Does.Contain("To create: 1 task"), planned.Errors);
    }

    [TestCase("restore s3://b/xcron/none.jsonl.gz", "cannot read: HTTP 403 AccessDenied")]
    [TestCase("restore s3://b/xcron --cluster 1234", "no backup of the cluster \"1234\"")]
    [TestCase("restore s3://b/other/", "has no automatic backups")]
    [TestCase("restore x.jsonl --cluster 5f2c81d0", "is no directory")]
    [TestCase("backups oss://b/xcron", "must be a directory, or a bucket")]
    [TestCase("backups /no/such/folder", "there is no such directory")]
    [TestCase("backups s3://b --s3-endpoint store", "must be a URL")]
    [TestCase("backups", "LOCATION is missing")]
    public async Task A_mistake_is_named(string command, string error)
    {
        var outcome = await _shell.RunAsync(command.Split(' '));

        Assert.That(outcome.Errors, Does.Contain(error));
        Assert.That(outcome.Exit, Is.Not.Zero);
    }

    private string LocationOf(bool isBucket) => isBucket ? "s3://b/xcron/" : _folder;
}
