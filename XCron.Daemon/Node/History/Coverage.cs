namespace XCron.Daemon.Node.History;

/// <summary>What the files of a node have. A gap is never stored: it is what no file covers.</summary>
internal sealed class Coverage
{
    public static readonly Coverage None = new([]);

    public Coverage(IEnumerable<HistoryFile> files)
    {
        Files = [.. files.OrderByDescending(static file => file.Span.Until)];
        List<HistorySpan> joined = [];
        foreach (var span in Files.Select(static file => file.Span))
        {
            // Spans that touch or overlap become one.
            if (joined is [.., var later] && span.Until >= later.After)
                joined[^1] = later.Join(span);
            else
                joined.Add(span);
        }

        Spans = joined;
    }

    /// <summary>The newest comes first. After a write with an unknown outcome, two can overlap.</summary>
    public IReadOnlyList<HistoryFile> Files { get; }

    /// <summary>The newest comes first. There is a gap between any two.</summary>
    public IReadOnlyList<HistorySpan> Spans { get; }

    public Position Until => Spans.Count == 0 ? default : Spans[0].Until;

    /// <summary>
    /// Each gap with the time at which it ends, newest first. The last one is before the oldest span, unless that
    /// begins where the log begins. Its After is the default position, which is the beginning of the log.
    /// </summary>
    public IEnumerable<(Gap Gap, long UntilMs)> Gaps => Spans
        .Select((span, index) => (new Gap(Spans.ElementAtOrDefault(index + 1).Until, span.After), span.SinceMs))
        .Where(static one => one.Item1.Until != default);
}
