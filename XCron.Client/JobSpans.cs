using System.Diagnostics;

namespace XCron.Client;

/// <summary>A long job outlives the span of its request, so each attempt has a span of its own.</summary>
internal static class JobSpans
{
    private static readonly ActivitySource Source = new("XCron.Client");

    /// <summary>Returns null if nobody listens.</summary>
    /// <param name="run">The attempt.</param>
    /// <param name="callback">The span of its request.</param>
    public static Activity? Start(XCronRun run, ActivityContext callback)
    {
        // The loop of a run began in the request of an earlier attempt.
        Activity.Current = null;
        return Source.StartActivity("job", ActivityKind.Consumer, callback)?.SetTag("xcron.run.id", run.Id)
            .SetTag("xcron.run.attempt", run.Attempt).SetTag("xcron.task.name", run.TaskName);
    }
}
