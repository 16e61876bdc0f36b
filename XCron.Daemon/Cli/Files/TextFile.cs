using System.IO.Compression;
using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Cli.Files;

/// <summary>Reads a file that people edit, however their editor has saved it.</summary>
internal static class TextFile
{
    private const int MaxBytes = 32 * 1024 * 1024;

    /// <summary>
    /// "-" is the standard input. Lines end with \n in the result, so a checkout on Windows gives the same tasks.
    /// </summary>
    public static async Task<string> ReadAsync(string path, Invocation cli) =>
        FileText.Decode(path, await ReadBytesAsync(path, cli));

    public static async Task<byte[]> ReadBytesAsync(string path, Invocation cli)
    {
        await using var file = path == "-" ? null : Open(path);
        await using var gzip =
            file is not null && IsGzip(path) ? new GZipStream(file, CompressionMode.Decompress) : null;
        using var content = new MemoryStream();
        var step = new byte[64 * 1024];
        var input = gzip ?? file ?? cli.Terminal.Input;
        try
        {
            while (await input.ReadAsync(step, cli.Interrupt).AsTask().WaitAsync(cli.Interrupt) is > 0 and var count)
            {
                content.Write(step, 0, count);
                if (content.Length > MaxBytes)
                    throw CommandException.Usage($"{path}: is too large; must have at most {MaxBytes >> 20} MiB");
            }
        }
        catch (InvalidDataException)
        {
            throw CommandException.Usage($"{path}: {ImportRefusals.DamagedGzip.English}");
        }

        return content.ToArray();
    }

    /// <summary>Whether the name ends in .gz. For a link such as "latest", the name of its target counts too.</summary>
    public static bool IsGzip(string path)
    {
        var target = File.Exists(path) ? File.ResolveLinkTarget(path, returnFinalTarget: true) : null;
        return EndsInGz(path) || (target is not null && EndsInGz(target.Name));

        static bool EndsInGz(string name) => name.EndsWith(".gz", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Opens any file for reading, or says why that is not possible.</summary>
    public static FileStream Open(string path)
    {
        try
        {
            return File.OpenRead(path);
        }
        catch (Exception wrong) when (wrong is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw CommandException.Usage($"{UrlSecrets.Hide(path)}: " + wrong switch
            {
                FileNotFoundException or DirectoryNotFoundException or ArgumentException => "there is no such file",
                _ when Directory.Exists(path) => "is a directory; must be a file",
                _ => $"cannot be read: {wrong.Message}",
            });
        }
    }
}
