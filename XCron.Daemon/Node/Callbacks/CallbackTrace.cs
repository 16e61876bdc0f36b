using XCron.Daemon.State;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>The log messages of sending requests. They share the event ids 3000 to 3099 with firing.</summary>
internal static partial class CallbackTrace
{
    [LoggerMessage(3008, LogLevel.Error, "An attempt of task {Task} failed because of a bug in xcron.")]
    public static partial void AttemptDefect(this ILogger logger, Exception exception, TaskId task);

    [LoggerMessage(3010, LogLevel.Error,
        "Callbacks are waiting: {Shortage}. xcron tries again every second. This does not count as an attempt.")]
    public static partial void CallbacksLackSomething(this ILogger logger, string shortage);

    [LoggerMessage(3030, LogLevel.Warning,
        "The DNS lookup of {Name} fails or is slow. If xcron has looked it up in the last hour, it uses that result.")]
    public static partial void NamesUnanswered(this ILogger logger, string name);
}
