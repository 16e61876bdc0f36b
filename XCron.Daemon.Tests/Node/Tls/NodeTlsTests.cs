using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Node.Tls;

/// <summary>Certificates that end soon are told, by the clock of the test.</summary>
internal sealed class NodeTlsTests
{
    private static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly List<string> _told = [];
    private DirectoryInfo _directory = null!;
    private ManualClock _time = null!;

    [SetUp]
    public void SetUp()
    {
        _told.Clear();
        _time = new ManualClock(Start.ToUnixTimeMilliseconds());
        _directory = Directory.CreateTempSubdirectory("xcron-expiry-");
    }

    [TearDown]
    public void TearDown() => _directory.Delete(recursive: true);

    [Test]
    public void A_certificate_is_told_of_once_a_day_from_14_days_before_its_end()
    {
        Write("web", days: 15);
        using var tls = NewTls();

        Pass(TimeSpan.FromHours(23));
        Assert.That(_told, Is.Empty);
        Pass(TimeSpan.FromHours(2));
        Assert.That(_told, Is.EqualTo(new[]
        {
            "Warning A certificate in tls.http_cert (CN=web) expires at 2030-01-16 00:00:00Z. Overwrite the "
                + "file; no restart is needed",
        }));
        for (var day = 0; day < 13; day++)
            Pass(TimeSpan.FromDays(1));
        Assert.That(_told, Has.Count.EqualTo(14));
        Pass(TimeSpan.FromDays(1));
        Assert.That(_told[^1], Does.StartWith("Error A certificate in tls.http_cert (CN=web) expired at 2030-01-16"));
    }

    [Test]
    public void Another_in_its_place_that_ends_soon_is_told_of_at_once()
    {
        Write("web", days: 3);
        using var tls = NewTls();
        Pass(TimeSpan.FromMinutes(1));

        Write("web", days: 4);
        Pass(TimeSpan.FromMinutes(2));
        var seconds = tls.SecondsLeft().Single();
        Write("web", days: 400);
        Pass(TimeSpan.FromDays(2));

        Assert.That(_told.Where(told => told.StartsWith("Warning", StringComparison.Ordinal)), Has.Exactly(2).Items);
        Assert.That(seconds.Setting, Is.EqualTo("tls.http_cert"));
        Assert.That(TimeSpan.FromSeconds(seconds.Seconds), Is.EqualTo(TimeSpan.FromDays(4) - TimeSpan.FromMinutes(3)));
    }

    private NodeTls NewTls() => new(
        null,
        new HttpTlsFiles(PathOf("web.pem"), PathOf("web.key")),
        new CallbackTlsFiles(),
        new Listener(_told),
        _time);

    private void Pass(TimeSpan time) => _time.Advance((long)time.TotalMilliseconds);

    private string PathOf(string file) => Path.Combine(_directory.FullName, file);

    private void Write(string name, int days)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        using var certificate = request.CreateSelfSigned(
            new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero),
            Start.AddDays(days));
        File.WriteAllText(PathOf($"{name}.pem"), certificate.ExportCertificatePem());
        File.WriteAllText(PathOf($"{name}.key"), key.ExportPkcs8PrivateKeyPem());
    }

    private sealed class Listener(List<string> told) : ILoggerFactory, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter) => told.Add($"{logLevel} {formatter(state, exception)}");

        public void Dispose()
        {
            // Nothing is held.
        }
    }
}
