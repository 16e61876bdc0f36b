using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using System.Security.Cryptography;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

namespace XCron.Daemon.BackupStores;

/// <summary>Keeps backups in a bucket. The AWS SDK is loaded only when one is opened.</summary>
internal sealed class S3Store : IBackupStore
{
    private static readonly TimeSpan MaxAbortTime = TimeSpan.FromSeconds(5);

    private readonly AmazonS3Client _client;
    private readonly string _bucket;
    private readonly string _folder;

    private S3Store(BackupOptions options)
    {
        var path = options.To["s3://".Length..].TrimEnd('/').Split('/', 2);
        _bucket = path[0];
        _folder = path is [_, var folder] ? $"{folder}/" : "";
        _client = S3Client.Open(options);
    }

    /// <summary>The smallest part that S3 accepts. An upload can have up to 10,000 parts.</summary>
    public int PartBytes => 5 * 1024 * 1024;

    public static S3Store Open(BackupOptions options) => new(options);

    public async Task<IReadOnlyList<StoredFile>> ListAsync(string prefix, CancellationToken cancellationToken) =>
    [
        .. from found in await FindAsync(_folder + prefix, cancellationToken)
           select new StoredFile(found.Key[_folder.Length..], found.Size ?? 0),
    ];

    /// <summary>The caller disposes the stream.</summary>
    public async Task<(Stream Content, long Bytes)> ReadAsync(string name, CancellationToken cancellationToken)
    {
        var response = await CallAsync("read", _client.GetObjectAsync(_bucket, _folder + name, cancellationToken));
        return (response.ResponseStream, response.ContentLength);
    }

    public async Task RemoveUnfinishedAsync(string prefix, CancellationToken cancellationToken)
    {
        var request = new ListMultipartUploadsRequest { BucketName = _bucket, Prefix = _folder + prefix };
        var listed = await CallAsync("list uploads", _client.ListMultipartUploadsAsync(request, cancellationToken));
        foreach (var upload in listed.MultipartUploads ?? [])
        {
            if (upload.Key.StartsWith(request.Prefix, StringComparison.Ordinal))
                await AbortAsync(upload.Key, upload.UploadId, cancellationToken);
        }
    }

    public async Task<IBackupUpload> BeginAsync(string name, CancellationToken cancellationToken)
    {
        var request = new InitiateMultipartUploadRequest
        {
            BucketName = _bucket, Key = _folder + name, ContentType = "application/gzip",
        };
        var begun = await CallAsync("upload", _client.InitiateMultipartUploadAsync(request, cancellationToken));
        return new Upload(this, request.Key, begun.UploadId);
    }

    public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        CallAsync("delete", _client.DeleteObjectAsync(_bucket, _folder + name, cancellationToken));

    public void Dispose() => _client.Dispose();

    /// <summary>
    /// Turns a failure of the SDK into an IOException. Of an error response, it keeps only the HTTP status and the
    /// error code, such as "403 AccessDenied", because the rest can quote the request.
    /// </summary>
    private static async Task<TResponse> CallAsync<TResponse>(string action, Task<TResponse> call)
    {
        try
        {
            return await call;
        }
        catch (AmazonServiceException error) when (error.StatusCode != 0)
        {
            var code = error.ErrorCode is { Length: > 0 and < 64 } word && word.All(char.IsAsciiLetterOrDigit)
                ? $" {word}"
                : "";
            throw new IOException($"cannot {action}: HTTP {(int)error.StatusCode}{code}");
        }
        catch (Exception error) when (error is AmazonServiceException or AmazonClientException
            or HttpRequestException or SocketException or TimeoutException)
        {
            throw new IOException($"cannot {action}: {error.GetBaseException().Message}");
        }
    }

    private async Task<List<S3Object>> FindAsync(string prefix, CancellationToken cancellationToken)
    {
        List<S3Object> found = [];
        var request = new ListObjectsV2Request { BucketName = _bucket, Prefix = prefix };
        do
        {
            var page = await CallAsync("list", _client.ListObjectsV2Async(request, cancellationToken));
            found.AddRange(page.S3Objects?.Where(one => one.Key.StartsWith(prefix, StringComparison.Ordinal)) ?? []);
            request.ContinuationToken = page.IsTruncated is true ? page.NextContinuationToken : null;
        }
        while (request.ContinuationToken is not null);
        return found;
    }

    private Task<AbortMultipartUploadResponse> AbortAsync(string key, string id, CancellationToken cancellationToken) =>
        CallAsync("abort an upload", _client.AbortMultipartUploadAsync(_bucket, key, id, cancellationToken));

    /// <summary>The SDK reads a part as fast as it can send it, so each read is progress.</summary>
    private sealed class WatchedPart(ArraySegment<byte> part, BackupDeadline deadline)
        : MemoryStream(part.Array!, part.Offset, part.Count, writable: false)
    {
        /// <summary>In a derived class, all other ways to read come here.</summary>
        public override int Read(byte[] buffer, int offset, int count)
        {
            deadline.NoteProgress();
            return base.Read(buffer, offset, count);
        }
    }

    private sealed class Upload(S3Store store, string key, string id) : IBackupUpload
    {
        private readonly List<PartETag> _parts = [];
        private long _bytes;
        private bool _isComplete;

        [SuppressMessage("Security", "CA5351", Justification = "S3 finds damaged parts by their MD5.")]
        public async Task AddAsync(ArraySegment<byte> part, BackupDeadline deadline)
        {
            using var content = new WatchedPart(part, deadline);
            var number = _parts.Count + 1;
            var request = new UploadPartRequest
            {
                BucketName = store._bucket,
                Key = key,
                UploadId = id,
                PartNumber = number,
                InputStream = content,
                MD5Digest = Convert.ToBase64String(MD5.HashData(part)),
                UseChunkEncoding = false,
            };
            var stored = await CallAsync("upload", store._client.UploadPartAsync(request, deadline.Token));
            _parts.Add(new PartETag(number, stored.ETag));
            _bytes += part.Count;
        }

        public async Task CompleteAsync(CancellationToken cancellationToken)
        {
            var request = new CompleteMultipartUploadRequest
            {
                BucketName = store._bucket, Key = key, UploadId = id, PartETags = _parts,
            };
            await CallAsync("upload", store._client.CompleteMultipartUploadAsync(request, cancellationToken));
            _isComplete = true;

            // Check the stored size. This uses a listing, so that the credentials need no right to read backups.
            var stored = (await store.FindAsync(key, cancellationToken)).Find(one => one.Key == key);
            if (stored?.Size == _bytes)
                return;
            if (stored is not null)
                await store.DeleteAsync(key[store._folder.Length..], cancellationToken);
            throw new IOException("the store does not list the backup with the size that was sent");
        }

        public async ValueTask DisposeAsync()
        {
            if (_isComplete)
                return;

            // An error of the abort is ignored, so that it does not hide why the upload has failed. The next backup
            // removes what is left.
            using var late = new CancellationTokenSource(MaxAbortTime);
            await ((Task)store.AbortAsync(key, id, late.Token)).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }
}
