using System.Text;
using System.Text.Json;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Output;

/// <summary>
/// The standard streams. Results go to the output; questions, progress, notes and errors go to the error stream.
/// </summary>
internal sealed class Terminal(Stream input, Stream output, Stream errors, TimeProvider time)
{
    private const string EraseLine = "\r\e[K";
    private const int BarCells = 20;
    private const int MaxRememberedWarnings = 1000;

    private static readonly TimeSpan RedrawInterval = TimeSpan.FromMilliseconds(80);

    private readonly HashSet<string> _warnings = [];
    private readonly Lock _lock = new();
    private long? _progressDrawnAt;

    /// <summary>The columns of the terminal, or null if the output goes to a pipe or a file.</summary>
    public int? Width { get; init; }

    /// <summary>The same for the error stream.</summary>
    public int? ErrorWidth { get; init; }

    public bool IsInputTerminal { get; init; }

    /// <summary>False with NO_COLOR. A pipe or a file never gets colours.</summary>
    public bool AllowsColor { get; init; } = true;

    /// <summary>False for a terminal that cannot erase a line.</summary>
    public bool AllowsProgress { get; init; } = true;

    /// <summary>Whether the reader of the output has gone. .NET does not report that when it writes.</summary>
    public Func<bool> IsOutputClosed { get; init; } = static () => false;

    public bool CanAsk => IsInputTerminal && ErrorWidth is not null;

    public bool ShowsProgress => ErrorWidth is not null && AllowsProgress;

    public Stream Input => input;

    /// <summary>The same terminal, but its output goes to a file.</summary>
    public Terminal Into(Stream file) => new(input, file, errors, time)
    {
        ErrorWidth = ErrorWidth,
        IsInputTerminal = IsInputTerminal,
        AllowsColor = AllowsColor,
        AllowsProgress = false,
    };

    /// <summary>Writes one line to the output.</summary>
    public void Line(params ReadOnlySpan<Styled> pieces) => WriteRaw(Encoding.UTF8.GetBytes(Render(pieces, Width)));

    /// <summary>Writes many lines to the output at once, which is faster.</summary>
    public void Lines(IEnumerable<Styled[]> lines) =>
        WriteRaw(Encoding.UTF8.GetBytes(string.Concat(lines.Select(line => Render(line, Width)))));

    /// <summary>Writes sentences to the output, in as many lines as the terminal needs.</summary>
    public void Paragraph(Styled text)
    {
        foreach (var line in Cells.Wrap(text.Text, Width ?? int.MaxValue))
            Line(text.With(line));
    }

    /// <summary>Writes labels with aligned values. Values that do not fit continue on the next line.</summary>
    public void Pairs(IReadOnlyList<(Styled Label, Styled Value)> pairs, int? columns = null)
    {
        var indent = pairs.Select(pair => Cells.Count(pair.Label.Text)).DefaultIfEmpty().Max() + 2;
        foreach (var (label, value) in pairs)
        {
            var first = label;
            foreach (var line in Cells.Wrap(value.Text, (columns ?? Width ?? int.MaxValue) - indent))
            {
                Line(first, new string(' ', line.Length == 0 ? 0 : indent - Cells.Count(first.Text)), value.With(line));
                first = default;
            }
        }
    }

    /// <summary>Writes a JSON value as one line, with its control characters escaped.</summary>
    public void Json(JsonElement value) => Json(value.GetRawText());

    /// <inheritdoc cref="Json(JsonElement)"/>
    public void Json(string json) => WriteRaw(Encoding.UTF8.GetBytes($"{PlainText.OfJson(json)}\n"));

    /// <summary>Writes bytes to the output as they are. The caller must make them safe for a terminal.</summary>
    /// <exception cref="OutputClosedException">Nobody reads the output any more.</exception>
    public void WriteRaw(ReadOnlySpan<byte> bytes)
    {
        ThrowIfOutputClosed();
        HideProgress();
        output.Write(bytes);
    }

