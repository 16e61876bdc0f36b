using System.Text;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Signs a request twice. webhook-signature follows Standard Webhooks, and covers the id, the timestamp and the body.
/// X-Xcron-Signature also covers where the request goes, and what xcron says about its run.
/// </summary>
internal static class Signatures
{
    public const string FullHeader = "X-Xcron-Signature";

    private const string OwnHeaders = "x-xcron-";

    /// <summary>Call this when the request has all its headers. Each secret gives one signature.</summary>
    public static void Add(
        HttpRequestMessage request, string id, string timestamp, ReadOnlySpan<byte> body,
        IReadOnlyList<SigningSecret> secrets)
    {
        if (secrets.Count == 0)
            return;
        var head = HeadOf(request, id, timestamp);
        var standard = secrets[0].Sign(id, timestamp, body);
        var full = secrets[0].Sign(head, body);
        for (var other = 1; other < secrets.Count; other++)
        {
            standard += $" {secrets[other].Sign(id, timestamp, body)}";
            full += $" {secrets[other].Sign(head, body)}";
        }

        request.Headers.TryAddWithoutValidation("webhook-signature", standard);
        request.Headers.TryAddWithoutValidation(FullHeader, full);
    }

    /// <summary>The value of the Host header: in lower case, and without a default port.</summary>
    public static string HostOf(Uri url)
    {
        // A dot at the end of a name only tells the DNS resolver to ignore search domains.
        var host = url.HostNameType == UriHostNameType.IPv6 ? url.Host : url.IdnHost.TrimEnd('.');
        return url.IsDefaultPort ? host : $"{host}:{url.Port}";
    }

    /// <summary>All that comes before the body. docs/guides/callbacks.md has the format.</summary>
    private static string HeadOf(HttpRequestMessage request, string id, string timestamp)
    {
        var own = new SortedList<string, string>(StringComparer.Ordinal);
        foreach (var (name, values) in request.Headers.NonValidated)
        {
            if (name.StartsWith(OwnHeaders, StringComparison.OrdinalIgnoreCase))
                own.Add(name.ToLowerInvariant(), values.ToString());
        }

        var url = request.RequestUri!;
        var head = new StringBuilder("xcron-v1\n");
        head.AppendJoin('\n', request.Method.Method, HostOf(url), url.PathAndQuery, id, timestamp).Append('\n');
        foreach (var (name, value) in own)
            head.Append(name).Append(':').Append(value).Append('\n');
        return head.Append('\n').ToString();
    }
}
