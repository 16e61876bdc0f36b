namespace XCron.Client;

/// <summary>
/// A server rejected the call, or no server responded in time. Without a code, and with code 1050, the call may still
/// have succeeded, and you can repeat it with the same name.
/// </summary>
public sealed class XCronException : Exception
{
    /// <summary>For tests of your error handling. Without a code, it means that no server responded.</summary>
    public XCronException(string message, int? code, string? reason)
        : base(message) => (Code, Reason) = (code, reason);

    internal XCronException(string message, Exception? cause = null)
        : base(message, cause)
    {
    }

    /// <summary>
    /// The error code of the server, such as 1040 if a different task has the name. Null if no server responded.
    /// </summary>
    public int? Code { get; }

    /// <summary>
    /// The error as a stable word, such as <c>name_taken</c> or <c>upgrade_pending</c>; docs/reference/errors.md lists
    /// them. Null if no server responded.
    /// </summary>
    public string? Reason { get; }

    /// <summary>Another server, or the same one a little later, may give a different result.</summary>
    internal bool IsPassing { get; init; }
}
