namespace XCron.Daemon.Planning.Repairs;

/// <summary>Before 0.4, only the error of a run said whether its work may have been done.</summary>
internal static class ErrorsOf03
{
    public static bool IsInDoubt(string error) =>
        error.StartsWith("may have been sent", StringComparison.Ordinal)
        || error.StartsWith("silent since ", StringComparison.Ordinal)
        || error.StartsWith("no final report within ", StringComparison.Ordinal);
}
