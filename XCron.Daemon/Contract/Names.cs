using System.Buffers;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract;

/// <summary>How requests name tasks, queues, calendars and sets.</summary>
internal static class Names
{
    public static readonly Wording ExpectedId = FieldRefusals.TaskId;

    public static readonly Wording Expected = FieldRefusals.Name;

    private const int MaxBytes = 128;

    private static readonly SearchValues<byte> Allowed =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._:/-"u8);

    /// <summary>Whether this can be a name, or the beginning of one.</summary>
    public static bool IsName(ReadOnlySpan<byte> name) =>
        name.Length is >= 1 and <= MaxBytes && !name.ContainsAnyExcept(Allowed);
}
