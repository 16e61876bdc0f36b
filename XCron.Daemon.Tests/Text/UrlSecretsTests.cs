using XCron.Daemon.Text;

namespace XCron.Daemon.Tests.Text;

internal sealed class UrlSecretsTests
{
    [TestCase("https://me:secret@a:8443/x", "https://***@a:8443/x")]
    [TestCase("https://secret@a", "https://***@a")]
    [TestCase("me:secret@a/x", "***@a/x")]
    [TestCase("//me:1234@a", "//***@a")]
    [TestCase("s3://KEY:se/cr@et@bucket/x", "s3://***@bucket/x")]
    [TestCase("http://me:se?cret@a?token=secret", "http://***")]
    [TestCase("http://a:80/x?mail=me@a&token=secret", "http://a:80/x?mail=***&token=***")]
    [TestCase("/login?next=http://a/&secret&c2VjcmV0==", "/login?next=***&***&***")]
    [TestCase("http://a/#token=secret", "http://a/#token=***")]
    [TestCase("http://a:80/@me", "http://a:80/@me")]
    [TestCase("/var/backups@2", "/var/backups@2")]
    public void The_login_and_the_values_of_the_query_are_masked(string url, string shown) =>
        Assert.That(UrlSecrets.Hide(url), Is.EqualTo(shown));
}
