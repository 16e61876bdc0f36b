using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace XCron.Daemon.Tests.Api.Backups;

/// <summary>The calls of S3 that backups use, for the bucket "b" on loopback. A listing has one key a page.</summary>
internal sealed class FakeBucket : IAsyncDisposable
{
    private readonly WebApplication _app;

    private FakeBucket(WebApplication app) => _app = app;

    public string Url => _app.Urls.First();

    public ConcurrentDictionary<string, byte[]> Objects { get; } = new();

    /// <summary>The parts of each unfinished upload, by its key.</summary>
    public ConcurrentDictionary<string, List<byte[]>> Uploads { get; } = new();

    public bool RefusesParts { get; set; }

    public bool LosesBytes { get; set; }

    public static async Task<FakeBucket> StartAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var bucket = new FakeBucket(builder.Build());
        bucket._app.Run(async context => await context.Response.WriteAsync(await bucket.AnswerAsync(context)));
        await bucket._app.StartAsync();
        return bucket;
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    [SuppressMessage("Security", "CA5351", Justification = "S3 checks parts by their MD5.")]
    private async Task<string> AnswerAsync(HttpContext context)
    {
        var (request, query) = (context.Request, context.Request.Query);
        var (key, prefix) = (request.Path.Value!["/b".Length..].TrimStart('/'), query["prefix"].ToString());
        using var body = new MemoryStream();
        await request.Body.CopyToAsync(body);
        switch (request.Method, query.ContainsKey("uploads") || query.ContainsKey("uploadId"))
        {
            case ("GET", false):
                var keys = Within(Objects.Keys)
                    .Where(one => string.CompareOrdinal(one, query["continuation-token"]) > 0).ToArray();
                return $"<ListBucketResult><IsTruncated>{(keys.Length > 1 ? "true" : "false")}</IsTruncated>"
                    + string.Concat(keys.Take(1).Select(one => $"<NextContinuationToken>{one}</NextContinuationToken>"
                        + $"<Contents><Key>{one}</Key><Size>{Objects[one].Length}</Size></Contents>"))
                    + "</ListBucketResult>";
            case ("GET", true):
                var uploads = Within(Uploads.Keys)
                    .Select(static one => $"<Upload><Key>{one}</Key><UploadId>1</UploadId></Upload>");
                return $"<ListMultipartUploadsResult>{string.Concat(uploads)}</ListMultipartUploadsResult>";
            case ("POST", _) when query.ContainsKey("uploads"):
                Uploads[key] = [];
                return "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>";
            case ("PUT", true) when !RefusesParts
                && request.Headers.ContentMD5 == Convert.ToBase64String(MD5.HashData(body.ToArray())):
                Uploads[key].Add(body.ToArray());
                context.Response.Headers.ETag = $"\"{Convert.ToHexStringLower(MD5.HashData(body.ToArray()))}\"";
                return "";
            case ("POST", true) when Uploads.TryRemove(key, out var parts)
                && parts.SkipLast(1).All(static part => part.Length >= 5 * 1024 * 1024):
                Objects[key] = [.. parts.SelectMany(static part => part).Skip(LosesBytes ? 1 : 0)];
                return "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>";
            case ("DELETE", var isUpload):
                _ = isUpload ? Uploads.TryRemove(key, out _) : Objects.TryRemove(key, out _);
                return "";
            default:
                context.Response.StatusCode = StatusCodes.Status403Forbidden;
                return $"<Error><Code>AccessDenied</Code><Message>{request.Headers.Authorization}</Message></Error>";
        }

        IEnumerable<string> Within(IEnumerable<string> all) =>
            all.Where(one => one.StartsWith(prefix, StringComparison.Ordinal)).Order(StringComparer.Ordinal);
    }
}
