using System.Text;

namespace XCron.Daemon.Contract;

/// <summary>
/// The endpoint of a callback is its URL without the query, and with * in place of each id, as in a
/// <see cref="Family"/>.
/// </summary>
internal static class EndpointUrl
{
    public static string Of(ReadOnlySpan<byte> url) =>
        Encoding.UTF8.GetString(Write(url, stackalloc byte[Family.MaxBytes]));

    /// <summary>The scheme, the host and the port of an endpoint.</summary>
    public static string OriginOf(string endpoint)
    {
        var host = endpoint.IndexOf("//", StringComparison.Ordinal) is >= 0 and var slashes ? slashes + 2 : 0;
        return endpoint.IndexOf('/', host) is >= 0 and var path ? endpoint[..path] : endpoint;
    }

    /// <summary>The hash of the endpoint. It is stored, so it must be the same in every process.</summary>
    public static uint HashOf(ReadOnlySpan<byte> url) => Hash(Write(url, stackalloc byte[Family.MaxBytes]));

    /// <summary>Stands for all paths of a host that has too many to tell them apart.</summary>
    public static uint HashOfOrigin(ReadOnlySpan<byte> url) => ~Hash(url[..Family.OriginBytes(url)]);

    /// <summary>Writes the endpoint into a buffer of <see cref="Family.MaxBytes"/>.</summary>
    public static ReadOnlySpan<byte> Write(ReadOnlySpan<byte> url, Span<byte> buffer) =>
        Family.Of([], url.IndexOfAny("?#"u8) is >= 0 and var end ? url[..end] : url, buffer);

    /// <summary>FNV-1a.</summary>
    private static uint Hash(ReadOnlySpan<byte> text)
    {
        var hash = 0x811C9DC5;
        foreach (var unit in text)
            hash = (hash ^ unit) * 0x01000193;
        return hash;
    }
}
