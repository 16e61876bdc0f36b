using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Output;

/// <summary>A piece of one line, with its colour. Its text is always safe for a terminal, whoever wrote it.</summary>
internal readonly struct Styled
{
    private Styled(string? text, string? code)
    {
        Text = PlainText.Of(text ?? "");
        Code = code;
    }

    public string Text { get => field ?? ""; }

    /// <summary>The parameter of the escape sequence "select graphic rendition", or null.</summary>
    public string? Code { get; }

    public static implicit operator Styled(string? text) => new(text, null);

    public static Styled Bold(string? text) => new(text, "1");

    public static Styled Dim(string? text) => new(text, "2");

    public static Styled Red(string? text) => new(text, "31");

    public static Styled Green(string? text) => new(text, "32");

    public static Styled Yellow(string? text) => new(text, "33");

    /// <summary>Another text in the same colour.</summary>
    public Styled With(string text) => new(text, Code);
}
