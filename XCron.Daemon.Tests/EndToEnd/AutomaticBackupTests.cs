using XCron.Daemon.Cli;
using XCron.Daemon.Tests.Api.Backups;
using XCron.Daemon.Tests.Cli;

namespace XCron.Daemon.Tests.EndToEnd;

[Category("EndToEnd")]
[Category("Slow")]
internal sealed class AutomaticBackupTests : DaemonFixture
{
    [Test]
    [Category("Smoke")]
    public async Task A_bucket_that_refuses_is_a_problem_until_it_gets_a_backup_that_restores()
    {
        await using var bucket = await FakeBucket.StartAsync();
        bucket.RefusesParts = true;
        var node = await Daemons.StartOneAsync(
            ["--backup.to", "s3://b/", "--backup.s3_endpoint", bucket.Url, "--backup.every", "1"],
            static daemon =>
            {
                daemon.Environment["AWS_EC2_METADATA_DISABLED"] = "true";
                daemon.Environment["AWS_ACCESS_KEY_ID"] = "id";
                daemon.Environment["AWS_SECRET_ACCESS_KEY"] = "secret";
            });
        await node.CreateOneShotAsync((NowMs / 1000) + 3600, node.HttpAddress);

        await StatusShowsAsync(node, "The backups of node", "cannot upload: HTTP 403 AccessDenied");
        bucket.RefusesParts = false;
        await StatusShowsAsync(node, "Everything is all right", "newest ");

        var other = await Daemons.StartOneAsync();
        var path = Path.Join(node.Directory, "x.jsonl.gz");
        await File.WriteAllBytesAsync(path, bucket.Objects.Values.First());
        var restored = await new FakeShell(other.HttpAddress).RunAsync("restore", path, "--yes", "--json");
        Assert.That(restored.Json.GetProperty("created").GetInt32(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_new_cluster_beside_old_backups_is_a_problem_until_they_are_restored_or_given_up(
        [Values] bool restores)
    {
        var old = await Daemons.StartOneAsync();
        await old.CreateOneShotAsync((NowMs / 1000) + 3600, old.HttpAddress);
        await new FakeShell(old.HttpAddress).RunAsync(
            "create", "pay/night", "0 1 * * *", $"{old.HttpAddress}/x", "--done-within", "5h");
        var folder = Directory.CreateDirectory(Path.Join(old.Directory, "kept")).FullName;
        var path = Path.Join(folder, "xcron-5f2c81d0-1-00000001-20260101T000000Z.jsonl.gz");
        await new FakeShell(old.HttpAddress).RunAsync("backup", path);

        var node = await Daemons.StartOneAsync(["--backup.to", folder]);
        var shell = new FakeShell(node.HttpAddress);
        await StatusShowsAsync(node, "1 problem", "The tasks of cluster 5f2c81d0 may be lost", path);
        if (restores)
        {
            await shell.RunAsync("restore", path, "--only", "pay/night", "--paused", "--yes");
            await StatusShowsAsync(node, "2 problems", "may be lost");
            await TypeNextAsync(shell);
            await StatusShowsAsync(node, "1 problem", "still paused by a restore");
            await TypeNextAsync(shell);
            await StatusShowsAsync(node, "1 problem", "One-time tasks are still paused by a restore");
            await shell.RunAsync("resume", "--paused-by", "restore", "--yes");
        }
        else
        {
            Assert.That(
                (await shell.RunAsync("accept-loss", "00000000")).Errors, Does.Contain("status names 5f2c81d0"));
            await shell.RunAsync("accept-loss", "5f2c81d0");
        }

        await StatusShowsAsync(node, "Everything is all right");
        Assert.That(path, Does.Exist);
    }

    [Test]
    public async Task After_a_second_loss_the_backup_of_the_interim_cluster_does_not_stand_for_the_real_one()
    {
        var real = await Daemons.StartOneAsync();
        var folder = Directory.CreateDirectory(Path.Join(real.Directory, "kept")).FullName;
        await DeclareAsync(real, "pay/night");
        await DeclareAsync(real, "pay/month");
        await BackUpAsync(real, "aaaaaaaa", "20260101");
        var interim = await Daemons.StartOneAsync(["--backup.to", folder]);
        await StatusShowsAsync(interim, "cluster aaaaaaaa may be lost");
        await DeclareAsync(interim, "pay/night");
        var second = await BackUpAsync(interim, "bbbbbbbb", "20260102");
        await interim.KillAsync();
        foreach (var own in Directory.GetFiles(folder)
            .Where(static path => !path.Contains("202601", StringComparison.Ordinal)))
            File.Delete(own);

        var node = await Daemons.StartOneAsync(["--backup.to", folder]);
        var shell = new FakeShell(node.HttpAddress);
        await StatusShowsAsync(node, "2 problems", "cluster aaaaaaaa", "cluster bbbbbbbb");
        await shell.RunAsync("restore", second, "--paused=false", "--yes");
        await StatusShowsAsync(node, "1 problem", "cluster aaaaaaaa");
        await TypeNextAsync(shell);

        Assert.That((await shell.RunAsync("status")).Output, Does.Not.Contain("may be lost"));
        Assert.That((await shell.RunAsync("list")).Output, Does.Contain("pay/month").And.Contain("pay/night"));

        static Task DeclareAsync(DaemonProcess on, string name) => new FakeShell(on.HttpAddress).RunAsync(
            "create", name, "0 1 1 1 *", $"{on.HttpAddress}/x", "--done-within", "5h");

        async Task<string> BackUpAsync(DaemonProcess of, string cluster, string date)
        {
            var path = Path.Join(folder, $"xcron-{cluster}-1-00000001-{date}T000000Z.jsonl.gz");
            await new FakeShell(of.HttpAddress).RunAsync("backup", path);
            return path;
        }
    }

    [Test]
    public async Task Without_a_majority_a_stale_backup_is_offered_and_marked()
    {
        await Daemons.StartThreeAsync();
        var (shell, path) = (new FakeShell(Daemons[0].HttpAddress), Path.Join(Daemons[1].Directory, "x.jsonl"));
        await Daemons[0].CreateOneShotAsync((NowMs / 1000) + 3600, Daemons[0].HttpAddress);
        var fresh = await shell.RunAsync("backup", path, "--stale");
        await Daemons[1].KillAsync();
        await Daemons[2].KillAsync();

        var refused = await shell.RunAsync("backup", path);
        var stale = await shell.RunAsync("backup", path, "--stale");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(fresh.Output, Does.Contain("1 task").And.Not.Contain("stale"));
            Assert.That((refused.Exit, stale.Exit), Is.EqualTo((ExitCode.Unavailable, ExitCode.Ok)));
            Assert.That(refused.Errors, Does.Contain("--stale"));
            Assert.That(stale.Output, Does.Contain("1 task").And.Contain(", stale)"));
            Assert.That(File.ReadLines(path).First(), Does.Contain("stale"));
        }
    }

    private static async Task TypeNextAsync(FakeShell shell)
    {
        var problem = (await shell.RunAsync("status", "--json")).Json.GetProperty("problems")[0];
        var typed = await shell.RunAsync(
            [.. problem.GetProperty("next").GetProperty("command").GetString()!.Split(' ')[1..], "--yes"]);
        Assert.That(typed.Exit, Is.EqualTo(ExitCode.Ok), typed.Errors);
    }

    private static Task StatusShowsAsync(DaemonProcess node, params string[] texts)
    {
        var shown = "";
        return Eventually.HoldsAsync(
            async () =>
            {
                shown = (await new FakeShell(node.HttpAddress).RunAsync("status")).Output;
                return texts.All(text => shown.Contains(text, StringComparison.Ordinal));
            },
            () => shown + node.Output);
    }
}
