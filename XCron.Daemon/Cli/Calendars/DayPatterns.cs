using System.CommandLine;
using System.IO.Enumeration;
using XCron.Daemon.Definitions.Holidays;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>--off, --on and --skip, which decide groups of days by their kind or their text.</summary>
internal static class DayPatterns
{
    private static readonly (Option<string[]> Option, DayMeaning Meaning)[] Choices =
    [
        (OptionOf("--off", "These days are off"), DayMeaning.Off),
        (OptionOf("--on", "These days are working days"), DayMeaning.On),
        (OptionOf("--skip", "Leave these days out"), DayMeaning.Skip),
    ];

    /// <summary>What a pattern has matched. A later one is more exact, and wins.</summary>
    private enum Target
    {
        PartOfKind,
        Kind,
        Text,
    }

    public static IEnumerable<Option> All => Choices.Select(static choice => choice.Option);

    public static void Apply(Invocation cli, DayGroup[] groups) => Apply(
        from choice in Choices from pattern in cli.Get(choice.Option) ?? [] select (pattern, choice.Meaning), groups);

    public static void Apply(IEnumerable<(string Pattern, DayMeaning Meaning)> patterns, DayGroup[] groups)
    {
        var matches =
            from one in patterns
            from match in Find(one.Pattern, one.Meaning, groups)
            select (match.Group, one.Pattern, one.Meaning, Rank: (match.Target, LengthOf(one.Pattern)));
        foreach (var ofGroup in matches.GroupBy(static match => match.Group.Rows))
        {
            var best = ofGroup.MaxBy(static match => match.Rank);
            var other = ofGroup.FirstOrDefault(one => one.Rank == best.Rank && one.Meaning != best.Meaning).Pattern;
            if (other is not null)
            {
                throw CommandException.Usage(
                    $"{Shown.Text(best.Pattern)} and {Shown.Text(other)} both match {Shown.Text(best.Group.Text)}; "
                    + "the longer pattern wins, so make one longer");
            }

            best.Group.Choice = best.Meaning;
        }
    }

    private static Option<string[]> OptionOf(string name, string description) =>
        new(name) { HelpName = "PATTERN", Description = $"{description}. Can be repeated" };

    private static int LengthOf(string pattern) => pattern.Count(static sign => sign != '*');

    /// <summary>
    /// A pattern means a whole kind if it can, or else a part of a kind, or else a part of a text. So "Public holiday"
    /// does not decide the kind "Not a public holiday", and "holiday" does not decide an observance with that title.
    /// </summary>
    private static IEnumerable<(DayGroup Group, Target Target)> Find(
        string pattern, DayMeaning meaning, DayGroup[] groups)
    {
        var plain = WrittenDates.Plain(pattern).Replace(@"\", @"\\", StringComparison.Ordinal);
        if (LengthOf(pattern) == 0)
            return from one in groups where one.Mark is null select (one, Target.PartOfKind);
        foreach (var target in (Target[])[Target.Kind, Target.PartOfKind, Target.Text])
        {
            // A kind can have days off and marked working days, and --off is not meant for the latter.
            if (Array.FindAll(groups, group => Matches(group, target)) is [_, ..] found)
            {
                return from one in found
                    where one.Mark is null || target == Target.Text || meaning == DayMeaning.Skip
                    select (one, target);
            }
        }

        throw CommandException.Usage($"no kind or text in the files matches {Shown.Text(pattern)}");

        bool Matches(DayGroup group, Target target) => target switch
        {
            Target.Kind => group.Kinds.Any(kind => Is(kind, plain.Contains('=') ? plain : $"*={plain}")),
            Target.PartOfKind => group.Kinds.Any(kind => Is(kind, $"*=*{plain}*")),
            _ => Is(group.Text, $"*{plain}*"),
        };

        static bool Is(string text, string wildcards) => FileSystemName.MatchesSimpleExpression(wildcards, text);
    }
}
