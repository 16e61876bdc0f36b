using System.Text;
using XCron.Daemon.Definitions;

namespace XCron.Daemon.Tests.Definitions;

internal sealed class CallbackUrlsTests
{
    [Test]
    public void The_memory_of_good_urls_changes_no_verdict()
    {
        const int Seed = 20;
        var random = new Random(Seed);
        var asked = 0;
        var urls = new CallbackUrls(target =>
        {
            asked++;
            return target.Port % 2 == 1 ? "odd ports are denied" : null;
        });

        for (var round = 0; round < 5000; round++)
        {
            var port = random.Next(1, 1000);
            var verdict = urls.Check(Encoding.UTF8.GetBytes($"http://10.0.0.1:{port}/"));

            Assert.That(verdict?.Code, Is.EqualTo(port % 2 == 1 ? 1005 : null), $"seed {Seed}, port {port}");
        }

        Assert.That(asked, Is.LessThan(5000), "some were remembered");
    }
}
