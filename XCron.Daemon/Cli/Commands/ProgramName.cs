using System.Text.RegularExpressions;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Texts are written with "xcron". Help and hints show the name by which the program was started.</summary>
internal static partial class ProgramName
{
    public const string Usual = "xcron";

    /// <summary>Such as "xcron" or "./xcron_server".</summary>
    public static string OfThisProcess()
    {
        var typed = FirstArgument() ?? Path.GetFileNameWithoutExtension(Environment.ProcessPath) ?? Usual;
        var isRuntime = Path.GetFileName(typed) == "dotnet";
        return isRuntime || !PlainPath().IsMatch(typed) ? Usual : typed;
    }

    /// <summary>Replaces the name in commands, but not in a sentence such as "xcron sends it".</summary>
    public static string PutInto(string text, string name) => Mention().Replace(
        text, found => IsCommand(found.Groups["first"].Value, found.Groups["second"].Value) ? name : found.Value);

    private static bool IsCommand(string first, string second)
    {
        if (first is "recover" or CliProgram.TestServer or "COMMAND" or ['-' or '[', ..])
            return true;

        // "an xcron node answers" is a sentence.
        var command = CommandTree.Root.Subcommands.FirstOrDefault(each => each.Name == first);
        return command is { Subcommands.Count: 0 }
            || (command is not null && (second == "COMMAND" || command.Subcommands.Any(each => each.Name == second)));
    }

    /// <summary>.NET replaces the first argument with the full path of the program. Linux still has it.</summary>
    private static string? FirstArgument()
    {
        try
        {
            return OperatingSystem.IsLinux() ? File.ReadAllText("/proc/self/cmdline").Split('\0')[0] : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    [GeneratedRegex(@"(?<![\w./-])xcron(_server)?(?= (?<first>\[?[\w-]+)( (?<second>[\w-]+))?)")]
    private static partial Regex Mention();

    [GeneratedRegex(@"^[\w./-]+\z")]
    private static partial Regex PlainPath();
}
