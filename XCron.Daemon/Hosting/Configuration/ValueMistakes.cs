using System.Text.RegularExpressions;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>What a variable of the environment has probably got by mistake.</summary>
internal enum Slip
{
    None,

    /// <summary>It overrides a value of the file with nothing. Compose passes an unset variable like this.</summary>
    Empty,

    /// <summary>Docker's --env-file leaves the quotes in a value.</summary>
    Quoted,
}

/// <summary>Recognises common mistakes in values. Its texts quote nothing, because a value can be secret.</summary>
internal static partial class ValueMistakes
{
    public const string HasPem = "has the content of a PEM file. xcron takes only the name of such a file";

    public const string HasNoValue = "has no value, only blanks, commas, quotes or brackets";

    private const string PemStart = "-----BEGIN";

    private const string Escapes = "has a password with a character that must be escaped. Write / as %2F, # as %23, "
        + "? as %3F, @ as %40, % as %25, a comma as %2C and a space as %20";

    /// <param name="overrides">Whether the key had a value already, which this setting replaces.</param>
    public static Slip SlipOf(Setting setting, bool overrides) => setting switch
    {
        { Origin: not SettingOrigin.Environment } => Slip.None,
        { Value.Text: "" } when overrides => Slip.Empty,
        { Value.Text: ['"', .., '"'] or ['\'', .., '\''] } => Slip.Quoted,
        _ => Slip.None,
    };

    /// <summary>
    /// Whether the value, or an item of a list in the file, is only what a script or a template puts around a value
    /// that is missing. As a password, anybody could guess it.
    /// </summary>
    public static bool HasBlank(RawValue value) =>
        value.Text is { } text ? Blank().IsMatch(text) : value.Items?.Any(HasBlank) == true;

    /// <summary>Whether a message must not quote this value, whatever key it stands under.</summary>
    public static bool LooksSecret(string written) => SignOfSecret().IsMatch(written);

    /// <summary>Whether the content of a certificate or a key stands in place of the name of its file.</summary>
    public static bool IsPem(string? text) => text?.Contains(PemStart, StringComparison.Ordinal) == true;

    /// <summary>The text in quotes, for a message about a rule that it breaks.</summary>
    public static string Quote(string text) => LooksSecret(text) ? "\"…\"" : $"\"{text}\"";

    /// <summary>Why the key has refused this value, as a text after its name. Null if nothing is known.</summary>
    public static string? CauseOf(ConfigurationKey key, Setting setting)
    {
        if (SlipOf(setting, overrides: false) == Slip.Quoted)
            return "has quotes as a part of its value. Remove them; --env-file passes them on, unlike a shell";

        var value = setting.Value;
        var texts = (value.Items ?? []).Append(value).Select(static one => one.Text ?? "").ToList();
        if (texts.Exists(IsPem))
            return HasPem;
        if (key == Settings.AlertsTo && texts.Exists(WebAddressWithUser().IsMatch))
        {
            return "has an http address with a user and a password, which xcron does not send. Put a token into its "
                + "path or query, or let the receiver check the signature";
        }

        var takesPassword = key == Settings.AlertsTo || key == Settings.Proxy;
        return takesPassword && texts.Exists(UnescapedPassword().IsMatch) ? Escapes : null;
    }

    [GeneratedRegex(
        $"""
        :.*@                            # a user and a password
        | ://[^/"]*:(?!\d+([/",]|$))    # the same without a host
        | [?\#]                         # a query
        | (?<!s3)://[^/"]*/[^"]         # a path, which is the secret of a chat's address
        | (secret|password|token|key)\w*\s*=
        | whsec_ | {PemStart}
        """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.IgnoreCase | RegexOptions.Singleline
        | RegexOptions.CultureInvariant)]
    private static partial Regex SignOfSecret();

    /// <summary>The category Cf has the byte order mark and the other invisible characters.</summary>
    [GeneratedRegex(@"\A[\s\p{Cf},""'\[\]]*\z")]
    private static partial Regex Blank();

    [GeneratedRegex(@"^(\w+\+)?https?://[^/?#]*@")]
    private static partial Regex WebAddressWithUser();

    /// <summary>
    /// Matches an address of mail or of a proxy that has a separator between the colon after its user and the @ before
    /// its host. Examples are smtp://user:pa/ss@mail.test?to=… and http://user:pa#ss@proxy:3128.
    /// </summary>
    [GeneratedRegex(@"^(smtps?://[^:/?]+:((?!://).)*[/#?,\s]((?!://).)*@[^@/?\s]+/?\?|http://[^:/]+:.*[/#?@].*@)")]
    private static partial Regex UnescapedPassword();
}
