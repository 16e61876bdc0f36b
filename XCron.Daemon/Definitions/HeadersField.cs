using System.Buffers;
using System.Text;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>The headers of the callback. Rejects headers of the connection and those that xcron sets.</summary>
internal sealed class HeadersField(string name, int number, int most) : MapField(name, number, most)
{
    private const int MaxNameBytes = 256;
    private const int MaxValueBytes = 8192;

    /// <summary>RFC 9110 §5.6.2: the characters of a token.</summary>
    private static readonly SearchValues<byte> TokenBytes = SearchValues.Create(
        "!#$%&'*+-.^_`|~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"u8);

    /// <summary>Headers of the connection (RFC 9110 §7.6.1), and those that depend on the URL and the body.</summary>
    private static readonly string[] Refused =
    [
        "Connection", "Content-Length", "Host", "HTTP2-Settings", "Keep-Alive", "Proxy-Authenticate",
        "Proxy-Authorization", "Proxy-Connection", "TE", "Trailer", "Transfer-Encoding", "Upgrade",
    ];

    private static readonly string[] RefusedPrefixes = ["webhook-", "X-Xcron-"];

    protected override bool IsSecret => true;

    protected override string ShownAs => "Their values are hidden from keys with the role read.";

    /// <summary>Whether there is a header that describes the body.</summary>
    public bool DescribesBody(in TaskDraft task)
    {
        var prefix = "Content-"u8;
        for (var entries = new WireReader(task.Bytes(this)); !entries.AtEnd;)
        {
            var key = NextEntry(ref entries, out _);
            if (key.Length > prefix.Length && Ascii.EqualsIgnoreCase(key[..prefix.Length], prefix))
                return true;
        }

        return false;
    }

    protected override Wording? WhyNot(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        WhyNotName(key) ?? WhyNotValue(value);

    /// <summary>Ignores case.</summary>
    protected override int Compare(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        for (var position = 0; position < Math.Min(left.Length, right.Length); position++)
        {
            var difference = Lower(left[position]) - Lower(right[position]);
            if (difference != 0)
                return difference;
        }

        return left.Length - right.Length;

        static int Lower(byte letter) => letter is >= (byte)'A' and <= (byte)'Z' ? letter | 0x20 : letter;
    }

    private static Wording? WhyNotName(ReadOnlySpan<byte> name)
    {
        if (name.Length is 0 or > MaxNameBytes || name.ContainsAnyExcept(TokenBytes))
            return FieldRefusals.NoHeaderName;
        foreach (var refused in Refused)
        {
            if (Ascii.EqualsIgnoreCase(name, refused))
                return FieldRefusals.HeaderOfConnection;
        }

        foreach (var prefix in RefusedPrefixes)
        {
            if (name.Length >= prefix.Length && Ascii.EqualsIgnoreCase(name[..prefix.Length], prefix))
                return FieldRefusals.HeaderOfXcron;
        }

        return null;
    }

    private static Wording? WhyNotValue(ReadOnlySpan<byte> value)
    {
        if (value.Length > MaxValueBytes)
            return FieldRefusals.HeaderTooLong(value.Length, MaxValueBytes);
        foreach (var octet in value)
        {
            if (octet is (< 0x20 or > 0x7E) and not (byte)'\t')
                return FieldRefusals.HeaderNotAscii;
        }

        return null;
    }
}
