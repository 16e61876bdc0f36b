using XCron.Daemon.Cli.Output;
using XCron.Daemon.Definitions.Holidays;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>Shows what the days of a file become, and asks about those that are undecided.</summary>
internal sealed class DayReview(Invocation cli, string path, DaysFile file)
{
    private const int MaxShownDates = 3;
    private const int MaxShownChars = 200;
    private const int MaxNamedSubjects = 10;

    public async Task ShowAndAskAsync()
    {
        var undecided = file.WantedGroups.Where(static group => group.Meaning == DayMeaning.Undecided)
            .ToLookup(SubjectOf, StringComparer.OrdinalIgnoreCase);
        if (file.NeedsReview)
            Show();
        if (undecided.Count == 0)
            return;
        if (!cli.Asks || !cli.Terminal.CanAsk)
        {
            throw new CommandException(
                ExitCode.Usage, $"{path}: xcron cannot tell what these days are; give --off, --on or --skip for each")
            {
                Details = [.. undecided.Take(MaxNamedSubjects).Select(static groups => Cut(groups.Key))],
            };
        }

        foreach (var groups in undecided)
        {
            var meaning = await AskAsync($"{Cut(groups.Key)} ({DatesOf(groups)})");
            foreach (var group in groups)
                group.Choice = meaning;
        }
    }

    /// <summary>One answer decides a whole kind. Days with unclear marks are decided by their own text.</summary>
    private static string SubjectOf(DayGroup group) =>
        group.Mark is null ? string.Join(", ", group.Kinds) : TextOf(group);

    private static string TextOf(DayGroup group) => group.Text == "" ? "(no text)" : group.Text;

    private static string Cut(string text) => Cells.Fit(text, MaxShownChars);

    private void Show()
    {
        Styled[][] lines =
        [
            [$"The days of {path}:"],
            .. from one in file.WantedGroups
            let kinds = string.Join(", ", one.Kinds)
            orderby one.Meaning, kinds
            select new Styled[]
            {
                $"  {one.Meaning.ToString().ToLowerInvariant(),-4}  ", Cut(kinds == "" ? "" : $"[{kinds}] "),
                Cut(TextOf(one)), Styled.Dim($"  {DatesOf([one])}"),
            },
        ];
        if (cli.IsJson)
            cli.Terminal.Notes(lines);
        else
            cli.Terminal.Lines(lines);
    }

    private string DatesOf(IEnumerable<DayGroup> groups)
    {
        var dates = file.DatesOf(groups);
        var shown = string.Join(", ", dates.Take(MaxShownDates).Select(static date => $"{date:O} {date:ddd}"));
        return dates.Length > MaxShownDates ? $"{shown} and {dates.Length - MaxShownDates} more" : shown;
    }

    private async Task<DayMeaning> AskAsync(string subject)
    {
        while (true)
        {
            var answer = await cli.Terminal.AskAsync($"{subject}: off, on or skip? ", cli.Interrupt)
                ?? throw new CommandException(ExitCode.Failed, "not decided; nothing was changed");
            foreach (var meaning in (DayMeaning[])[DayMeaning.Off, DayMeaning.On, DayMeaning.Skip])
            {
                if (answer.Trim().Equals(meaning.ToString(), StringComparison.OrdinalIgnoreCase))
                    return meaning;
            }
        }
    }
}
