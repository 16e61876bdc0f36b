using System.Globalization;

namespace bench.Harness;

/// <summary>The options after the name of a profile on the command line.</summary>
internal sealed class ProfileOptions
{
    private readonly Dictionary<string, int> _numbers = [];
    private readonly Dictionary<string, string> _texts = [];

    private ProfileOptions()
    {
    }

    /// <summary>The binary to measure: the given one, or the one from build.sh. Null for the JIT build.</summary>
    public string? Server { get; private set; } = ServerProcess.BuiltBinary();

    /// <summary>Another binary to measure in turns with the first one, or null.</summary>
    public string? Against { get; private set; }

    /// <summary>
    /// Parses the options. If one is unknown or has an invalid value, prints the usage and returns null.
    /// </summary>
    /// <param name="arguments">The arguments after the name of the profile.</param>
    /// <param name="usage">The options except --server, for the usage text.</param>
    /// <param name="numbers">The names of the options with whole numbers.</param>
    public static ProfileOptions? Read(string[] arguments, string usage, params string[] numbers) =>
        Read(arguments, usage, numbers, texts: []);

    /// <summary>The same, for a profile that also has options with any text.</summary>
    public static ProfileOptions? Read(string[] arguments, string usage, string[] numbers, string[] texts)
    {
        var options = new ProfileOptions();
        for (var i = 0; i < arguments.Length; i += 2)
        {
            switch (arguments[i], arguments.ElementAtOrDefault(i + 1))
            {
                case (var name, { } value) when numbers.Contains(name)
                    && int.TryParse(value, CultureInfo.InvariantCulture, out var number):
                    options._numbers[name] = number;
                    break;
                case (var name, { } value) when texts.Contains(name):
                    options._texts[name] = value;
                    break;
                case ("--server", { } value) when File.Exists(value):
                    options.Server = Path.GetFullPath(value);
                    break;
                case ("--against", { } value) when File.Exists(value) && usage.Contains("--against"):
                    options.Against = Path.GetFullPath(value);
                    break;
                default:
                    Console.Error.WriteLine(usage);
                    return null;
            }
        }

        return options;
    }

    public int Number(string name, int usual) => _numbers.GetValueOrDefault(name, usual);

    public string? Text(string name) => _texts.GetValueOrDefault(name);
}
