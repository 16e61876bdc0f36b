using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using bench.Harness;

namespace bench.Recipes;

/// <summary>A web server on loopback that takes the same time for any number of prices, also as long jobs.</summary>
internal sealed class PriceService(WebApplication app, TimeSpan work, HttpClient xcron) : IAsyncDisposable
{
    private readonly ConcurrentQueue<Task> _jobs = new();

    public string Url => app.Urls.First();

    /// <summary>When each price was done, in Unix milliseconds.</summary>
    public ConcurrentQueue<double> EndsMs { get; } = new();

    /// <summary>It is its own root.</summary>
    public static X509Certificate2 NewCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=prices", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        var now = TimeProvider.System.GetUtcNow();
        return request.CreateSelfSigned(now.AddDays(-1), now.AddDays(30));
    }

    /// <param name="work">What each price takes.</param>
    /// <param name="xcron">For the reports of long jobs.</param>
    /// <param name="certificate">Null for plain HTTP.</param>
    public static async Task<PriceService> StartAsync(TimeSpan work, HttpClient xcron, X509Certificate2? certificate)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen =>
        {
            if (certificate is not null)
                listen.UseHttps(certificate);
        }));
        var app = builder.Build();
        var service = new PriceService(app, work, xcron);
        app.Run(service.RespondAsync);
        await app.StartAsync();
        return service;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_jobs);
        await app.DisposeAsync();
    }

    private Task RespondAsync(HttpContext context)
    {
        if (context.Request.Headers["X-Xcron-Report-Token"] is not [{ } token])
            return WorkAsync(token: null);
        context.Response.StatusCode = StatusCodes.Status202Accepted;
        _jobs.Enqueue(WorkAsync(token));
        return Task.CompletedTask;
    }

    private async Task WorkAsync(string? token)
    {
        await Task.Delay(work, TimeProvider.System);
        if (token is not null)
            await PricesProfile.PostAsync(xcron, "reportRun", $$"""{"token":"{{token}}","status":"ok"}""");
        EndsMs.Enqueue(TimedCases.NowMs);
    }
}
