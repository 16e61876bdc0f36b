using System.Buffers;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>
/// Checks callback URLs. Thread-safe. Keeps the last valid ones, because most tasks of a service have the same URL, and
/// parsing it would cause most of the allocations of a create.
/// </summary>
internal sealed class CallbackUrls(Func<Uri, string?> refuseTarget)
{
    private const int MaxUrlBytes = 8192;
    private const int RememberedUrls = 256;
    private const int MaxRememberedBytes = 512;

    /// <summary>
    /// Characters that must be escaped in a URL. The parser of .NET would silently remove or rewrite them.
    /// </summary>
    private static readonly SearchValues<byte> ForbiddenBytes = SearchValues.Create(
        [.. Enumerable.Range(0, 0x21).Select(octet => (byte)octet), 0x7F, (byte)'\\']);

    // Any thread can read and replace an element. A lost update is harmless.
    private readonly byte[]?[] _good = new byte[]?[RememberedUrls];

    /// <summary>Returns the error of an invalid URL, or null.</summary>
    public ApiError? Check(ReadOnlySpan<byte> url)
    {
        ref var entry = ref _good[IndexOf(url)];
        if (Volatile.Read(ref entry) is { } known && url.SequenceEqual(known))
            return null;
        if (WhyNotUrl(url, out var target) is { } reason)
        {
            return new ApiError(ApiCode.BadUrl, FieldRefusals.WrongUrl(Named(url), reason, TaskFields.Url.Expected));
        }

        if (refuseTarget(target!) is { } refusal)
            return new ApiError(ApiCode.TargetNotAllowed, FieldRefusals.UrlNotAllowed(refusal));
        if (url.Length <= MaxRememberedBytes)
            Volatile.Write(ref entry, url.ToArray());
        return null;
    }

    private static string Named(ReadOnlySpan<byte> url) =>
        url.IsEmpty ? "" : $" {Shown.Text(UrlSecrets.Hide(Encoding.UTF8.GetString(url)))}";

    private static int IndexOf(ReadOnlySpan<byte> url)
    {
        var hash = new HashCode();
        hash.AddBytes(url);
        return (int)((uint)hash.ToHashCode() % RememberedUrls);
    }

    private static Wording? WhyNotUrl(ReadOnlySpan<byte> url, out Uri? target)
    {
        target = null;
        if (url.IsEmpty)
            return FieldRefusals.UrlEmpty;
        if (url.Length > MaxUrlBytes)
            return FieldRefusals.UrlTooLong(url.Length, MaxUrlBytes);
        if (url.ContainsAny(ForbiddenBytes))
            return FieldRefusals.UrlWithSpace;
        if (!StartsWith(url, "http://"u8) && !StartsWith(url, "https://"u8))
            return FieldRefusals.UrlWithoutScheme;
        if (!Uri.TryCreate(Encoding.UTF8.GetString(url), UriKind.Absolute, out target) || target.Host.Length == 0)
            return FieldRefusals.UrlUnreadable;
        if (target.Port == 0)
            return FieldRefusals.UrlWithPortZero;
        return target.UserInfo.Length == 0 ? null : FieldRefusals.UrlWithUser;
    }

    private static bool StartsWith(ReadOnlySpan<byte> url, ReadOnlySpan<byte> scheme) =>
        url.Length > scheme.Length && Ascii.EqualsIgnoreCase(url[..scheme.Length], scheme);
}
