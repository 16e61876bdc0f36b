namespace XCron.Daemon.State.Encodings;

/// <summary>How callback.ok_status is stored: one byte for each status, less 300, in rising order.</summary>
internal static class OkStatuses
{
    public const int First = 300;
    public const int Last = 499;

    public static bool Contain(ReadOnlySpan<byte> stored, int status) =>
        status is >= First and <= Last && stored.Contains((byte)(status - First));
}
