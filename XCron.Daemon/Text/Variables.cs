using System.Text;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Text;

/// <summary><c>${NAME}</c> in a string is a variable of the environment. <c>$${</c> is a plain <c>${</c>.</summary>
internal static partial class Variables
{
    /// <summary>Returns the text that <see cref="Replace"/> turns into this one.</summary>
    public static string Escape(string text) => text.Replace("${", "$${", StringComparison.Ordinal);

    /// <summary>Whether the whole text is one variable.</summary>
    public static bool IsOne(string text)
    {
        var use = Use().Match(text);
        return use.Groups["name"].Success && use.Length == text.Length;
    }

    /// <param name="valueOf">Gets a name, or null for a <c>${</c> without one. Its result is not searched
    /// again.</param>
    public static string Replace(string text, Func<string?, string> valueOf)
    {
        if (!text.Contains("${", StringComparison.Ordinal))
            return text;

        // Regex.Replace would keep every part until the end, and a large text can have millions.
        var result = new StringBuilder();
        var copied = 0;
        for (var use = Use().Match(text); use.Success; use = use.NextMatch())
        {
            var name = use.Groups["name"] is { Success: true } found ? found.Value : null;
            result.Append(text.AsSpan(copied..use.Index)).Append(use.Value == "$${" ? "${" : valueOf(name));
            copied = use.Index + use.Length;
        }

        return result.Append(text.AsSpan(copied)).ToString();
    }

    [GeneratedRegex(@"\$\$\{|\$\{((?<name>[A-Za-z_][A-Za-z0-9_]*)\})?")]
    private static partial Regex Use();
}