    public void ThrowIfOutputClosed()
    {
        if (IsOutputClosed())
            throw new OutputClosedException();
    }

    /// <summary>Writes one line to the error stream.</summary>
    public void Note(params ReadOnlySpan<Styled> pieces) => WriteToErrors(Render(pieces, ErrorWidth));

    /// <summary>Writes many lines to the error stream at once.</summary>
    public void Notes(IEnumerable<Styled[]> lines) =>
        WriteToErrors(string.Concat(lines.Select(line => Render(line, ErrorWidth))));

    /// <summary>Shows a warning once, even if a dry run and the real call both return it.</summary>
    public void Warn(string warning)
    {
        lock (_lock)
        {
            if (_warnings.Count < MaxRememberedWarnings && !_warnings.Add(warning))
                return;
        }

        Explain(Styled.Yellow("warning: "), warning);
    }

    public void Error(string message, IEnumerable<string> details)
    {
        Explain(Styled.Red("error: "), message);
        foreach (var detail in details)
            Explain("  ", detail);
    }

    /// <summary>Returns the line that the user types, or null at the end of the input.</summary>
    public async Task<string?> AskAsync(Styled question, CancellationToken cancellationToken)
    {
        WriteToErrors(question.Text);
        string? answer = null;
        try
        {
            // A read of the terminal cannot be cancelled.
            using var reader = new StreamReader(input, leaveOpen: true);
            return answer = await Task.Run(reader.ReadLine, cancellationToken).WaitAsync(cancellationToken);
        }
        finally
        {
            if (answer is null)
                Note();
        }
    }

    /// <summary>
    /// Shows a line of progress on a terminal, until anything else is written. Any thread may call it, at any rate.
    /// </summary>
    /// <param name="fraction">From 0 to 1, or null for a line without a bar.</param>
    /// <param name="text">Stands after the bar.</param>
    public void ShowProgress(double? fraction, Styled text)
    {
        if (ErrorWidth is not { } columns || !AllowsProgress)
            return;
        lock (_lock)
        {
            if (_progressDrawnAt is { } drawnAt && time.GetElapsedTime(drawnAt) < RedrawInterval)
                return;
            var line = fraction is { } done ? $"{BarOf(Math.Clamp(done, 0, 1))}  {text.Text}" : text.Text;
            WriteToErrors(Cells.Fit(line, columns - 1));
            _progressDrawnAt = time.GetTimestamp();
        }
    }

    public void HideProgress() => WriteToErrors("");

    private static string BarOf(double fraction) =>
        $"[{new string('#', (int)(fraction * BarCells)).PadRight(BarCells, '-')}] {(int)(fraction * 100),3}%";

    private void Explain(Styled label, Styled text)
    {
        var first = label;
        foreach (var line in Cells.Wrap(text.Text, (ErrorWidth ?? int.MaxValue) - label.Text.Length))
        {
            Note(first, line);
            first = "  ";
        }
    }

    private string Render(ReadOnlySpan<Styled> pieces, int? width)
    {
        var line = new StringBuilder();
        foreach (var piece in pieces)
        {
            var isColored = width is not null && AllowsColor && piece is { Code: not null, Text.Length: > 0 };
            line.Append(isColored ? $"\e[{piece.Code}m{piece.Text}\e[0m" : piece.Text);
        }

        return line.Append('\n').ToString();
    }

    /// <summary>A command goes on if its notes cannot be written. Its exit code still tells the outcome.</summary>
    private void WriteToErrors(string text)
    {
        lock (_lock)
        {
            var erase = _progressDrawnAt is null ? "" : EraseLine;
            _progressDrawnAt = null;
            try
            {
                errors.Write(Encoding.UTF8.GetBytes(erase + text));
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                // There is no other place to report it.
            }
        }
    }
}

/// <summary>The reader of the output has gone, as in "xcron list | head". The command ends quietly.</summary>
internal sealed class OutputClosedException : Exception;
