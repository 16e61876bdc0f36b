using System.Buffers;

namespace XCron.Daemon.Basics.Contract;

/// <summary>How requests name tasks, queues, calendars and sets.</summary>
internal static class Names
{
    public const string ExpectedId = "a task's id: a string of decimal digits such as \"289057701458138645\"";

    public const string Expected = "1 to 128 characters of A-Za-z0-9._:/-";

    private const int MaxBytes = 128;

    private static readonly SearchValues<byte> Allowed =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._:/-"u8);

    /// <summary>Whether this can be a name, or the beginning of one.</summary>
    public static bool IsName(ReadOnlySpan<byte> name) =>
        name.Length is >= 1 and <= MaxBytes && !name.ContainsAnyExcept(Allowed);
}
