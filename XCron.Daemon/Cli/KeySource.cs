using static XCron.Daemon.Cli.ConnectionSettings;

namespace XCron.Daemon.Cli;

/// <summary>The API key or token of a command. A token in a file can be renewed while the command runs.</summary>
internal sealed class KeySource
{
    private const int MaxCharacters = 64 * 1024;

    // Null unless it can be read again, which a pipe cannot.
    private readonly string? _path;
    private string _key;

    private KeySource(string key, string? path)
    {
        _key = key;
        _path = path;
    }

    /// <summary>A signed JWT has three parts.</summary>
    public bool IsToken => _key.AsSpan().Count('.') == 2;

    /// <summary>The option comes first, then XCRON_API_KEY, and then the file that a variable names.</summary>
    public static KeySource? Find(string? keyFile, Func<string, string?> variable, Stream input)
    {
        if (keyFile is null && variable(KeyVariable)?.Trim() is [_, ..] key)
            return new(Check(key, KeyVariable), null);
        return (keyFile ?? variable(KeyFileVariable)) is [_, ..] path ? ReadFile(path, input) : null;
    }

    public string Read()
    {
        try
        {
            if (_path is not null)
                _key = ReadFile(_path, Stream.Null)._key;
            return _key;
        }
        catch (CommandException)
        {
            // The file can be missing or empty while it is replaced.
            return _key;
        }
    }

    private static KeySource ReadFile(string path, Stream input)
    {
        try
        {
            using var reader = path == "-" ? new StreamReader(input, leaveOpen: true) : new StreamReader(path);
            var text = new char[MaxCharacters + 1];
            var count = reader.ReadBlock(text);
            var key = text.AsSpan(0, count).Trim();
            if (count > MaxCharacters || key.IsEmpty)
                throw CommandException.Usage($"{path}: must have one key of at most {MaxCharacters} characters");
            return new(Check(key.ToString(), path), path != "-" && reader.BaseStream.CanSeek ? path : null);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw CommandException.Usage($"{path}: the key cannot be read: {error.Message}");
        }
    }

    private static string Check(string key, string source) => key.AsSpan().ContainsAnyExceptInRange(' ', '~')
        ? throw CommandException.Usage($"{source} has a character that is not printable ASCII")
        : key;
}
