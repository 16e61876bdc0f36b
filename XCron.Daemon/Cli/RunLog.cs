using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli;

/// <summary>Shows the log of a run and the link to its logs. Neither is wrapped, so that both can be copied.</summary>
internal static class RunLog
{
    /// <summary>Every line of a log is indented, so none can pass for a line of xcron.</summary>
    private const string Indent = "    ";

    public static void Show(Terminal terminal, RunResponse? run, int maxLines = int.MaxValue)
    {
        if (run is null or { Log: null, LogUrl: null })
            return;

        terminal.Line();
        if (run.Log is { } log)
        {
            var lines = log.TrimEnd().Replace("\t", Indent, StringComparison.Ordinal).ReplaceLineEndings("\n")
                .Split('\n');
            terminal.Line(Styled.Dim($"Log of run {run.RunId}:"));
            terminal.Lines(lines.Take(maxLines).Select(static line => new Styled[] { Indent, line }));
            if (lines.Length > maxLines)
                terminal.Line(Styled.Dim($"\"xcron get {run.RunId}\" shows all {lines.Length} lines."));
        }

        if (run.LogUrl is not null)
            terminal.Line(Styled.Dim("Search the logs: "), run.LogUrl);
    }
}
