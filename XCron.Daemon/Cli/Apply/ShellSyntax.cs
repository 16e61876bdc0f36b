using System.Text.RegularExpressions;

namespace XCron.Daemon.Cli.Apply;

/// <summary>Finds what a shell would replace in a string that was copied from a crontab or a script.</summary>
internal static partial class ShellSyntax
{
    /// <summary>The warnings quote only what is clearly a variable's name, because the text can be a secret.</summary>
    /// <param name="text">A string of a file, before its variables are replaced.</param>
    /// <param name="environment">Returns the value of a variable, or null.</param>
    public static IEnumerable<string> WarningsOf(string text, Func<string, string?> environment)
    {
        const string AsTyped = "which is sent as typed";
        foreach (var use in Matches(Variable(), text).DistinctBy(static use => use.Value))
        {
            // Not every $word is a variable: OData has $filter, GraphQL has $id, and a password can have a $ anywhere.
            // It clearly is one if the environment has it, or if it is in capitals and does not stand inside a word.
            // After "Bearer " it can be a variable or the secret itself, so that warning does not quote it.
            var name = use.Groups["name"].Value;
            if (environment(name) is not null || (!use.Groups["inWord"].Success && !name.Any(char.IsLower)))
                yield return $"has {use.Value}, {AsTyped}; for a variable of the environment, write ${{{name}}}";
            else if (use.Groups["token"].Success)
                yield return $"has a $name, {AsTyped}; for a variable of the environment, write ${{name}}";
        }

        foreach (var isDate in Matches(Command(), text).Select(static use => use.Groups["date"].Success).Distinct())
        {
            yield return isDate
                ? $"has a command such as $(date), {AsTyped}; let the receiver take the date from the header "
                    + "X-Xcron-Scheduled-Time"
                : $"has a command such as $(...), {AsTyped}; put its output into a variable, and write ${{NAME}}";
        }
    }

    /// <summary>Regex.Matches would keep them all, and a large text can have millions.</summary>
    private static IEnumerable<Match> Matches(Regex pattern, string text)
    {
        for (var match = pattern.Match(text); match.Success; match = match.NextMatch())
            yield return match;
    }

    /// <summary>As sh, PowerShell and cmd write it. %E4%BD is part of a URL.</summary>
    [GeneratedRegex(
        @"((?<inWord>(?<=[A-Za-z0-9$]))|(?<token>(?<=^(Bearer|Basic|[Tt]oken) ))|)"
        + @"\$([Ee]nv:)?(?<name>[A-Za-z_][A-Za-z0-9_]+)|%(?<name>[A-Z][A-Z0-9_]{2,})%(?![0-9A-Fa-f]{2})")]
    private static partial Regex Variable();

    /// <summary>Markdown has backticks too, so they count only around the usual commands.</summary>
    [GeneratedRegex(
        @"(\$\(|`) ?(/usr)?(/bin/)?(?<date>date|Get-Date)[ )`]|\$\( ?[A-Za-z/<(.]|`(cat |hostname|uuidgen)")]
    private static partial Regex Command();
}
