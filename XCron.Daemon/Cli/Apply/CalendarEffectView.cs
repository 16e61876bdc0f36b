using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Apply;

/// <summary>Says which coming runs a change of a calendar drops, adds or moves.</summary>
internal static class CalendarEffectView
{
    private const string Indent = "  ";

    public static IEnumerable<Styled[]> Lines(CalendarEffect effect, LocalTimes times)
    {
        if (effect.Affected > 0)
            yield return [$"This changes the runs of {Words.Count(effect.Affected, "task")}:"];
        else if (effect.NotChecked == 0)
            yield return [Styled.Dim("No coming run changes.")];

        foreach (var task in effect.Tasks)
        {
            yield return [Indent, Styled.Bold(task.Name ?? task.TaskId), Styled.Dim(task.Paused ? " (paused)" : "")];
            foreach (var change in task.Changes)
                yield return [Indent, Indent, LineOf(change, times)];
            if (task.More)
                yield return [Indent, Indent, Styled.Dim("  and later runs")];
            if (task.RunsNow is { } due)
                yield return [Indent, Indent, Styled.Red($"! starts at once, for {TextOf(due, times)}")];
        }

        if (effect.Affected - effect.Tasks.Count is > 0 and var more)
            yield return [Indent, $"and {Words.Count(more, "more task")}"];
        if (effect.RunsNow > 0)
            yield return [Styled.Red($"{Words.Count(effect.RunsNow, "task")} will start a run at once.")];
        if (effect.NotChecked > 0)
            yield return [Styled.Yellow($"{Words.Count(effect.NotChecked, "task")} not checked in time.")];
    }

    private static Styled LineOf(RunChange change, LocalTimes times)
    {
        var runs = change.Runs > 1 ? $"{Words.Number(change.Runs)} runs, beginning " : "";
        return (change.Before, change.After) switch
        {
            ({ } from, { } to) => Styled.Yellow($"~ moves {runs}{TextOf(from, times)} to {TextOf(to, times)}"),
            ({ } from, null) => Styled.Red($"- drops {runs}{TextOf(from, times)}"),
            (_, var to) => Styled.Green($"+ adds  {runs}{TextOf(to.GetValueOrDefault(), times)}"),
        };
    }

    private static string TextOf(Moment time, LocalTimes times) => times.Format(time, "ddd yyyy-MM-dd HH:mm:ss zzz");
}
