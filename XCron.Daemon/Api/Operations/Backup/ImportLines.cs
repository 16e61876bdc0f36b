using System.Runtime.CompilerServices;
using XCron.Daemon.Contract.Input;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Returns the lines of an import in their order, and meanwhile parses the next ones on another thread. It reads ahead
/// only over short, valid lines of tasks. Any other line can change how the following lines must be read, or need much
/// memory. So reading stops there until the caller has handled that line.
/// </summary>
/// <param name="context">Is called only between two lines, and never on the other thread.</param>
internal sealed class ImportLines(LineReader lines, Func<LineContext> context)
{
    /// <summary>A piece fills one log entry, so the next entry is parsed while this one is written.</summary>
    private const int MaxPieceLines = ImportBatch.MaxItems;

    private const int MaxPieceBytes = 1024 * 1024;
    private const int MaxParsedLineBytes = 64 * 1024;

    private enum PieceEnd
    {
        Full,
        OtherLine,
        EndOfFile,
    }

    /// <summary>An exception of the <see cref="LineReader"/> comes after all lines before it.</summary>
    public async IAsyncEnumerable<ImportLine> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        List<ImportLine> piece = [];
        var reading = FillAsync(piece, context(), isAhead: false, cancellationToken);
        while (true)
        {
            await EndOf(reading);
            List<ImportLine> next = new(piece.Count);
            var isFull = reading.IsCompletedSuccessfully && await reading == PieceEnd.Full;
            var ahead = isFull ? FillAsync(next, context(), isAhead: true, cancellationToken) : null;
            try
            {
                foreach (var line in piece)
                    yield return line;
            }
            finally
            {
                // The caller may stop early, and then uses the file itself.
                await EndOf(ahead ?? Task.CompletedTask);
            }

            if (await reading == PieceEnd.EndOfFile)
                yield break;
            piece = next;
            reading = ahead ?? FillAsync(next, context(), isAhead: false, cancellationToken);
        }
    }

    private static ConfiguredTaskAwaitable EndOf(Task reading) => reading.ConfigureAwait(
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    private async Task<PieceEnd> FillAsync(
        List<ImportLine> piece, LineContext lineContext, bool isAhead, CancellationToken cancellationToken)
    {
        if (isAhead)
            await Task.Yield();
        var bytes = 0;
        while (piece.Count < MaxPieceLines && bytes < MaxPieceBytes)
        {
            if (await lines.NextAsync(cancellationToken) is not { } line)
                return PieceEnd.EndOfFile;

            // A line of another kind has a field that no task has, so it fails here.
            var mayBeParsed = line is { IsTooLong: false, IsCutOff: false, Bytes.Length: <= MaxParsedLineBytes };
            if (!mayBeParsed || TaskLineKind.Instance.Read(line.Bytes, lineContext) is not { Error: null } task)
            {
                piece.Add(new(line, Task: null));
                return PieceEnd.OtherLine;
            }

            piece.Add(new(new(line.Number, Bytes: default), task));
            bytes += line.Bytes.Length;
        }

        return PieceEnd.Full;
    }
}

/// <param name="Line">Has its bytes only if it is not parsed. They are valid until the next line.</param>
/// <param name="Task">The task of the line, or null if the line is not parsed.</param>
internal readonly record struct ImportLine(LineReader.Line Line, LineContent? Task);
