using System.IO.Compression;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Api.Backups;
using XCron.Daemon.BackupStores;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api.Backups;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class BackupLoopTests : IDisposable
{
    private const long HourMs = 3_600_000;

    private static readonly string Prefix = BackupName.PrefixOf(Guid.Empty, new NodeId(1));

    private readonly ApiHost _api = new(state: ApiHost.NewState());
    private readonly ManualClock _clock = new(1_800_000_000_000);
    private readonly string _folder = Directory.CreateTempSubdirectory("xcron-backups-").FullName;
    private readonly ManualResetEventSlim _diskWorks = new(true);
    private readonly TaskCompletionSource _hangs = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _reserveBytes;
    private BackupLoop _executor;

    public BackupLoopTests() => _executor = Start();

    private string[] Files => [.. new DirectoryInfo(_folder).GetFiles().Select(static file => file.Name).Order()];

    private long[] Numbers => [.. Files.Select(static file => BackupName.Parse(Prefix, file)!.Number)];

    public void Dispose()
    {
        _diskWorks.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Test]
    public async Task An_empty_cluster_writes_none_and_its_first_task_is_saved_at_once()
    {
        await RunOnceAsync();
        Assert.That((Files.Length, _executor.Figures.Works), Is.EqualTo((0, true)));

        await CreateAsync();
        await RunOnceAsync();

        var path = Path.Join(_folder, Files.Single());
        using var text = new StreamReader(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        var other = new ApiHost(state: ApiHost.NewState());
        var restored = await other.PostAsync("/xcron/import?paused=false", await text.ReadToEndAsync());
        using (Assert.EnterMultipleScope())
        {
            Assert.That(restored.Data.GetProperty("created").GetInt32(), Is.EqualTo(1));
            Assert.That(Files[0], Does.EndWith("-00000001-20270115T080000Z.jsonl.gz"));
            Assert.That(_executor.Figures.Newest, Is.EqualTo(_clock.GetUtcNow()));
            if (!OperatingSystem.IsWindows())
                Assert.That(File.GetUnixFileMode(path), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
        }
    }

    [Test]
    public async Task Restarts_neither_skip_nor_multiply_backups()
    {
        await CreateAsync();
        await RunOnceAsync();
        for (var restart = 0; restart < 3; restart++)
        {
            _executor = Start();
            await RunOnceAsync(HourMs / 4);
        }

        Assert.That(Numbers, Is.EqualTo([1]));
        await RunOnceAsync(HourMs / 4);
        Assert.That(Numbers, Is.EqualTo([1, 2]));
    }

    [Test]
    public async Task After_a_clock_that_was_ahead_backups_go_on_and_the_oldest_are_deleted()
    {
        await CreateAsync();
        await RunOnceAsync();
        await RunOnceAsync(HourMs);

        _clock.Set(_clock.NowMs - (10_000 * HourMs));
        _executor = Start();
        await RunOnceAsync();

        Assert.That(Numbers, Is.EqualTo([2, 3]));
    }

    [Test]
    public async Task A_node_removes_only_its_own_backups_and_remains()
    {
        string[] others =
        [
            new BackupName(BackupName.PrefixOf(Guid.AllBitsSet, new NodeId(1)), 1, default).ToString(),
            $".{new BackupName(BackupName.PrefixOf(Guid.Empty, new NodeId(2)), 1, default)}.partial",
            $"{new BackupName(Prefix, 1, default)}.keep",
        ];
        foreach (var name in others.Append($".{new BackupName(Prefix, 7, default)}.partial"))
            await File.WriteAllTextAsync(Path.Join(_folder, name), "");
        await CreateAsync();

        for (var hour = 0; hour < 4; hour++)
            await RunOnceAsync(HourMs);

        Assert.That(Files, Has.Length.EqualTo(others.Length + 2).And.SupersetOf(others));
    }

    [TestCase("disk is too full")]
    [TestCase("no majority")]
    public async Task A_failure_keeps_the_old_backups_and_is_tried_again_soon(string cause)
    {
        var retryMs = (long)BackupLoop.RetryAfter.TotalMilliseconds;
        await CreateAsync();
        await RunOnceAsync();

        (_reserveBytes, _api.Replica.HasBarrier) = (long.MaxValue / 2, cause != "no majority");
        await RunOnceAsync(HourMs);
        await RunOnceAsync(retryMs - 1);
        await RunOnceAsync(1);
        Assert.That(_executor.Figures, Has.Property("Failures").EqualTo(2).And.Property("Error").Contain(cause));
        Assert.That(Numbers, Is.EqualTo([1]));

        (_reserveBytes, _api.Replica.HasBarrier) = (0, true);
        await RunOnceAsync(retryMs);
        Assert.That((_executor.Figures.Failures, Numbers.Length), Is.EqualTo((0, 2)));
    }

    [Test]
    public async Task A_disk_that_hangs_fails_each_backup_and_its_late_answer_names_nothing()
    {
        await CreateAsync();
        _diskWorks.Reset();
        for (var failures = 1; failures <= 2; failures++)
        {
            var turn = RunOnceAsync();
            await _hangs.Task;
            _clock.Advance((long)BackupDeadline.MaxSilence.TotalMilliseconds);
            await turn;
            Assert.That(_executor.Figures.Failures, Is.EqualTo(failures));
        }

        Assert.That(_executor.Figures.Error, Does.Contain("no progress for 60 s"));
        _diskWorks.Set();
        await RunOnceAsync();
        Assert.That(Numbers, Is.EqualTo([1]));
    }

    [Test]
    public async Task An_error_that_repeats_has_the_same_text()
    {
        await CreateAsync();
        Directory.CreateDirectory(Path.Join(_folder, new BackupName(Prefix, 1, _clock.GetUtcNow()).ToString()));

        await RunOnceAsync();

        Assert.That(_executor.Figures, Has.Property("Failures").EqualTo(1).And.Property("Error").Not.Contain(Prefix));
        Assert.That(Files, Is.Empty);
    }

    private Task<ApiAnswer> CreateAsync() => _api.PostAsync(
        "/xcron/createTask", """{"type": 1, "format": "@yearly", "callback": {"url": "http://shop.test/"}}""");

    private Task RunOnceAsync(long afterMs = 0)
    {
        _clock.Advance(afterMs);
        return _executor.RunOnceAsync(CancellationToken.None);
    }

    private BackupLoop Start() => new(
        new BackupOptions { To = _folder, Keep = 2 },
        () => new BackupSeries(new DirectoryStore(_folder, _folder, ReserveBytes), Prefix, NullLogger.Instance),
        _api.Parts.State with { Time = _clock },
        static () => true,
        NullLogger.Instance);

    /// <summary>The store asks for this before each write.</summary>
    private long ReserveBytes()
    {
        _hangs.TrySetResult();
        _diskWorks.Wait();
        return _reserveBytes;
    }
}
