using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace XCron.Client;

/// <summary>Checks the signature of a callback, as defined by Standard Webhooks. Thread-safe.</summary>
/// <param name="secrets">Any of them may have signed.</param>
/// <param name="time">The clock.</param>
/// <param name="full">Not null if X-Xcron-Signature must be right too.</param>
internal sealed class CallbackSignature(string[] secrets, TimeProvider time, FullSignature? full = null)
{
    public const string ExpectedSecret = "\"whsec_\" and the base64 of 24 to 64 random bytes";

    private const string SecretPrefix = "whsec_";
    private const string SignaturePrefix = "v1,";

    /// <summary>
    /// Limits the time in which somebody could replay a recorded callback. Each retry has a new signature.
    /// </summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(5);

    private readonly byte[][] _keys = [.. secrets.Select(KeyOf)];

    public static bool IsSecret(string text) =>
        text.StartsWith(SecretPrefix, StringComparison.Ordinal)
        && Base64.IsValid(text.AsSpan(SecretPrefix.Length), out var bytes) && bytes is >= 24 and <= 64;

    /// <summary>
    /// Reads the whole body into memory and rewinds it for the handler. The web server limits its size.
    /// </summary>
    /// <returns>The reason why the signature is not valid, or null.</returns>
    public async Task<string?> FindFaultAsync(HttpRequest request)
    {
        var id = request.Headers["webhook-id"].ToString();
        var timestamp = request.Headers["webhook-timestamp"].ToString();
        if (!long.TryParse(timestamp, NumberStyles.None, CultureInfo.InvariantCulture, out var sent))
            return $"webhook-timestamp is '{timestamp}'; must be unix seconds";
        var now = time.GetUtcNow().ToUnixTimeSeconds();
        if (Math.Abs(now - sent) > MaxAge.TotalSeconds)
            return $"webhook-timestamp is {sent}; must be within {MaxAge.TotalSeconds} s of the current time, {now}";

        var signed = new MemoryStream();
        signed.Write(Encoding.UTF8.GetBytes($"{id}.{timestamp}."));
        var bodyStart = (int)signed.Length;
        await request.Body.CopyToAsync(signed, request.HttpContext.RequestAborted);
        var body = new ArraySegment<byte>(signed.GetBuffer(), bodyStart, (int)signed.Length - bodyStart);
        request.Body = new MemoryStream(body.Array!, body.Offset, body.Count, writable: false);

        var signatures = request.Headers["webhook-signature"].ToString().Split(' ');
        if (!IsSigned(signed.GetBuffer().AsSpan(0, (int)signed.Length), signatures))
            return "webhook-signature does not match any secret in XCron:SigningSecrets";

        var given = request.Headers[FullSignature.Header].ToString().Split(' ');
        if (full is not null && !full.HeadsOf(request).Any(head => IsSigned([.. head, .. body], given)))
        {
            return given is [""]
                ? $"{FullSignature.Header} is missing, and XCron:RequireFullSignature is true. A proxy must pass on "
                    + "all X-Xcron-* headers"
                : full.Mismatch;
        }

        return null;
    }

    /// <summary>The value of webhook-signature, for a test that plays xcron.</summary>
    public string Sign(string id, string timestamp, byte[] body) =>
        Sign([.. Encoding.UTF8.GetBytes($"{id}.{timestamp}."), .. body]);

    /// <summary>A signature with the first secret.</summary>
    public string Sign(byte[] content) =>
        SignaturePrefix + Convert.ToBase64String(HMACSHA256.HashData(_keys[0], content));

    private bool IsSigned(ReadOnlySpan<byte> content, string[] signatures)
    {
        Span<byte> given = stackalloc byte[HMACSHA256.HashSizeInBytes];
        foreach (var key in _keys)
        {
            var expected = HMACSHA256.HashData(key, content);
            foreach (var signature in signatures)
            {
                if (signature.StartsWith(SignaturePrefix, StringComparison.Ordinal)
                    && Convert.TryFromBase64Chars(signature.AsSpan(SignaturePrefix.Length), given, out var length)
                    && CryptographicOperations.FixedTimeEquals(expected, given[..length]))
                    return true;
            }
        }

        return false;
    }

    private static byte[] KeyOf(string secret) => Convert.FromBase64String(secret[SecretPrefix.Length..]);
}
