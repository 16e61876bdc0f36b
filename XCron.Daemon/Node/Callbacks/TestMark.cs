using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// The header that tells a service that a callback is a test. No task can have it, because the API has always refused
/// the headers X-Xcron-*. X-Xcron-Signature covers it like the others.
/// </summary>
internal static class TestMark
{
    public const string Header = "X-Xcron-Test";

    /// <summary>Whether a client has answered a test in place of its job, so that expect cannot apply.</summary>
    public static bool IsSkipped(TaskDefinition definition, HttpResponseMessage response) =>
        CallbackRequest.HasHeader(definition, Header)
        && response.Headers.NonValidated.TryGetValues(Header, out var values) && values.Contains("skipped");

    /// <summary>Returns a copy with the header.</summary>
    public static TaskDefinition AddTo(TaskDefinition definition) =>
        new(definition) { Headers = { new Header { Name = Header, Value = "true" } } };
}
