using System.IO.Compression;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Platform.Files;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Cli.Backups;

/// <summary>Checks and stores a backup.</summary>
internal static class BackupFile
{
    private const int BufferBytes = 1024 * 1024;

    /// <summary>Above the longest line that any node writes, unless this process has too little memory.</summary>
    private static readonly int MaxLineBytes = (int)Math.Min(256 * 1024 * 1024, ClientMemory.MaxBytes - 1);

    /// <summary>
    /// Writes a new file beside the target, reads it back while it grows, and only then renames it. Until the rename
    /// the target is untouched, and after it the target is whole, also after a power cut.
    /// </summary>
    /// <param name="path">The target. With ".gz" at its end, it is compressed.</param>
    /// <param name="download">Writes the backup into a stream.</param>
    /// <param name="mayReplace">Sees the checked backup, and decides whether it becomes the target.</param>
    /// <param name="cancellationToken">Leaves the target as it was.</param>
    /// <exception cref="InvalidDataException">What was downloaded is not a whole backup.</exception>
    public static async Task<Summary> SaveAsync(
        string path,
        Func<Stream, Task> download,
        Func<Summary, Task<bool>> mayReplace,
        CancellationToken cancellationToken)
    {
        var target = TargetOf(path);
        var isGzip = TextFile.IsGzip(path) || TextFile.IsGzip(target);
        var temporary = Path.Join(Path.GetDirectoryName(target), $".xcron-backup-{Guid.NewGuid():N}.tmp");
        try
        {
            // With WriteThrough a write fails if the disk does. Flush(true) can hide that (dotnet/runtime#124722).
            var file = PrivateFiles.Create(temporary, FileOptions.WriteThrough, BufferBytes);
            var writing = WriteAsync(file, isGzip, download);
            var checking = Task.Run(() => CheckAsync(temporary, isGzip, writing, cancellationToken), cancellationToken);
            await ((Task)checking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // The error of the download comes first, because it says why the file is not whole.
            await writing;
            var summary = await checking;
            if (await mayReplace(summary))
                File.Move(temporary, target, overwrite: true);
            return summary;
        }
        finally
        {
            if (File.Exists(temporary))
                File.Delete(temporary);
        }
    }

    /// <summary>0 if there is no such file, or if it is not a whole backup.</summary>
    public static async Task<long> CountTasksAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            return (await CheckAsync(path, TextFile.IsGzip(path), Task.CompletedTask, cancellationToken)).Tasks;
        }
        catch (Exception error) when (error is FileNotFoundException or InvalidDataException)
        {
            return 0;
        }
    }

    /// <summary>Reads from the beginning, and leaves the file open. A line is valid until the next one.</summary>
    /// <exception cref="InvalidDataException">The file is damaged, or a line is too long.</exception>
    public static async IAsyncEnumerable<LineReader.Line> ReadLinesAsync(
        Stream file, bool isGzip, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        file.Position = 0;
        var reader = PipeReader.Create(file, new(bufferSize: ImportText.ReadBytes, leaveOpen: true));
        await using var text = await ExplainAsync<Stream>(new(ImportText.OpenAsync(reader, isGzip, cancellationToken)));
        using var lines = new LineReader(text, MaxLineBytes);
        while (await ExplainAsync(lines.NextAsync(cancellationToken)) is { } line)
        {
            yield return line.IsTooLong
                ? throw new InvalidDataException($"line {line.Number} has more than {MaxLineBytes} bytes")
                : line;
        }
    }

    /// <summary>The first line of a backup, or null for other lines, such as those of an export.</summary>
    /// <exception cref="InvalidDataException">The file has no such lines at all.</exception>
    public static async Task<BackupHeader?> ReadFirstLineAsync(
        Stream file, bool isGzip, CancellationToken cancellationToken)
    {
        await using var lines = ReadLinesAsync(file, isGzip, cancellationToken).GetAsyncEnumerator(cancellationToken);
        if (!await lines.MoveNextAsync() || lines.Current.Bytes.Span is not [(byte)'{', ..])
            throw new InvalidDataException("it does not begin with a JSON object. The name of gzip must end in .gz");
        return BackupHeader.Table.ReadLine(lines.Current.Bytes, out var first) is null ? first : null;
    }

    /// <exception cref="InvalidDataException">The line is no JSON.</exception>
    public static JsonDocument Parse(LineReader.Line line)
    {
        try
        {
            return JsonDocument.Parse(line.Bytes, new() { MaxDepth = ResponseJson.MaxDepth });
        }
        catch (JsonException)
        {
            throw NoJson(line);
        }
        catch (OutOfMemoryException)
        {
            // A parsed line can take twenty times its size.
            throw new InvalidDataException($"line {line.Number} is too long for the memory of this process");
        }
    }

    private static async Task WriteAsync(FileStream file, bool isGzip, Func<Stream, Task> download)
    {
        await using (file)
        {
            await using var gzip = isGzip ? new GZipStream(file, CompressionLevel.Optimal) : null;
            await download(gzip ?? (Stream)file);
        }
    }

    /// <summary>
    /// Reads the whole file. It takes any kinds of lines, because the node can be of a later release.
    /// </summary>
    /// <exception cref="InvalidDataException">It is not a whole backup.</exception>
    private static async Task<Summary> CheckAsync(
        string path, bool isGzip, Task writing, CancellationToken cancellationToken)
    {
        await using var file = new GrowingFile(path, writing);
        await using var lines = ReadLinesAsync(file, isGzip, cancellationToken).GetAsyncEnumerator(cancellationToken);
        if (!await lines.MoveNextAsync() || KeyOf(lines.Current) != BackupLines.FirstKey)
            throw new InvalidDataException("it does not begin like a backup");

        for (var found = 0L; await lines.MoveNextAsync(); found++)
        {
            var line = lines.Current;
            if (!IsLastLine(line))
                continue;
            using var json = Parse(line);

            // The last line counts the lines of each kind. Together they must be all lines between the first and the
            // last. The sum is a decimal, so that the numbers of a damaged file cannot overflow it.
            (string Kind, long Count)[] counts =
            [
                .. from field in json.RootElement.EnumerateObject()
                   where field.Value.ValueKind == JsonValueKind.Number && field.Value.TryGetInt64(out _)
                   select (field.Name, field.Value.GetInt64()),
            ];
            var written = counts.Sum(static count => (decimal)count.Count);
            if (written != found)
                throw new InvalidDataException($"its last line counts {written} lines, but there are {found}");
            return await lines.MoveNextAsync()
                ? throw new InvalidDataException("it goes on after its last line")
                : new Summary(counts, file.Length);
        }

        throw new InvalidDataException("it is cut off: its last line is missing");
    }

    /// <summary>Reads the whole line, and builds no document of it.</summary>
    /// <exception cref="InvalidDataException">The line is no JSON.</exception>
    private static bool IsLastLine(LineReader.Line line)
    {
        var json = new Utf8JsonReader(line.Bytes.Span, new() { MaxDepth = ResponseJson.MaxDepth });
        var hasTrue = false;
        try
        {
            while (json.Read())
                hasTrue |= json is { TokenType: JsonTokenType.True, CurrentDepth: 1 };
        }
        catch (JsonException)
        {
            throw NoJson(line);
        }

        // The last line has "end": true. Most other lines have no such value, and need not be read again.
        return hasTrue && KeyOf(line) == BackupLines.LastKey;
    }

    private static InvalidDataException NoJson(LineReader.Line line) =>
        new($"it is {(line.IsCutOff ? "cut off" : "damaged")} in line {line.Number}");

    /// <summary>.NET's own words for damaged gzip speak of an archive entry and its compression method.</summary>
    private static async ValueTask<T> ExplainAsync<T>(ValueTask<T> reading)
    {
        try
        {
            return await reading;
        }
        catch (Exception damaged) when (damaged is InvalidDataException or DecoderFallbackException)
        {
            var cause = damaged is InvalidDataException ? ImportRefusals.DamagedGzip : ImportRefusals.DamagedUtf16;
            throw new InvalidDataException(cause.English, damaged);
        }
    }

    /// <summary>Follows links, and refuses pipes and devices, because a rename would replace them.</summary>
    private static string TargetOf(string path)
    {
        var file = new FileInfo(path.Length > 0 ? path : throw CommandException.Usage("FILE is empty"));
        var target = (file.LinkTarget is null ? file : file.ResolveLinkTarget(returnFinalTarget: true)!).FullName;
        if (Directory.Exists(target) || Path.EndsInDirectorySeparator(target))
            throw CommandException.Usage($"{path}: is a directory; add the name of a file");

        // "-" would be the standard output. /dev/shm is allowed, because it has ordinary files.
        if (path == "-" || target.Split('/') is ["", "dev" or "proc", not "shm", ..] || IsSpecial(target))
            throw CommandException.Usage($"{path}: must be a file, because the backup is read again to check it");
        return Directory.Exists(Path.GetDirectoryName(target))
            ? target
            : throw CommandException.Usage($"{path}: the directory {Path.GetDirectoryName(target)} does not exist");
    }

    /// <summary>
    /// .NET does not tell the type of a file. But a pipe, a socket and a device have no length, and none can be set.
    /// </summary>
    private static bool IsSpecial(string path)
    {
        if (new FileInfo(path) is not { Exists: true, Length: 0 })
            return false;
        try
        {
            // Opened only for reading or only for writing, a pipe would wait for its other end.
            using var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            file.SetLength(file.Length);
            return false;
        }
        catch (Exception special) when (special is IOException or NotSupportedException or ArgumentException)
        {
            return true;
        }
    }

    private static string KeyOf(LineReader.Line line) => BackupLines.KeyOf(line.Bytes.Span);

    /// <param name="Counts">What the last line says, such as ("tasks", 60).</param>
    /// <param name="Bytes">The size of the file.</param>
    internal sealed record Summary(IReadOnlyList<(string Kind, long Count)> Counts, long Bytes)
    {
        public long Tasks => Counts.FirstOrDefault(static count => count.Kind == BackupLines.TaskCount).Count;
    }
}
