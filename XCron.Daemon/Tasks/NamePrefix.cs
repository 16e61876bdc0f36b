using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Store;

namespace XCron.Daemon.Tasks;

/// <summary>
/// The beginning of the names that belong to a team. It is never empty, so it covers no unnamed task.
/// </summary>
internal sealed record NamePrefix
{
    private const int MaxNameBytes = 128;

    private static readonly SearchValues<byte> NameBytes =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._:/-"u8);

    private NamePrefix(string text) => Text = text;

    public string Text { get; }

    /// <summary>
    /// Whether this can be the name of a task, a queue, a calendar or a set, or the beginning of one.
    /// </summary>
    public static bool IsName(ReadOnlySpan<byte> name) =>
        name.Length is >= 1 and <= MaxNameBytes && !name.ContainsAnyExcept(NameBytes);

    public static bool TryParse(string text, [NotNullWhen(true)] out NamePrefix? prefix) =>
        (prefix = IsName(Encoding.UTF8.GetBytes(text)) ? new NamePrefix(text) : null) is not null;

    public bool Covers(string name) => name.StartsWith(Text, StringComparison.Ordinal);

    public bool Covers(ReadOnlySpan<byte> name) =>
        name.Length >= Text.Length && Ascii.Equals(name[..Text.Length], Text);

    public bool Covers([NotNullWhen(true)] TaskRecord? task) =>
        task is not null && Covers(EncodedDefinition.Utf8NameOf(task.Definition));

    public override string ToString() => Text;
}
