namespace XCron.Daemon.Contract.Input;

internal static class BrokenBody
{
    /// <summary>Whether the request is not valid HTTP. Kestrel has two exceptions for this.</summary>
    public static bool IsNoHttp(IOException exception) =>
        exception is BadHttpRequestException or { InnerException: OverflowException };
}
