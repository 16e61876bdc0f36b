using System.CommandLine;
using System.Text.RegularExpressions;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Definitions.Files;

namespace XCron.Daemon.Cli.Commands;

/// <summary>A body from the command line, for a new task or in place of a task's body.</summary>
/// <param name="Field">The field of the API: body or text.</param>
/// <param name="Json">Its value. A body stays as it was written, because a service may check its bytes.</param>
internal sealed partial record OwnBody(string Field, string Json)
{
    private const int MaxShownCells = 400;

    public static readonly Option<string> Body =
        Options.Text("--body", "JSON", "Send this instead of the task's body. @FILE reads a file, and - the input");

    public static readonly Option<string> Text = Options.Text("--text", "TEXT", "The same for a body that is no JSON");

    public static readonly Option<string> FileOfText =
        Options.Text("--text-file", "FILE", "Read that text from a file; - is standard input");

    /// <summary>Null if no option is given.</summary>
    public static async Task<OwnBody?> ReadAsync(Invocation cli, Option<string> bodyOption, Option<string> textOption)
    {
        var body = cli.Get(bodyOption);
        var text = cli.Get(textOption);
        if (cli.Get(FileOfText) is { } file)
        {
            text = (body ?? text) is null
                ? FormWithLineBreak().Replace(await TextFile.ReadAsync(file, cli), "$1")
                : throw CommandException.Usage("use only one of --body, --text and --text-file");
        }
        else if (text is "-" or ['@', _, ..] && !text.Contains(' '))
        {
            // Scripts pass any text here, so it must never name a file.
            cli.Terminal.Warn($"--text sends the characters \"{text}\". To send a file or the input, use --text-file");
        }

        if (body is null)
            return text is null ? null : new("text", FileValue.Quote(text));
        if (text is not null)
            throw CommandException.Usage("use --body or --text, but not both");

        var path = body is "-" ? body : body is ['@', _, ..] ? body[1..] : null;
        var json = (path is null ? body : await TextFile.ReadAsync(path, cli)).Trim();
        var problem = json is ['{' or '[', ..]
            ? JsonFile.Check(json)?.Message
            : "must be a JSON object or array. For other content, use --text";
        return problem is null ? new("body", json) : throw CommandException.Usage($"--body {problem}");
    }

    /// <summary>Such as: the body {"merchant":7}. A terminal gets only the beginning of a long one.</summary>
    public string Describe(Invocation cli) =>
        $"the {Field} {(cli.Terminal.Width is null ? Json : Cells.Fit(Json, MaxShownCells))}";

    /// <summary>An editor ends a file with a line break. In a form, that would be a part of the last value.</summary>
    [GeneratedRegex(@"\A([\w.%+\[\]-]+=[^\r\n]*)[\r\n]+\z")]
    private static partial Regex FormWithLineBreak();
}
