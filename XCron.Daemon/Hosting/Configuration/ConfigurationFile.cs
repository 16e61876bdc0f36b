using System.Globalization;
using System.Text;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>
/// The configuration file at one moment. Two readings are equal if they have the same content. Dates are not compared,
/// because a rename or a changed symbolic link can bring a file that is older.
/// </summary>
/// <param name="Name">The path as it was given. Null if none was given and there is no xcron.toml.</param>
/// <param name="Text">The content, which has secrets.</param>
/// <param name="Error">Why the file cannot be read, or null.</param>
internal sealed record ConfigurationFile(string? Name, string Text = "", string? Error = null)
{
    public const string DefaultName = "xcron.toml";

    private const long MaxBytes = 1024 * 1024;

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>A pipe has its content only once, and opening it again may block.</summary>
    public bool IsPipe { get; private init; }

    /// <param name="environment">Has the working directory, and may name the file.</param>
    /// <param name="optionPath">The value of --conf, or null.</param>
    public static ConfigurationFile Read(ProcessEnvironment environment, string? optionPath)
    {
        var variable = environment.Environment.GetValueOrDefault(EnvironmentSettings.FileVariable, "");
        return (optionPath, variable) switch
        {
            ({ } option, _) => Read(environment, option, "option --conf"),
            (_, { Length: > 0 }) => Read(environment, variable, $"environment {EnvironmentSettings.FileVariable}"),
            _ => Read(environment, DefaultName, namedBy: null),
        };
    }

    /// <param name="environment">Has the working directory.</param>
    /// <param name="namedBy">Where the path was given. Null if the file may be missing.</param>
    public static ConfigurationFile Read(ProcessEnvironment environment, string name, string? namedBy)
    {
        var path = Path.Combine(environment.WorkingDirectory, name);
        if (Directory.Exists(path))
            return Wrong($"{name}: is a folder; must be a file.");

        // File.Exists is also false if this user may not look. A node would then start without the keys of its file.
        try
        {
            using var stream = File.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            if (stream.CanSeek && stream.Length > MaxBytes)
            {
                return Wrong(string.Create(
                    CultureInfo.InvariantCulture, $"{name}: is {stream.Length} bytes; must be at most {MaxBytes}."));
            }

            // A pipe or a device does not tell its length.
            using var reader = new StreamReader(stream, Utf8);
            var text = new StringBuilder();
            while (text.Length <= MaxBytes && reader.Read() is >= 0 and var character)
                text.Append((char)character);
            return text.Length > MaxBytes
                ? Wrong($"{name}: is too large; must be at most {MaxBytes} bytes.")
                : new(name, text.ToString()) { IsPipe = !stream.CanSeek };
        }
        catch (IOException missing) when (missing is FileNotFoundException or DirectoryNotFoundException
            && !File.Exists(path))
        {
            return namedBy is null
                ? new(Name: null)
                : Wrong($"{namedBy}: the file {ValueMistakes.Quote(name)} does not exist.");
        }
        catch (UnauthorizedAccessException)
        {
            return Wrong($"{name}: cannot be read. {DeniedAccess.AdviceForFile(path)}");
        }
        catch (IOException failure)
        {
            return Wrong(ValueMistakes.LooksSecret(name)
                ? $"{namedBy}: must be the name of a file."
                : $"{name}: cannot be read: {failure.Message}");
        }
        catch (DecoderFallbackException)
        {
            return Wrong($"{name}: is not UTF-8; must be, as TOML requires.");
        }

        ConfigurationFile Wrong(string error) => new(name, Error: error);
    }

    /// <summary>Returns the name, and never the content.</summary>
    public override string ToString() => Name ?? DefaultName;
}
