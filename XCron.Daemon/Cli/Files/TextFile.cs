using System.Text;
using System.Text.Unicode;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Files;

/// <summary>Reads a file that people edit, however their editor has saved it.</summary>
internal static class TextFile
{
    private const int MaxBytes = 32 * 1024 * 1024;

    /// <summary>
    /// "-" is the standard input. Lines end with \n in the result, so a checkout on Windows gives the same tasks.
    /// </summary>
    public static async Task<string> ReadAsync(string path, Invocation cli) =>
        Decode(path, await ReadBytesAsync(path, cli));

    public static async Task<byte[]> ReadBytesAsync(string path, Invocation cli)
    {
        await using var file = path == "-" ? null : Open(path);
        using var content = new MemoryStream();
        var step = new byte[64 * 1024];
        var input = file ?? cli.Terminal.Input;
        while (await input.ReadAsync(step, cli.Interrupt).AsTask().WaitAsync(cli.Interrupt) is > 0 and var count)
        {
            content.Write(step, 0, count);
            if (content.Length > MaxBytes)
                throw CommandException.Usage($"{path}: is too large; must have at most {MaxBytes >> 20} MiB");
        }

        return content.ToArray();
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

    /// <summary>Turns the bytes of a file into text. The path is only for messages.</summary>
    /// <param name="legacy">What --encoding names. It is used only if the file is neither UTF-8 nor UTF-16.</param>
    public static string Decode(string path, byte[] bytes, LegacyEncoding? legacy = null)
    {
        // This unpacks gzip, converts UTF-16 to UTF-8, and drops a byte order mark. The API uses the same code, so it
        // reserves memory for what it unpacks, which must be released.
        var heldBytes = 0L;
        var error = BodyDecoding.Decode(ref bytes, contentEncoding: "", MaxBytes, ref heldBytes);
        ClientMemory.Release(heldBytes);

        // These bytes begin a zip file, such as .xlsx.
        if (bytes is [(byte)'P', (byte)'K', 3, 4, ..])
            throw CommandException.Usage($"{path}: is not text; save a spreadsheet as CSV in UTF-8");
        if (error is not null || bytes.Contains((byte)0))
            throw CommandException.Usage($"{path}: is not text; must be saved as UTF-8 or UTF-16");
        if (Utf8.IsValid(bytes))
            return WithPlainLineEnds(Encoding.UTF8.GetString(bytes));

        // GBK and Windows-1252 cannot be told apart, so guessing could change a title or a body.
        Utf8.ToUtf16(bytes, new char[bytes.Length], out var validBytes, out _, replaceInvalidSequences: false);
        var line = bytes.AsSpan(0, validBytes).Count((byte)'\n') + 1;
        return legacy is null
            ? throw CommandException.Usage($"{path}:{line}: has another encoding, such as GBK; must be saved as UTF-8")
            : WithPlainLineEnds(legacy.Decode($"{path}:{line}", bytes));
    }

    private static string WithPlainLineEnds(string text) =>
        text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
}
