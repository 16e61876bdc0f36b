namespace XCron.Daemon.Contract.Input;

/// <summary>Recognizes errors in reading a request's body that the client has caused, such as a broken chunk.</summary>
internal static class BrokenBody
{
    /// <summary>Whether the request is not valid HTTP. Kestrel has two exceptions for this.</summary>
    public static bool IsInvalidHttp(IOException exception) =>
        exception is BadHttpRequestException or { InnerException: OverflowException };
}
