using System.Reflection;
using System.Text;

namespace XCron.Client;

/// <summary>Describes the exception of a handler for the people who look at its run. The root cause is first.</summary>
internal static class FailureText
{
    private const int MaxRootFrames = 12;
    private const int MaxWrapperFrames = 3;

    /// <summary>One line, which also has the outermost exception that says something of its own.</summary>
    public static string CauseOf(Exception failure)
    {
        var chain = ChainOf(failure);
        var outer = chain.Skip(1).LastOrDefault(
            static wrapper => wrapper is not (AggregateException or TargetInvocationException));
        return outer is null ? LineOf(chain[0]) : $"{LineOf(chain[0])} (wrapped in {LineOf(outer)})";
    }

    /// <summary>The last lines of the log, and then each exception with its top frames.</summary>
    public static string LogOf(Exception failure, RunLog log)
    {
        var lines = ChainOf(failure).SelectMany(static (one, depth) => depth == 0
            ? FramesOf(one).Take(MaxRootFrames).Prepend(JobReports.Cut(LineOf(one)))
            : FramesOf(one).Take(MaxWrapperFrames).Prepend(JobReports.Cut($"wrapped in {LineOf(one)}")));
        return log.Tail(JobReports.Cut(string.Join('\n', lines), RunLog.MaxBytes / 2));
    }

    /// <summary>The response of a short handler, of which xcron keeps as much as of a message.</summary>
    public static string AnswerOf(Exception failure, RunLog log, string worker)
    {
        var frames = FramesOf(ChainOf(failure)[0]).Take(MaxWrapperFrames);
        var cause = JobReports.Cut(string.Join('\n', frames.Prepend(CauseOf(failure))), JobReports.MaxMessageBytes / 2);
        var head = $"{cause}\nworker: {JobReports.Cut(worker, JobReports.MaxWorkerBytes)}\n";
        return head + log.Tail(maxBytes: JobReports.MaxMessageBytes - Encoding.UTF8.GetByteCount(head));
    }

    /// <summary>From the root cause outwards. Of several causes, it follows the first.</summary>
    private static List<Exception> ChainOf(Exception failure)
    {
        List<Exception> chain = [];
        for (var next = failure; next is not null; next = next.InnerException)
            chain.Insert(0, next);
        return chain;
    }

    private static string LineOf(Exception failure) => $"{failure.GetType().Name}: {failure.Message}";

    private static string[] FramesOf(Exception failure) =>
        failure.StackTrace?.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries) ?? [];
}
