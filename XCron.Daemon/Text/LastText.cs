using System.Text;

namespace XCron.Daemon.Text;

/// <summary>Decodes UTF-8, and allocates nothing if the text is the same as the last time. Thread-safe.</summary>
internal sealed class LastText
{
    // Volatile: threads may replace each other's text, which only costs an allocation.
    private volatile string _last = "";

    public string Of(ReadOnlySpan<byte> utf8)
    {
        var last = _last;
        if (Ascii.Equals(utf8, last))
            return last;
        var text = Encoding.UTF8.GetString(utf8);
        _last = text;
        return text;
    }
}
