using System.Diagnostics.CodeAnalysis;
using System.Text;
using XCron.Daemon.Contract;

namespace XCron.Daemon.State;

/// <summary>
/// The beginning of the names that belong to a team. It is never empty, so it covers no unnamed task.
/// </summary>
internal sealed record NamePrefix
{
    private NamePrefix(string text) => Text = text;

    public string Text { get; }

    public static bool TryParse(string text, [NotNullWhen(true)] out NamePrefix? prefix)
    {
        prefix = Names.IsName(Encoding.UTF8.GetBytes(text)) ? new NamePrefix(text) : null;
        return prefix is not null;
    }

    public bool Covers(string name) => name.StartsWith(Text, StringComparison.Ordinal);

    public bool Covers(ReadOnlySpan<byte> name) =>
        name.Length >= Text.Length && Ascii.Equals(name[..Text.Length], Text);

    public override string ToString() => Text;
}
