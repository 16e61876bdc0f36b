using System.Text;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Api.Backups;

internal sealed class DownloadTests
{
    [Test]
    public async Task A_stale_backup_says_so()
    {
        using var world = new JobWorld();
        var stale = await world.BackupAsync("backup?consistency=stale");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(HeaderOf(stale).IsStale);
            Assert.That(HeaderOf(await world.BackupAsync()).IsStale, Is.False);
            Assert.That(HeaderOf("""{"format":"xcron-backup","version":2,"xcron":"0.4.0 (stale)"}""" + "\n").IsStale);
            Assert.That((await world.PostAsync("import?paused=false", stale)).Code, Is.Zero);
        }
    }

    [TestCase("/xcron/backup")]
    [TestCase("/xcron/export")]
    public async Task A_download_leaves_an_audit_line(string path)
    {
        List<string> audit = [];
        var api = new ApiHost(state: ApiHost.NewState(), audit: audit);

        await api.Endpoints.HandleAsync(ApiHost.Request("GET", path));

        Assert.That(audit.Single(), Does.StartWith($"{path} by no key").And.EndWith(": download"));
    }

    private static BackupHeader HeaderOf(string backup)
    {
        Assert.That(BackupHeader.Table.ReadLine(Encoding.UTF8.GetBytes(backup.Split('\n')[0]), out var first), Is.Null);
        return first;
    }
}
