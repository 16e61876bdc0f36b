namespace XCron.Daemon.State.Encodings;

/// <summary>
/// How callback.ok_status is stored. Each HTTP status is one byte, which holds the status minus 300. The bytes are in
/// rising order. So 404 and 409 are stored as 104 and 109.
/// </summary>
internal static class OkStatuses
{
    public const int First = 300;
    public const int Last = 499;

    public static bool Contain(ReadOnlySpan<byte> stored, int status) =>
        status is >= First and <= Last && stored.Contains((byte)(status - First));
}
